// One batch: how far it is, its rows with their answers, what failed and why, and its output in any format.

import { fill, h } from '../lib/dom.js';
import { at, get, lines, send } from '../lib/api.js';
import { compact, cost, count, duration, state, when } from '../lib/format.js';
import { poll } from '../lib/live.js';
import { facts, heading, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { jobRows, rowStates } from '../lib/job.js';
import { may } from '../lib/session.js';
import { downloadLink } from '../parts/download.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { copyButton, empty, loading, trouble } from '../parts/notice.js';
import { ended, nameOf, progressOf, rowProgress } from './batches.js';

/** @typedef {import('./batches.js').Batch} Batch */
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

export class BatchView extends HTMLElement {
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
  #only = h('select', { 'aria-label': 'State' }, [['', 'All rows'], ['completed', 'Completed'], ['failed', 'Failed'], ['cancelled', 'Cancelled']].map(([value, text]) => h('option', { value }, text)));
  #search = h('input', { type: 'search', placeholder: 'Text in prompts and answers', 'aria-label': 'Search rows' });
  /** @type {Result[]} */
  #results = [];
  #grouped = -1;
  /** @type {{ answered: number, warning: number, pending: number, failed: number } | undefined} */
  #rowCounts;
  #countAfter = 0; // Counting reads the whole table, so a large one is counted less often.
  #lastRow = 0;
  #table = dataTable({
    label: 'Rows', key: (/** @type {Result} */ r) => r.task_id, link: (r) => ['tasks', r.task_id], columns: [
      { title: 'Row', cell: (r) => h('span', { title: r.custom_id }, r.custom_id || r.task_id) },
      { title: 'State', cell: (r) => [state(r.state), r.warning && h('span', { class: 'faint', title: r.warning }, ' with a warning')] },
      { title: 'Input', cell: (r) => h('span', { title: r.prompt }, r.prompt ?? ''), class: 'long wide-only' },
      { title: 'Answer or error', cell: (r) => h('span', { title: answerOf(r) }, answerOf(r)), class: 'long' },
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
    this.append(this.#title, this.#problems, this.#facts, this.#downloads, this.#reasons, section('Rows', null, filters, this.#rows, this.#more));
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
    if (b.job?.plan && (ended(b) || Date.now() >= this.#countAfter)) {
      const began = Date.now();
      this.#rowCounts = (await get(`${at('batches', b.id)}/rows`, { limit: 0, counts: true }, signal)).counts;
      this.#countAfter = Date.now() + 10 * (Date.now() - began);
    }
    this.#batch = b;
    this.#draw(b);
    if (!before && b.job) {
      this.#table.link = undefined; // A row of a job is not a task.
      this.#only.replaceChildren(...rowStates.map(([value, text]) => h('option', { value }, text)));
      this.#search.placeholder = 'Text in cells and answers';
    }
    const first = before && before.request_counts.completed + before.request_counts.failed < pageSize && done !== before.request_counts.completed + before.request_counts.failed;
    if (first || !before || ended(b) || (b.job?.plan && !before.job?.plan)) void this.#load();
    if (b.request_counts.failed !== this.#grouped) void this.#group(b.request_counts.failed);
  }

  /** Each part changes alone, so that a button keeps the focus while the counts go up. @param {Batch} b */
  #draw(b) {
    const c = b.request_counts;
    const done = c.completed + c.failed;
    const old = this.#seen[0] ?? { at: Date.now(), done };
    const rate = (done - old.done) / Math.max(1, (Date.now() - old.at) / 1000);
    const u = b.usage;
    const [rows, total, unit] = [this.#rowCounts, b.job?.plan?.rows ?? 0, b.job ? 'questions' : 'rows'];
    const failed = rows?.failed ?? c.failed;
    /** @type {[string, any][]} */
    const pairs = [
      ['Progress', [...(rows ? rowProgress(total - rows.pending, total) : progressOf(b)), failed ? `, ${count(failed)} failed` : '']],
      ['Rate', !ended(b) && rate > 0
        && `${rate < 1 ? `${compact(rate * 60)} ${unit}/min` : `${compact(rate)} ${unit}/s`}, `
          + `about ${duration((c.total - done) / rate)} left`],
      ['Tokens', u.input_tokens > 0 && `${count(u.input_tokens)} in, ${count(u.output_tokens)} out${!ended(b) && done ? `; about ${compact((u.input_tokens + u.output_tokens) * (c.total / done))} at the end` : ''}`],
      ['Cost', (u.cost ?? 0) > 0 && `${cost(u.cost ?? 0)}${!ended(b) && done ? `; about ${cost((u.cost ?? 0) * (c.total / done))} at the end` : ''}`],
      ['Budget', b.budget], ['Waiting', b.waiting],
      ['Created', when(b.created_at)], ['Ended', b.completed_at && when(b.completed_at)], ['Ends at the latest', !ended(b) && b.expires_at && when(b.expires_at)],
      ['Id', [b.id, copyButton(b.id, 'Copy the id')]], ['Retry of', b.retry_of && h('a', { href: to('batches', b.retry_of) }, b.retry_of)],
    ];
    fill(this.#title, heading([nameOf(b).replace(/^.*[\\/]/, ''), ' ', b.paused && !ended(b) ? state('paused') : state(b.status)], ...this.#buttons(b)));
    fill(this.#problems, b.errors?.data.length && h('div', { class: 'notice bad' },
      b.errors.data.slice(0, 10).map((e) => h('p', {}, `${e.line ? `Line ${e.line}: ` : ''}${e.message}`))),
      b.pause_reason && b.paused && !ended(b)
        && h('div', { class: 'notice bad', role: 'status' }, h('p', {}, b.pause_reason), h('p', {}, 'Resume the job, or cancel it.')),
      Boolean(b.warnings) && this.#warning(b.warnings ?? 0));
    fill(this.#facts, facts(pairs));
    fill(this.#downloads, (done > 0 || total > 0) && ['Download: ',
      formats.map(([format, text]) => downloadLink(text ?? '', ['batches', b.id, 'content'], { format })),
      !ended(b) && h('span', { class: 'faint' }, 'with the answers so far')].flat());
  }

  /**
   * Says how many answers have a warning, and quotes one from the rows that are shown.
   * @param {number} answers
   */
  #warning(answers) {
    const example = this.#results.find((r) => r.warning)?.warning;
    return h('div', { class: 'notice' }, `Answers with a warning: ${count(answers)}.`, example && ` For example: ${example}`);
  }

  /** @param {Batch} b */
  #buttons(b) {
    if (!may('submit')) return [];
    const say1 = (/** @type {string} */ what) => async () => {
      try {
        await send('POST', `${at('batches', b.id)}/${what}`);
        this.again?.();
      } catch (err) {
        say(err instanceof Error ? err.message : String(err));
      }
    };
    const missing = this.#rowCounts?.failed ?? b.request_counts.total - b.request_counts.completed;
    if (ended(b)) {
      return [missing > 0 && h('button', { type: 'button', onclick: () => ask({ title: `Retry ${count(missing)} rows?`, text: 'A new batch asks again what did not complete.', action: 'Retry', act: async () => {
        const made = await send('POST', `${at('batches', b.id)}/retry`);
        go(to('batches', made.id));
      } }) }, 'Retry failed…')];
    }
    return [b.paused ? h('button', { type: 'button', onclick: say1('resume') }, 'Resume') : h('button', { type: 'button', onclick: say1('pause') }, 'Pause'),
      h('button', { type: 'button',
        onclick: () => ask({ title: `Cancel ${count(this.#rowCounts?.pending ?? leftOf(this.#batch ?? b))} rows?`,
        text: 'Answers that exist are kept.', action: 'Cancel the batch', danger: true, act: say1('cancel') }) }, 'Cancel…')];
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
      const table = dataTable({ label: 'Failures by reason', key: (/** @type {{ text: string, count: number, example: string }} */ g) => g.example, columns: [
        { title: 'Reason', cell: (g) => h('span', { title: g.text }, g.text), class: 'long' },
        { title: this.#batch?.job ? 'Questions' : 'Rows', cell: (g) => count(g.count), class: 'number' },
        { title: 'Example', cell: (g) => h('a', { href: to('tasks', g.example) }, g.example) },
      ] });
      table.rows = [...groups.values()].sort((a, b) => b.count - a.count).slice(0, 10);
      this.#reasons.replaceChildren(section('Failures', found.more && h('span', { class: 'faint' }, `of the first ${count(groupedMax)}`), table));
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
      if (this.#batch?.job) {
        const found = await jobRows(this.#id, { after: next ? this.#lastRow : 0, limit: pageSize, state: only, search: text || undefined });
        [page, more, this.#lastRow] = [found.rows, found.more, found.last];
      } else if (text) {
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
        this.#rows.replaceChildren(empty(text || only ? 'No row matches.' : 'No row has ended yet.'));
      }
      this.#more.replaceChildren(...(more ? [text && !this.#batch?.job ? h('span', { class: 'faint' }, 'Not all rows were searched.')
        : h('button', { type: 'button', onclick: () => this.#load(true) }, 'Show more')] : []));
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
