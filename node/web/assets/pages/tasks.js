// All tasks: search, filters, and actions on everything that matches. With an id: one task.

import { fill, h, nodes } from '../lib/dom.js';
import { actions, confirmation, perform } from '../lib/actions.js';
import { get, send } from '../lib/api.js';
import { brief, errorKinds, excerpt, sentences, state, stateCount, took, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { heading, Page, pauseButton } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { empty, loading, trouble } from '../parts/notice.js';
import { TaskView } from './task.js';

/** @typedef {import('../lib/actions.js').Action} Action */
/**
 * @typedef {{ task_id: string, tenant?: string, state: string, created_at: string,
 *   ended_at?: string, model?: string, attempt: number, error?: { message: string },
 *   custom_id?: string, prompt?: string, answer?: string }} Brief
 */

const states = ['', 'pending', 'running', 'completed', 'failed', 'cancelled'];
const times = [
  ['', t('Any time')], ['10m', t('Last 10 minutes')], ['1h', t('Last hour')], ['24h', t('Last 24 hours')], ['168h', t('Last 7 days')],
];
const names = ['state', 'model', 'error', 'since', 'text', 'batch', 'tenant']; // of filters, as in the API
const within = '250ms'; // of a search, before it shows what it has
const pageSize = 50;

class Tasks extends Page {
  #tabs = h('div', { class: 'tabs' });
  #filters = h('form', { class: 'filters', role: 'search' });
  #chosen = h('div');
  #list = h('div');
  #more = h('div', { class: 'more' });
  #table = dataTable({
    label: t('Tasks'), key: keyOf, selectable: may('submit'), link: (task) => ['tasks', task.task_id], columns: [
      { title: t('Task'), cell: (task) => excerpt(task.custom_id || task.task_id, task.task_id), class: 'id' },
      { title: t('State'), cell: (task) => state(task.state) },
      { title: t('Prompt'), cell: (task) => excerpt(task.prompt ?? ''), class: 'long half' },
      { title: t('Answer or error'), cell: outcome, class: 'long half' },
      { title: t('Model'), cell: (task) => task.model ?? '', class: 'id wide-only', verbatim: true },
      { title: t('Attempts'), cell: (task) => task.attempt, class: 'number wide-only' },
      { title: t('Created'), cell: (task) => when(task.created_at) },
      { title: t('Took'), cell: took, class: 'number wide-only' },
    ],
  });
  /** @type {Brief[]} */
  #rows = [];
  #cursor = '';
  #pages = 1;
  /** @type {AbortController | undefined} */
  #running;

  build() {
    if (this.route.id) {
      this.append(new TaskView(this.route.id, this.route.query.get('tenant') ?? '', this.stale));
      return;
    }
    this.#table.addEventListener('select', () => this.#offer());
    this.append(heading(t('Tasks'), pauseButton()), this.#tabs, this.#filters, this.#chosen, this.#list, this.#more);
    this.#fields();
    poll(this, 4, (signal) => this.#count(signal), this.stale);
    void this.#load();
    poll(this, 5, async () => { if (this.#pages === 1 && !this.#table.selected.size && !this.#running) await this.#load(true); });
  }

  changed() {
    if (this.route.id) return;
    this.#fields();
    void this.#load();
  }

  #filter() {
    /** @type {Record<string, string>} */
    const f = {};
    for (const [k, v] of this.route.query) if (v && (names.includes(k) || k.startsWith('metadata.'))) f[k] = v;
    return f;
  }

  /** The filters of the address, in a form. */
  #fields() {
    const q = this.route.query;
    const search = h('input', { type: 'search', name: 'text', value: q.get('text') ?? '',
      placeholder: t('Any id, or text in prompts and answers'), 'aria-label': t('Search') });
    /** @type {(name: string, label: string, options: string[][]) => Element} */
    const select = (name, label, options) => h('select', { name, 'aria-label': label },
      options.map(([value, text]) => h('option', { value, selected: value === (q.get(name) ?? '') }, text)));
    const meta = [...q].find(([k]) => k.startsWith('metadata.'));
    this.#filters.replaceChildren(...nodes([search,
      h('input', { name: 'model', value: q.get('model') ?? '', placeholder: t('Model'), 'aria-label': t('Model'), size: 8 }),
      select('error', t('Error'), [['', t('Any error')], ...Object.entries(errorKinds)]), select('since', t('Time'), times),
      h('input', { name: 'metadata', value: meta ? `${meta[0].slice(9)}=${meta[1]}` : '', size: 16,
        placeholder: t('Metadata: job=dates'), 'aria-label': t('Metadata') }),
      may('admin', true)
        && h('input', { name: 'tenant', value: q.get('tenant') ?? '', placeholder: t('Tenant or *'), 'aria-label': t('Tenant'), size: 8 }),
      h('button', {}, t('Search')), Object.keys(this.#filter()).length > 0 && h('a', { href: to('tasks') }, t('filters::Clear'))]));
    this.#filters.onsubmit = (event) => {
      event.preventDefault();
      void this.#search();
    };
    this.#filters.onchange = (event) => { if (event.target instanceof HTMLSelectElement) void this.#search(); };
    if (q.get('focus')) search.focus();
    const now = q.get('state') ?? '';
    if (!this.#tabs.children.length) this.#tabs.replaceChildren(...states.map((s) => h('a', { 'data-state': s }, s ? state(s) : t('All'))));
    for (const a of this.#tabs.querySelectorAll('a')) {
      const query = new URLSearchParams(q);
      query.set('state', a.dataset.state ?? '');
      if (a.dataset.state !== 'failed') query.delete('error');
      a.href = to('tasks', '', query);
      if (a.dataset.state === now) a.setAttribute('aria-current', 'true');
      else a.removeAttribute('aria-current');
    }
  }

  /** An id opens what it stands for; other text is searched. */
  async #search() {
    const values = Object.fromEntries([...new FormData(this.#filters)].map(([k, v]) => [k, String(v).trim()]));
    const text = values.text ?? '';
    if (text && text !== this.route.query.get('text') && !/\s/.test(text)) {
      try {
        const { found } = await get('find', { id: text, within });
        const [one] = found;
        if (found.length === 1) return go(to(one.type === 'task' ? 'tasks' : one.type === 'schedule' ? 'schedules' : 'batches', one.id, { tenant: one.tenant }));
      } catch (err) {
        this.#list.replaceChildren(trouble(err));
      }
    }
    const [key = '', ...value] = (values.metadata ?? '').split('=');
    delete values.metadata;
    if (key) values[`metadata.${key}`] = value.join('=');
    if (values.error) values.state = 'failed';
    else values.state = this.route.query.get('state') ?? '';
    return go(to('tasks', '', values));
  }

  /** @param {AbortSignal} signal */
  async #count(signal) {
    const tenant = this.route.query.get('tenant') ?? '';
    const status = await get('status', tenant && tenant !== '*' ? { tenant } : {}, signal);
    const tasks = tenant === '*' ? (status.all_tasks ?? status.tasks) : status.tasks;
    for (const a of this.#tabs.querySelectorAll('a')) {
      if (a.dataset.state) fill(a, stateCount(a.dataset.state, tasks[a.dataset.state] ?? 0));
    }
  }

  /**
   * Loads the first page, or the next one.
   * @param {boolean} [quiet] again, for changes
   * @param {boolean} [next]
   */
  async #load(quiet = false, next = false) {
    this.#running?.abort();
    const own = new AbortController();
    this.#running = own;
    if (!quiet && !next) {
      this.#table.clearSelection();
      this.#pages = 1;
    }
    if (!quiet && !next && !this.#table.isConnected) this.#list.replaceChildren(loading());
    try {
      const filter = this.#filter();
      const ended = ['completed', 'failed', 'cancelled'].includes(filter.state ?? '');
      const page = await get('tasks', { ...filter, limit: pageSize, cursor: next ? this.#cursor : undefined, within, excerpts: true,
        order: ended ? 'newest' : undefined }, own.signal);
      if (next) this.#pages++;
      this.#rows = next ? [...this.#rows, ...page.tasks] : page.tasks;
      this.#cursor = page.next_cursor ?? '';
      this.#draw(page.partial);
    } catch (err) {
      if (own.signal.aborted) return;
      if (!quiet) this.#list.replaceChildren(trouble(err, () => this.#load()));
    } finally {
      if (this.#running === own) this.#running = undefined;
    }
  }

  /** @param {boolean} partial the search stopped at its time limit */
  #draw(partial) {
    const filtered = Object.keys(this.#filter()).length > 0;
    if (this.#rows.length) {
      if (!this.#table.isConnected) this.#list.replaceChildren(this.#table);
      this.#table.rows = this.#rows;
    } else if (partial) {
      this.#list.replaceChildren(empty(t('Nothing found yet.'), t('Not all tasks were searched.')));
    } else if (filtered) {
      this.#list.replaceChildren(empty(t('No task matches.'), h('p', {}, h('a', { href: to('tasks') }, t('Remove all filters')))));
    } else {
      this.#list.replaceChildren(empty(t('There are no tasks yet.'), h('p', {}, h('a', { href: to('playground') }, t('Write a prompt')))));
    }
    this.#more.replaceChildren(...(this.#cursor ? [
      h('button', { type: 'button', onclick: () => this.#load(false, true) }, partial ? t('Search further') : t('Show more')),
      h('span', { class: 'faint' }, t('{n} shown', { n: this.#rows.length })),
    ] : []));
    this.#offer();
  }

  /** Offers what can be done with the selected tasks, or with all that match. */
  #offer() {
    const filter = this.#filter();
    const selected = this.#rows.filter((task) => this.#table.selected.has(keyOf(task)));
    const all = Object.keys(filter).length > 0 && this.#rows.length > 0;
    if (!may('submit') || (filter.tenant && filter.tenant !== '') || (!selected.length && !all)) {
      this.#chosen.replaceChildren();
      return;
    }
    const present = selected.length ? selected.map((task) => task.state) : [filter.state];
    const fits = (/** @type {Action} */ action) => present.some((s) => !s || action.states.includes(s));
    const buttons = Object.entries(actions).filter(([, action]) => fits(action)).map(([name, action]) => {
      const onclick = () => (selected.length ? this.#actOn(name, action, selected) : this.#actOnAll(name, action, filter))
        .catch((err) => this.#chosen.append(trouble(err)));
      return h('button', { type: 'button', onclick }, action.button);
    });
    const clear = h('button', { type: 'button', class: 'quiet', onclick: () => this.#table.clearSelection() }, t('Clear the selection'));
    this.#chosen.replaceChildren(h('div', { class: 'actions' },
      selected.length ? [t('{n} selected', { n: selected.length }), ...buttons, clear] : [t('All tasks that match:'), ...buttons]));
  }

  /**
   * @param {string} name of the action
   * @param {Action} action
   * @param {Brief[]} tasks
   */
  async #actOn(name, action, tasks) {
    const ids = tasks.filter((task) => action.states.includes(task.state)).map((task) => task.task_id);
    await ask({ title: action.question(ids.length), ...confirmation(name, action), act: async ({ reason }) => {
      const { done, problems } = await perform(name, ids, reason ?? '');
      say(sentences(action.done(done), leftOut(problems.length, problems[0])));
    } });
    void this.#load();
  }

  /**
   * @param {string} name of the action
   * @param {Action} action
   * @param {Record<string, string>} filter
   */
  async #actOnAll(name, action, filter) {
    const { count: n, partial } = await get('tasks/count', { ...filter, within: '1s' });
    const progress = h('p', { role: 'status' });
    let stop = false;
    await ask({ title: partial ? action.atLeast(n) : action.question(n), ...confirmation(name, action),
      text: [h('p', {}, t('This affects all tasks that match these filters, not only those on this page:')),
        h('p', {}, h('code', {}, Object.entries(filter).map((pair) => pair.join('=')).join(', '))), progress],
      act: async ({ reason }) => {
        /** @type {Record<string, unknown>} */
        const body = { metadata: {} };
        for (const [k, v] of Object.entries(filter)) {
          if (k.startsWith('metadata.')) Object.assign(/** @type {object} */ (body.metadata), { [k.slice(9)]: v });
          else body[k] = v;
        }
        let cursor = '';
        let done = 0;
        let skipped = 0;
        let why = '';
        const onclose = () => { stop = true; };
        progress.closest('dialog')?.addEventListener('close', onclose);
        do {
          const part = await send('POST', 'tasks/bulk', { action: name, filter: body, reason: reason || undefined, cursor: cursor || undefined });
          done += part.done;
          skipped += part.skipped;
          why ||= part.problems?.[0]?.detail ?? '';
          cursor = part.next_cursor ?? '';
          progress.textContent = action.done(done);
        } while (cursor && !stop);
        say(sentences(action.done(done), leftOut(skipped, why), cursor && t('It was stopped before the end.')));
      } });
    void this.#load();
  }
}

/** @param {Brief} task */
const keyOf = (task) => `${task.tenant ?? ''}/${task.task_id}`;

/** @param {Brief} task */
function outcome(task) {
  if (!task.error || task.state === 'completed') return excerpt(task.answer ?? '');
  return h('span', { class: task.state === 'failed' ? 'state failed' : 'faint' }, excerpt(brief(task.error.message), task.error.message));
}

/** @param {number} n @param {string} [reason] of the first task */
const leftOut = (n, reason) => n > 0 && t('{n} left out: {reason}', { n, reason });

customElements.define('ag-page-tasks', Tasks);
