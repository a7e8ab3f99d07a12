// The workspace of one table. It connects the model to the grid, the bars and the panel.
//
//   title       name, progress, actions, Download
//   tool bar    search, rows by state, Add column
//   run bar     estimate, Try, Run (while the recipe has changes)
//   grid        │ column panel
//   cell bar

import { at, get, problemOf, send } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { count } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';
import { live, poll } from '../lib/live.js';
import { go, replace, to } from '../lib/route.js';
import { explain, serverText } from '../lib/server-text.js';
import { may } from '../lib/session.js';
import { editBudget } from '../parts/budget-form.js';
import { ask, say } from '../parts/dialog.js';
import { ended, jobID, nameOf } from '../parts/job-status.js';
import { trouble } from '../parts/notice.js';
import { CellBar } from './cell-bar.js';
import { gridCell, header, typeOf, valueText, widthOf } from './cells.js';
import { openColumn, questionIn } from './column-form.js';
import { ColumnPanel } from './column-panel.js';
import { Commands } from './commands.js';
import { fileOptions } from './file-options.js';
import { Grid, isComposing } from './grid.js';
import { applyRecipe, downloadButtons, jobMenu } from './job-menu.js';
import { TableModel } from './model.js';
import { estimateText, obstacle, progress } from './status.js';

/** @typedef {import('./model.js').View} View */
/** @typedef {import('./viewport.js').Position} Position */

const triedRows = 5;
const typingMilliseconds = 300; // A search starts after this pause.

export class Workspace extends HTMLElement {
  #page;
  #filename;
  #model;
  #commands;
  #panel;
  #cellBar;
  #visible = { from: 0, to: 0 };
  /** @type {Map<string, number>} widths that were computed from the first rows */
  #widths = new Map();
  /** @type {{ at: number, run: string, pending: number }[]} the latest counts, for the rate */
  #seen = [];
  #busy = false;
  #refresh = () => {};

