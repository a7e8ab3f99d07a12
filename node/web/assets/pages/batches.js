// Batches, and the place where a file becomes one. With an id: one batch, or "new" for a file that was sent.

import { h } from '../lib/dom.js';
import { get, upload } from '../lib/api.js';
import { count, percent, state, when } from '../lib/format.js';
import { poll } from '../lib/live.js';
import { heading, Page, pauseButton } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { command, empty, loading, trouble } from '../parts/notice.js';
import { BatchView } from './batch.js';
import { NewBatch } from './new-batch.js';

/**
 * @typedef {{
 *   id: string, status: string, paused?: boolean, endpoint: string, model?: string | null,
 *   input_file_id: string, created_at: number, in_progress_at?: number | null,
 *   completed_at?: number | null, expires_at?: number | null,
 *   request_counts: { total: number, completed: number, failed: number },
 *   usage: { input_tokens: number, output_tokens: number, cost?: number },
 *   metadata?: Record<string, string> | null,
 *   errors?: { data: { message: string, line?: number | null }[] } | null, retry_of?: string,
 *   priority?: number, warnings?: number, table?: object, budget?: string, waiting?: string,
 *   pause_reason?: string, job?: { plan?: { rows: number } },
 * }} Batch
 */

const final = ['completed', 'failed', 'expired', 'cancelled'];

/** @param {Batch} b */
export const ended = (b) => final.includes(b.status);

/** @param {Batch} b */
export const nameOf = (b) => b.metadata?.name || b.metadata?.table || b.id;

/** @param {Batch} b */
export function progressOf(b) {
  const c = b.request_counts;
  const done = c.completed + c.failed;
  if (b.job?.plan) { // A job counts only its new questions, and may have none.
    return rowProgress(c.total ? b.job.plan.rows * (done / c.total) : b.job.plan.rows, b.job.plan.rows);
  }
  return [h('progress', { value: done, max: c.total || 1, 'aria-label': 'Progress' }), ` ${percent(done, c.total)} of ${count(c.total)}`];
}

/** @param {number} done @param {number} rows */
export const rowProgress = (done, rows) => [h('progress', { value: done, max: rows || 1, 'aria-label': 'Progress' }),
  ` ${percent(done, rows)} of ${count(rows)} rows`];

class Batches extends Page {
  #list = h('div', {}, loading());
  #more = h('div', { class: 'more' });
  #pages = 1;
  #table = dataTable({
    label: 'Batches', key: (/** @type {Batch} */ b) => b.id, link: (b) => ['batches', b.id], columns: [
      { title: 'Batch', cell: (b) => h('span', { title: `${nameOf(b)}\n${b.id}` }, nameOf(b).replace(/^.*[\\/]/, '')) },
      { title: 'State', cell: (b) => (b.paused && !ended(b) ? state('paused') : state(b.status)) },
      { title: 'Progress', cell: progressOf },
      { title: 'Failed', cell: (b) => (b.request_counts.failed ? count(b.request_counts.failed) : ''), class: 'number' },
      { title: 'Model', cell: (b) => b.model ?? '', class: 'wide-only' },
      { title: 'Created', cell: (b) => when(b.created_at) },
    ],
  });

  build() {
    const id = this.route.id;
    if (id === 'new') {
      this.append(new NewBatch(this.route.query.get('file') ?? ''));
      return;
    }
    if (id) {
      this.append(new BatchView(id, this.stale));
      return;
    }
    this.append(heading('Batches and tables', pauseButton()), ...(may('submit') ? [dropZone()] : []), this.#list, this.#more);
    poll(this, 3, (signal) => this.#load(signal), this.stale);
  }

  /** @param {AbortSignal} [signal] */
  async #load(signal) {
    /** @type {Batch[]} */
    let all = [];
    let more = true;
    for (let n = 0; n < this.#pages && more; n++) {
      const page = await get('batches', { limit: 50, after: all.at(-1)?.id }, signal);
      all = [...all, ...page.data];
      more = page.has_more;
    }
    all = all.filter((b) => !b.metadata?.preview); // five answers that somebody looked at before a table was started
    if (all.length) {
      if (!this.#table.isConnected) this.#list.replaceChildren(this.#table);
      this.#table.rows = all;
    } else {
      this.#list.replaceChildren(empty('There are no batches yet.', 'Drop a file above, or use a terminal:', command("autoglm table customers.csv --ask 'country=Country code of {City}'")));
    }
    this.#more.replaceChildren(...(more ? [h('button', { type: 'button', onclick: () => { this.#pages++; void this.#load(); } }, 'Show more')] : []));
  }
}

/** Sends a file, and opens the page where it becomes a batch. */
function dropZone() {
  const status = h('div', { role: 'status' });
  const file = h('input', { type: 'file', class: 'off-screen', id: 'table-file',
    accept: '.csv,.tsv,.txt,.xlsx,.xlsm,.parquet,.jsonl,.ndjson,.json,.gz,.bz2,.zst' });
  const zone = h('div', { class: 'drop' }, h('p', {}, 'Drop a table or a file of requests here, or ', h('label', { for: 'table-file', class: 'link' }, 'choose a file'), '.'),
    h('p', { class: 'faint' }, 'CSV, Excel, Parquet or JSON Lines. A model answers a question about each row.'), file, status);
  const send = async (/** @type {File | undefined} */ chosen) => {
    if (!chosen) return;
    const bar = h('progress', { max: 1, value: 0, 'aria-label': `Sending ${chosen.name}` });
    status.replaceChildren(`Sending ${chosen.name} `, bar);
    try {
      const sent = await upload(chosen, (part) => { bar.value = part; });
      go(to('batches', 'new', { file: sent.id }));
    } catch (err) {
      status.replaceChildren(trouble(err));
    }
  };
  file.addEventListener('change', () => send(file.files?.[0]));
  for (const type of ['dragenter', 'dragover']) {
    zone.addEventListener(type, (event) => {
      event.preventDefault();
      zone.classList.add('over');
    });
  }
  zone.addEventListener('dragleave', () => zone.classList.remove('over'));
  zone.addEventListener('drop', (event) => {
    event.preventDefault();
    zone.classList.remove('over');
    void send(event.dataTransfer?.files[0]);
  });
  return zone;
}

customElements.define('ag-page-batches', Batches);
