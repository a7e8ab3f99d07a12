// The page of one batch. A table opens in the workspace. Any other batch shows its progress, its
// results, what failed and why, and its output in any format.

import { fill, h, verbatim } from '../lib/dom.js';
import { at, get, lines, problemOf, send } from '../lib/api.js';
import { compact, cost, count, duration, state, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { facts, heading, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { explain, serverText } from '../lib/server-text.js';
import { may } from '../lib/session.js';
import { downloadLink } from '../parts/download.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { copyButton, empty, loading, trouble } from '../parts/notice.js';
import { obstacle } from '../table/status.js';
import { Workspace } from '../table/workspace.js';
import { ended, jobState, nameOf, progressOf } from '../parts/job-status.js';

/** @typedef {import('../parts/job-status.js').Batch} Batch */
/** @typedef {import('../lib/api.js').Problem} Problem */
/**
 * @typedef {{
 *   task_id: string, custom_id?: string, state: string, answer?: string, warning?: string,
 *   response?: { body?: any }, error?: { kind: string, message: string }, cursor?: string,
 *   prompt?: string,
 * }} Result
 */

const pageSize = 50;
const groupedMax = 1000; // failures that are grouped by reason
const formats = [['csv', 'CSV'], ['xlsx', 'Excel'], ['parquet', 'Parquet'], ['jsonl', 'JSON Lines']];

/**
 * @param {import('../lib/page.js').Page} page Its route has the id of a batch, or "new" and a file.
 * @returns {Promise<HTMLElement>}
 */
export async function batchView(page) {
  const { id, query } = page.route;
  try {
    if (id === 'new') return new Workspace(page, await get(at('files', query.get('file') ?? '')));
    const batch = await get(at('batches', id), { latest: true });
    return batch.table ? new Workspace(page, { id: batch.input_file_id, filename: batch.filename }, batch) : new BatchView(id, page.stale);
  } catch (err) {
    return h('div', {}, heading(t('Table')), trouble(err, () => location.reload()), h('a', { href: to('batches') }, t('Show all tables')));
  }
}

class BatchView extends HTMLElement {
  #id;
  #stale;
  /** @type {Batch | undefined} */
  #batch;
  /** @type {{ at: number, done: number }[]} the latest counts, for the rate */
  #seen = [];
  #title = h('div', {}, loading());
  #problems = h('div');
  #facts = h('dl', { class: 'facts' });
  #downloads = h('div', { class: 'filters' });
  #reasons = h('div');
  #rows = h('div');
  #more = h('div', { class: 'more' });
  #only = h('select', { 'aria-label': t('State') },
    [['', t('All rows')], ['completed', t('Completed')], ['failed', t('Failed')], ['cancelled', t('Cancelled')]]
      .map(([value, text]) => h('option', { value }, text)));
  #search = h('input', { type: 'search', placeholder: t('Text in prompts and answers'), 'aria-label': t('Search rows') });
  /** @type {Result[]} */
  #results = [];
  #grouped = -1;
  #table = dataTable({
    label: t('Rows'), key: (/** @type {Result} */ r) => r.task_id, link: (r) => ['tasks', r.task_id], columns: [
      { title: t('Row'), cell: (r) => titled(r.custom_id || r.task_id) },
      { title: t('State'),
        cell: (r) => [state(r.state), ' ', r.warning && h('span', { class: 'faint', title: serverText(r.warning) }, t('with a warning'))] },
      { title: t('Input'), cell: (r) => titled(r.prompt ?? ''), class: 'long wide-only' },
      { title: t('Answer or error'), cell: (r) => titled(answerOf(r)), class: 'long' },
    ],
  });

  /**
   * @param {string} id
   * @param {(problem: Problem | null) => void} stale
   */
  constructor(id, stale) {
    super();
    this.#id = id;
    this.#stale = stale;
  }

  connectedCallback() {
    if (this.firstChild) return;
    const filters = h('form', { class: 'filters', onsubmit: (/** @type {Event} */ e) => { e.preventDefault(); void this.#load(); }, onchange: () => this.#load() }, this.#search, this.#only);
    this.append(this.#title, this.#problems, this.#facts, this.#downloads, this.#reasons,
      section(t('Rows'), null, filters, this.#rows, this.#more));
    this.again = poll(this, 2, (signal) => this.#look(signal), (problem) => {
      if (this.#batch || !problem) this.#stale(problem);
      else this.replaceChildren(trouble(problem));
    });
  }

  /** @param {AbortSignal} signal */
  async #look(signal) {
    const before = this.#batch;
    if (before && ended(before)) return;
    /** @type {Batch} */
    const b = await get(at('batches', this.#id), {}, signal);
    const done = b.request_counts.completed + b.request_counts.failed;
    this.#seen = [...this.#seen, { at: Date.now(), done }].slice(-15);
    this.#batch = b;
    this.#draw(b);
    const first = before && before.request_counts.completed + before.request_counts.failed < pageSize && done !== before.request_counts.completed + before.request_counts.failed;
    if (first || !before || ended(b)) void this.#load();
    if (b.request_counts.failed !== this.#grouped) void this.#group(b.request_counts.failed);
  }

  /** Each part changes alone, so that a button keeps the focus while the counts go up. @param {Batch} b */
  #draw(b) {
    const c = b.request_counts;
    const done = c.completed + c.failed;
    const old = this.#seen[0] ?? { at: Date.now(), done };
    const rate = (done - old.done) / Math.max(1, (Date.now() - old.at) / 1000);
    const u = b.usage;
    const atEnd = !ended(b) && done ? c.total / done : 0; // scales the usage so far to all rows
    const tokens = t('{input} in, {output} out', { input: u.input_tokens, output: u.output_tokens });
    /** @param {string} now @param {string} amount */
    const projected = (now, amount) => (atEnd ? t('{now}; about {amount} at the end', { now, amount }) : now);
    /** @type {[string, any][]} */
    const pairs = [
      [t('Progress'), progressOf(b)], [t('Failed'), c.failed > 0 && count(c.failed)],
      [t('Rate'), !ended(b) && rate > 0
        && t('{rate} rows a minute, about {time} left', { rate: compact(rate * 60), time: duration((c.total - done) / rate) })],
      [t('Tokens'), u.input_tokens > 0 && projected(tokens, compact((u.input_tokens + u.output_tokens) * atEnd))],
      [t('Cost'), u.cost ? projected(cost(u.cost), cost(u.cost * atEnd)) : ''],
      [t('Budget'), b.budget && verbatim(b.budget)], [t('Created'), when(b.created_at)],
      [t('Ended'), b.completed_at && when(b.completed_at)], [t('Ends at the latest'), !ended(b) && b.expires_at && when(b.expires_at)],
      [t('Id'), [verbatim(b.id), copyButton(b.id, t('Copy the id'))]],
      [t('Retry of'), b.retry_of && h('a', { href: to('batches', b.retry_of), translate: 'no' }, b.retry_of)],
    ];
    fill(this.#title, heading([verbatim(nameOf(b)), ' ', jobState(b)], ...this.#buttons(b)));
    const errors = (b.errors?.data ?? []).slice(0, 10)
      .map((e) => h('p', {}, e.line ? t('Line {n}: {text}', { n: e.line, text: serverText(e.message) }) : serverText(e.message)));
    const why = errors.length ? errors : obstacle(b);
    fill(this.#problems, why && h('div', { class: 'notice bad', role: 'status' }, why), b.warnings ? this.#warning(b.warnings) : null);
    fill(this.#facts, facts(pairs));
    fill(this.#downloads, done > 0 && [h('span', {}, ended(b) ? t('Download:') : t('Download the answers so far:')),
      ...formats.map(([format, text]) => downloadLink(text ?? '', ['batches', b.id, 'content'], { format }))]);
  }

  /**
   * Says how many answers have a warning, and quotes one from the rows that are shown.
   * @param {number} answers
   */
  #warning(answers) {
    const example = this.#results.find((r) => r.warning)?.warning;
    return h('div', { class: 'notice' }, t('Answers with a warning: {n}.', { n: answers }), ' ', example && serverText(example));
  }

  /** @param {Batch} b */
  #buttons(b) {
    if (!may('submit')) return [];
    const control = (/** @type {string} */ what) => async () => {
      try {
        await send('POST', `${at('batches', b.id)}/${what}`);
        this.again?.();
      } catch (err) {
        say(explain(problemOf(err)));
      }
    };
    const button = (/** @type {string} */ text, /** @type {() => unknown} */ onclick) => h('button', { type: 'button', onclick }, text);
    const missing = b.request_counts.total - b.request_counts.completed;
    const retry = () => ask({ title: t('Retry {n} {n|row|rows}?', { n: missing }), text: t('A new batch asks again what did not complete.'),
      action: t('Retry'), act: async () => go(to('batches', (await send('POST', `${at('batches', b.id)}/retry`)).id)) });
    const cancel = () => ask({ title: t('Cancel {n} {n|row|rows}?', { n: leftOf(this.#batch ?? b) }),
      text: t('Answers that exist are kept.'), action: t('Cancel the batch'), danger: true, act: control('cancel') });
    if (ended(b)) return [missing > 0 && button(t('Retry failed rows'), retry)];
    return [b.paused ? button(t('Resume'), control('resume')) : button(t('Pause'), control('pause')), button(t('Cancel…'), cancel)];
  }

  /** Groups failures by their reason. @param {number} failed */
  async #group(failed) {
    this.#grouped = failed;
    if (!failed) {
      this.#reasons.replaceChildren();
      return;
    }
    try {
      const found = await lines('results', { batch: this.#id, state: 'failed' }, groupedMax);
      /** @type {Map<string, { text: string, count: number, example: string }>} */
      const groups = new Map();
      for (const r of /** @type {Result[]} */ (found.lines)) {
        const text = `${r.error?.kind ?? 'unknown'}: ${r.error?.message ?? ''}`;
        const key = text.replace(/\d+/g, '0').slice(0, 200);
        const g = groups.get(key) ?? { text, count: 0, example: r.task_id };
        g.count++;
        groups.set(key, g);
      }
      const key = (/** @type {{ text: string, count: number, example: string }} */ g) => g.example;
      const table = dataTable({ label: t('Failures by reason'), key, columns: [
        { title: t('Reason'), cell: (g) => titled(g.text), class: 'long' },
        { title: t('Rows'), cell: (g) => count(g.count), class: 'number' },
        { title: t('Example'), cell: (g) => h('a', { href: to('tasks', g.example), translate: 'no' }, g.example) },
      ] });
      table.rows = [...groups.values()].sort((a, b) => b.count - a.count).slice(0, 10);
      this.#reasons.replaceChildren(section(t('Failures'),
        found.more && h('span', { class: 'faint' }, t('of the first {n}', { n: groupedMax })), table));
    } catch { // the rows below say more
      this.#grouped = -1;
    }
  }

  /** @param {boolean} [next] the page after those that are shown */
  async #load(next = false) {
    const text = this.#search.value.trim();
    const only = this.#only.value || undefined;
    try {
      /** @type {Result[]} */
      let page;
      let more = false;
      if (text) {
        const found = await get('tasks', { batch: this.#id, text, state: only, limit: pageSize, within: '1s' });
        page = await Promise.all(found.tasks.map((/** @type {{ task_id: string }} */ t) => get(at('tasks', t.task_id))));
        more = found.partial;
      } else {
        const found = await lines('results', { batch: this.#id, state: only, prompt: true, cursor: next ? this.#results.findLast((r) => r.cursor)?.cursor : undefined }, next ? 256 : pageSize);
        page = found.lines;
        more = found.more;
      }
      const known = new Set(next ? this.#results.map((r) => r.task_id) : []);
      this.#results = [...(next ? this.#results : []), ...page.filter((r) => r.task_id && !known.has(r.task_id))];
      if (this.#batch?.warnings) this.#draw(this.#batch);
      if (this.#results.length) {
        if (!this.#table.isConnected) this.#rows.replaceChildren(this.#table);
        this.#table.rows = this.#results;
      } else {
        this.#rows.replaceChildren(empty(text || only ? t('No row matches.') : t('No row has ended yet.')));
      }
      this.#more.replaceChildren(...(more ? [text ? h('span', { class: 'faint' }, t('Not all rows were searched.'))
        : h('button', { type: 'button', onclick: () => this.#load(true) }, t('Show more'))] : []));
    } catch (err) {
      this.#rows.replaceChildren(trouble(err, () => this.#load()));
    }
  }
}
customElements.define('ag-batch', BatchView);

/** @param {Batch} b */
const leftOf = (b) => b.request_counts.total - b.request_counts.completed - b.request_counts.failed;

/** @param {Result} r */
const answerOf = (r) => r.error?.message ?? r.answer ?? (r.response ? JSON.stringify(r.response.body ?? r.response) : '');

/** A cell with text of a user or a model, which may be cut. @param {string} text */
const titled = (text) => h('span', { title: text, translate: 'no' }, text);