  #grid = new Grid({
    need: (from, to) => {
      this.#visible = { from, to };
      this.#model.rows.need(from, to);
    },
    numberOf: (row) => this.#model.rows.at(row)?.row,
    cell: (position) => {
      const { column, row } = this.#at(position);
      return column && row && gridCell(this.#model.cell(column, row));
    },
    writer: (position) => {
      const { column, row } = this.#at(position);
      const why = column && row && this.#commands.whyFixed(column, row);
      if (why && document.getElementById('messages')?.lastChild?.textContent !== why) say(why);
      return column && row && !why ? (value) => this.#act(() => this.#commands.change([{ column, row, value }]))() : undefined;
    },
  });
  #name = h('h1', { translate: 'no' });
  #progress = h('div', { class: 'progress' });
  #controls = h('span', { class: 'job-buttons' });
  #menu = h('span', { hidden: true });
  #file = h('div', { class: 'file-options' });
  #notices = h('div', { role: 'status' });
  #search = h('input', { type: 'search', placeholder: t('Search'), 'aria-label': t('Search rows') });
  #filters = h('div', { class: 'row-filters' });
  #estimate = h('span', { role: 'status' });
  #runButtons = h('div', { class: 'right' });
  #runBar = h('div', { class: 'run-bar', hidden: true }, this.#estimate, this.#runButtons);
  #nothing = h('div', { class: 'nothing' });

  /**
   * @param {import('../lib/page.js').Page} page
   * @param {{ id: string, filename?: string }} file
   * @param {import('./model.js').Job} [job]
   */
  constructor(page, file, job) {
    super();
    this.#page = page;
    this.#filename = file.filename ?? '';
    this.#model = new TableModel(file.id, job);
    this.#commands = new Commands(this.#model);
    this.#panel = new ColumnPanel(this.#model, { act: this.#act, view: (change) => this.#view(change), try: () => this.#try(),
      closed: (name) => {
        const column = this.#model.columns.findIndex((c) => c.name === name);
        if (column >= 0) this.#grid.select({ row: this.#visible.from, column });
        this.#grid.focus();
      } });
    /** @param {boolean} example */
    const keep = (example) => {
      const { column, row } = this.#at(this.#grid.active);
      return column && row && this.#commands.change([{ column, row, value: this.#model.cell(column, row).text, example }]);
    };
    this.#cellBar = new CellBar(this.#model, { edit: () => this.#grid.edit(), confirm: this.#act(() => keep(false)),
      again: this.#act(() => this.#commands.fill(this.#grid.range, () => undefined)),
      example: this.#act(() => ask({ title: t('Show this row to the model as an example?'), action: t('Use as example'),
        text: t('The other rows of the column are asked again.'), act: async () => keep(true) })) });
  }

  connectedCallback() {
    if (this.firstChild) return;
    this.#panel.hidden = true;
    const { id } = this.#model;
    this.#menu.append(...jobMenu(this.#model, () => this.#title, this.#act));
    const actions = h('div', { class: 'right' }, this.#controls, this.#menu, id && downloadButtons(id));
    this.append(h('div', { class: 'title' }, this.#name, this.#progress, actions), this.#file, this.#toolBar(), this.#notices,
      this.#runBar, h('div', { class: 'sheet' }, h('div', { class: 'cells' }, this.#grid, this.#nothing, this.#cellBar), this.#panel));
    this.#listenToGrid();
    this.#model.addEventListener('change', () => this.#draw());
    this.#page.changed = () => this.#act(() => this.#follow())();
    void this.#open();
  }

  disconnectedCallback() {
    this.#model.stopEstimate();
  }

  async #open() {
    const model = this.#model;
    await this.#follow().catch((err) => say(explain(problemOf(err))));
    let force = false;
    live.paused = false; // This page has no button that would resume the updates.
    const now = poll(this, 0.5, async (signal) => {
      await model.look(signal, force);
      force &&= signal.aborted;
    }, this.#page.stale);
    this.#refresh = () => {
      force = true;
      now();
    };
    if (model.draft.form) this.#panel.edit(model.draft.form.index);
    else if (document.activeElement === document.body && matchMedia('(pointer: fine)').matches) this.#grid.focus();
    await model.estimateRun();
    if (this.#panel.hidden && questionIn(model.refusal) !== undefined) this.#panel.edit(questionIn(model.refusal), model.refusal);
  }

  /** Shows what the address says. A recipe in it is added to the draft once. */
  async #follow() {
    const { query } = this.#page.route;
    const [search, state, sort, desc, column] = ['search', 'state', 'sort', 'desc', 'column'].map((name) => query.get(name) ?? undefined);
    this.#search.value = search ?? '';
    await this.#model.setView({ search, state, sort, desc, column, value: column && (query.get('value') ?? '') });
    const [table, recipe] = [query.get('table'), query.get('recipe')];
    if (!table && !recipe) return;
    this.#model.adopt(table ? JSON.parse(table) : (await get(at('recipes', recipe ?? ''))).table);
    this.#writeAddress();
  }

  #writeAddress() {
    const { job, file, view } = this.#model;
    if (this.isConnected) replace(to('batches', this.#page.route.id, { file: job ? undefined : file, ...view }));
  }

  /** @param {View} [change] Without it, all rows are shown in the order of the file. */
  #view(change) {
    if (!change || ('search' in change && !change.search && change.column)) this.#search.value = '';
    const loaded = this.#model.setView(change ? { ...this.#model.view, ...change } : {});
    this.#grid.select({ row: 0, column: this.#grid.active.column });
    this.#writeAddress();
    return loaded;
  }

  /** Wraps an action, so that its error is shown and its effect is loaded at once. */
  #act = (/** @type {() => unknown} */ action) => async () => {
    try {
      await action();
    } catch (err) {
      if (questionIn(err) === undefined) say(explain(problemOf(err)));
      else this.#panel.edit(questionIn(err), err);
    }
    if (this.isConnected) this.#refresh();
  };

  /** @param {string} text @param {() => unknown} action @param {Record<string, unknown>} [props] */
  #button(text, action, props) {
    return h('button', { type: 'button', onclick: this.#act(action), ...props }, text);
  }

  /** @param {Position} position */
  #at(position) {
    return { column: this.#model.columns[position.column], row: this.#model.rows.at(position.row) };
  }

  #toolBar() {
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    let timer;
    const search = (/** @type {Event} */ event) => {
      clearTimeout(timer);
      const text = this.#search.value.trim() || undefined;
      if (isComposing(event) || text === this.#model.view.search) return;
      timer = setTimeout(() => this.#view({ search: text, column: undefined, value: undefined }), typingMilliseconds);
    };
    for (const type of ['input', 'compositionend']) this.#search.addEventListener(type, search);
    const jump = h('input', { type: 'number', min: 1, class: 'jump', placeholder: t('Go to row'), 'aria-label': t('Go to row') });
    const onsubmit = async (/** @type {Event} */ event) => {
      event.preventDefault();
      if (!jump.value) return;
      if (Object.values(this.#model.view).some(Boolean)) await this.#view();
      this.#grid.select({ row: Math.max(0, Math.min(jump.valueAsNumber, this.#model.rows.count) - 1), column: this.#grid.active.column });
      this.#grid.focus();
      jump.value = '';
    };
    return h('div', { class: 'tool-bar' }, this.#search, this.#filters, h('div', { class: 'right' }, h('form', { onsubmit }, jump),
      may('submit') && h('button', { type: 'button', class: 'add-column', onclick: () => this.#panel.edit() }, t('Add column'))));
  }

  #listenToGrid() {
    const [grid, model, commands] = [this.#grid, this.#model, this.#commands];
    /** @param {string} name @param {(detail: any) => unknown} listener */
    const on = (name, listener) => grid.addEventListener(name, (event) => listener(/** @type {CustomEvent} */ (event).detail));
    on('select', () => this.#drawCellBar());
    on('add', () => this.#panel.edit());
    on('open', (index) => {
      if (model.columns[index]) this.#panel.open(model.columns[index]);
      grid.select(grid.active); // The panel must not hide its column.
    });
    on('resize', ({ column, width }) => {
      model.remember({ widths: { ...model.draft.widths, [`width:${model.columns[column]?.name}`]: width } });
      this.#drawGrid();
    });
    on('command', ({ name, clipboard }) => this.#act(() => {
      if (name === 'copy') return commands.copy(grid.range, clipboard);
      if (name === 'paste') return commands.paste(grid.range, clipboard?.getData('text/plain') ?? '');
      return name === 'undo' ? commands.undo() : commands.fill(grid.range, () => '');
    })());
  }

  get #title() {
    const job = this.#model.job;
    return job ? nameOf(job) : this.#filename;
  }

  /** Tries the recipe on the first rows that are visible. */
  async #try() {
    const { from } = this.#visible;
    const rows = await this.#model.rows.range(from, from + triedRows);
    if (rows.length) await this.#model.try(rows.map((r) => r.row).sort((a, b) => a - b));
    else say(t('No row matches.'));
    this.#refresh();
  }

  /** Starts a run, at most one at a time. @param {() => Promise<import('./model.js').Job>} start */
  async #start(start) {
    if (this.#busy) return;
    this.#busy = true;
    try {
      const run = await start();
      if (jobID(run) !== this.#model.id) go(to('batches', jobID(run)));
    } finally {
      this.#busy = false;
    }
  }

  #draw() {
    const { job, rows, problem, view } = this.#model;
    const title = this.#title;
    if (!this.isConnected) return;
    fill(this.#name, title);
    document.title = `${title} – Open-AutoGLM`;
    const total = rows.head?.total ?? 0;
    fill(this.#progress, job ? progress(job, this.#rate(job)) : rows.head
      && h('span', { class: 'faint' }, rows.head.reading ? t('{n} rows so far', { n: total }) : t('{n} {n|row|rows}', { n: total })));
    fill(this.#controls, may('submit') && job && this.#jobButtons(job));
    this.#menu.hidden = !may('submit') || !(job || this.#model.unrun);
    if (!job && (rows.head || problem)) {
      fill(this.#file, fileOptions(rows.head?.file, this.#model.recipe,
        (change) => this.#model.setRecipe({ ...this.#model.recipe, ...change })));
    }
    const filtered = Object.values(view).some(Boolean);
    const showAll = filtered && this.#button(t('Show all rows'), () => this.#view());
    fill(this.#nothing, problem ? [trouble(problem), showAll]
      : !rows.head ? h('p', { class: 'faint' }, t('Loading…'))
        : !rows.count && [h('p', { class: 'faint' }, filtered ? t('No row matches.') : t('This table has no rows.')), showAll]);
    this.#drawFilters();
    this.#drawNotices();
    this.#drawRunBar();
    this.#drawGrid();
    this.#drawCellBar();
    this.#panel.update();
  }

  /** Returns rows per second. @param {import('./model.js').Job} job */
  #rate(job) {
    const [now, pending] = [Date.now(), job.row_counts?.pending];
    if (pending === undefined) return 0;
    this.#seen = [...this.#seen.filter((s) => s.run === job.id && now - s.at < 60_000), { at: now, run: job.id, pending }];
    const first = this.#seen[0];
    return first && now - first.at > 3000 ? (first.pending - pending) / ((now - first.at) / 1000) : 0;
  }

  /** @param {import('./model.js').Job} job */
  #jobButtons(job) {
    const post = (/** @type {string} */ what) => send('POST', `${at('batches', this.#model.job?.id ?? '')}/${what}`);
    const retry = () => this.#start(() => post('retry'));
    if (!ended(job)) {
      return [job.paused ? this.#button(t('Resume'), () => post('resume')) : this.#button(t('Pause'), () => post('pause')),
        this.#button(t('Stop'), () => post('cancel'))];
    }
    const open = job.row_counts && job.row_counts.failed + job.row_counts.pending;
    return open ? [this.#button(job.status === 'completed' ? t('Retry failed rows') : t('Run the rest'), retry)] : [];
  }

  #drawFilters() {
    const { job, view, rows } = this.#model;
    const counts = job?.row_counts;
    /** @type {[string | undefined, string, number | undefined][]} */
    const states = [[undefined, t('All rows'), counts?.total], ['failed', t('Failed'), counts?.failed],
      ['doubtful', t('Doubtful'), counts?.doubtful], ['pending', t('rows::Waiting'), counts?.pending]];
    /** @param {import('../lib/dom.js').Child[]} text @param {View} change */
    const chip = (text, change) => h('button', { type: 'button', class: 'chip', title: t('Remove'), onclick: () => this.#view(change) },
      h('span', {}, text), h('span', { 'aria-hidden': 'true' }, '✕'));
    const buttons = states.filter(([state, , n]) => job && (!state || n || state === view.state)).map(([state, text, n]) => h('button', {
      type: 'button', 'data-state': state ?? 'all', 'aria-pressed': String(state === view.state), onclick: () => this.#view({ state }),
    }, `${text} `, n !== undefined && h('b', {}, count(n))));
    patch(this.#filters, [...buttons,
      view.column && chip([verbatim(view.column), ' = ', valueText(view.value ?? '')], { column: undefined, value: undefined }),
      view.sort && chip([verbatim(view.sort), view.desc ? ' ↓' : ' ↑'], { sort: undefined, desc: undefined }),
      (view.search || view.column) && h('span', { class: 'faint' }, t('{n} {n|row|rows}', { n: rows.count }))]);
  }

  #drawNotices() {
    const { job, trial, rows, estimate } = this.#model;
    const stuck = [trial, job].find((run) => run && obstacle(run));
    const notes = [...new Set([...(job?.table_notes ?? rows.head?.file?.notes ?? []), ...estimate?.notes ?? []])];
    fill(this.#notices, stuck && h('div', { class: 'banner' }, h('span', {}, obstacle(stuck)),
      stuck === job && job.why?.code === 'budget' && may('submit')
        && this.#button(t('Raise the budget'), () => this.#model.job && editBudget(this.#model.job))),
    notes.map((note) => h('p', { class: 'faint' }, serverText(note))));
  }

  #drawRunBar() {
    const model = this.#model;
    const { head } = model.rows;
    const requests = !model.job && head?.file?.format === 'jsonl' && ['custom_id', 'body'].every((c) => head.columns.includes(c));
    this.#runBar.hidden = !may('submit') || !head || Boolean(model.job && !model.unrun);
    if (!head) return;
    if (model.unrun) {
      const trying = model.trial && !ended(model.trial);
      const blank = model.recipe.questions?.[questionIn(model.refusal) ?? -1]?.question.match(openColumn);
      const refusal = model.refusal && (blank ? t('Choose the column that the question is about.') : explain(model.refusal));
      fill(this.#estimate, refusal ? h('span', { class: 'is-failed' }, refusal)
        : trying ? t('Trying…') : estimateText(model.estimate));
      fill(this.#runButtons, model.job && this.#button(t('Discard changes'), () => model.setRecipe(undefined), { class: 'quiet' }),
        this.#button(t('Try {n} rows', { n: triedRows }), () => this.#try()),
        this.#button(t('Run all rows'), () => this.#start(() => model.run(this.#title)), { class: 'primary' }));
    } else if (requests) {
      const start = async () => send('POST', 'batches', { input_file_id: model.file, completion_window: '24h', mixed_models: true,
        endpoint: (await model.rows.range(0, 1))[0]?.cells[head.columns.indexOf('url')] || '/v1/chat/completions',
        metadata: { name: this.#title.slice(0, 512) } });
      fill(this.#estimate, t('This file has requests. Each line becomes a task.'));
      fill(this.#runButtons, this.#button(t('Start the batch'), () => this.#start(start), { class: 'primary' }));
    } else {
      fill(this.#estimate, rich('{add}, and a model answers your question about each row.', { add: h('b', {}, t('Add a column')) }));
      fill(this.#runButtons, this.#button(t('Use a saved recipe'), () => applyRecipe(model)));
    }
    this.classList.toggle('blank', !model.job && !model.unrun && !requests);
  }

  #drawGrid() {
    const { columns, rows, summary, view, draft } = this.#model;
    const first = rows.loaded(this.#visible.from, this.#visible.from + 20);
    this.#grid.show(columns.map((column) => {
      const { name } = column;
      const about = column.from && column.from !== 'job' ? undefined : summary.get(name);
      const sort = view.sort === name ? (view.desc ? 'descending' : 'ascending') : undefined;
      const width = this.#widths.get(name) ?? widthOf(column, first?.map((row) => row.cells[column.input ?? -1] ?? '') ?? []);
      if (first?.length) this.#widths.set(name, width);
      return { name, sort, choices: column.choices, width: draft.widths?.[`width:${name}`] ?? width,
        head: header(column, about, rows.head?.total ?? 0, sort),
        class: [column.from && 'added', typeOf(column, about) === 'number' && 'numeric'].filter(Boolean).join(' ') };
    }), rows.count, may('submit') && columns.length > 0);
  }

  #drawCellBar() {
    const { column, row } = this.#at(this.#grid.active);
    this.#cellBar.show(column, row, Boolean(column && row && !this.#commands.whyFixed(column, row)));
  }
}
customElements.define('ag-workspace', Workspace);

/**
 * Replaces children, but keeps a button of a state while only its count changes. Otherwise a
 * running job would take the button away between the press and the release of the mouse.
 * @param {Element} parent
 * @param {(HTMLElement | '' | false | undefined)[]} children
 */
function patch(parent, children) {
  const next = children.filter((c) => c instanceof HTMLElement);
  next.forEach((element, i) => {
    const old = parent.children[i];
    if (!old) parent.append(element);
    else if (old instanceof HTMLElement && element.dataset.state && old.dataset.state === element.dataset.state) {
      old.ariaPressed = element.ariaPressed;
      fill(old, [...element.childNodes]);
    } else if (!old.isEqualNode(element)) old.replaceWith(element);
  });
  while (parent.children.length > next.length) parent.lastChild?.remove();
}
