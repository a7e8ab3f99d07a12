// The rows of a view of a table, of which only a few pages are in memory.

/**
 * @typedef {{ state: string, values?: string[], error?: string, warning?: string, by?: string,
 *   doubtful?: boolean, sources?: string, prompt?: string, task?: string }} Answer
 * @typedef {{ row: number, cells: string[], answers?: Answer[] }} PlainRow
 * @typedef {PlainRow & { names: string[][] }} Row names has the columns of each answer
 * @typedef {{ column: string, type: string, empty: number, distinct: number, min?: string,
 *   max?: string, distinct_more?: boolean, values?: { value: string, rows: number }[],
 *   corrected?: number, agreed?: number }} Summary
 * @typedef {{ format: string, sheet?: string, sheets?: string[], header_row?: number,
 *   encoding?: string, notes?: string[] }} FileInfo
 * @typedef {{ batch?: string, status?: string, file?: FileInfo, columns: string[],
 *   answer_columns?: string[][], total: number, matched?: number, reading?: boolean,
 *   summary?: Summary[], data: PlainRow[], has_more?: boolean }} RowPage
 * @typedef {(offset: number, limit: number, signal?: AbortSignal) => Promise<RowPage>} Fetch
 */

const pageRows = 100;
const pagesMax = 20;
const margin = 20; // rows beyond the visible ones that are loaded too

/** @param {RowPage} page @returns {Row[]} */
export const rowsOf = (page) => page.data.map((row) => ({ ...row, names: page.answer_columns ?? [] }));

export class Rows {
  /** @type {RowPage | undefined} the newest answer, for its columns and counts */
  head;
  #fetch;
  #changed;
  /** @type {Map<number, { rows: Row[], version: number }>} the oldest first */
  #pages = new Map();
  /** @type {Map<number, { stop: AbortController, done: Promise<void> }>} */
  #loading = new Map();
  /** @type {Set<number>} These pages are not requested again before the next refresh. */
  #failed = new Set();
  #wanted = [0];
  #version = 0;

  /**
   * @param {Fetch} fetch
   * @param {(err?: unknown) => void} changed is called when a page has arrived or failed
   */
  constructor(fetch, changed) {
    this.#fetch = fetch;
    this.#changed = changed;
  }

  get count() {
    return this.head?.matched ?? this.head?.total ?? 0;
  }

  /** @param {number} position */
  at(position) {
    return this.#pages.get(Math.floor(position / pageRows))?.rows[position % pageRows];
  }

  /** Loads the visible rows, and stops loading others. @param {number} from @param {number} to */
  need(from, to) {
    const first = Math.floor(Math.max(0, from - margin) / pageRows);
    const last = Math.max(first, Math.floor(Math.min(to + margin, this.count - 1) / pageRows));
    this.#wanted = Array.from({ length: last - first + 1 }, (_, i) => first + i);
    for (const [page, { stop }] of this.#loading) {
      if (this.#wanted.includes(page)) continue;
      stop.abort();
      this.#loading.delete(page);
    }
    for (const page of this.#wanted) void this.#load(page);
  }

  /** Loads the visible rows again. The old ones are shown until then. */
  async refresh() {
    await Promise.all([...this.#loading.values()].map((l) => l.done));
    this.#version++;
    this.#failed.clear();
    await Promise.all(this.#wanted.map((page) => this.#load(page)));
  }

  /** Forgets the rows, because the view has changed. */
  reset() {
    for (const { stop } of this.#loading.values()) stop.abort();
    for (const known of [this.#loading, this.#pages, this.#failed]) known.clear();
    this.#wanted = [0];
    return this.#load(0);
  }

  /** Returns rows if all of them are in memory. @param {number} from @param {number} to */
  loaded(from, to) {
    const rows = Array.from({ length: Math.max(0, Math.min(to, this.count) - from) }, (_, i) => this.at(from + i));
    return rows.every((row) => row !== undefined) ? rows : undefined;
  }

  /** Returns rows without keeping them. @param {number} from @param {number} to */
  async range(from, to) {
    return this.loaded(from, to) ?? (await this.#read(from, to - from)).rows;
  }

  /**
   * The server ends a page of large rows early, so this may take several requests.
   * @param {number} offset
   * @param {number} limit
   * @param {AbortSignal} [signal]
   */
  async #read(offset, limit, signal) {
    /** @type {Row[]} */
    const rows = [];
    for (;;) {
      const page = await this.#fetch(offset + rows.length, limit - rows.length, signal);
      rows.push(...rowsOf(page));
      if (rows.length >= limit || !page.data.length || offset + rows.length >= (page.matched ?? page.total)) return { page, rows };
    }
  }

  /** @param {number} index of the page */
  #load(index) {
    const version = this.#version;
    if (this.#loading.has(index) || this.#failed.has(index) || this.#pages.get(index)?.version === version) {
      return this.#loading.get(index)?.done;
    }
    const stop = new AbortController();
    const done = this.#read(index * pageRows, pageRows, stop.signal).then(({ page, rows }) => {
      if (stop.signal.aborted) return;
      this.head = { ...page, data: [] };
      this.#loading.delete(index);
      this.#pages.delete(index);
      this.#pages.set(index, { rows, version });
      const oldest = [...this.#pages.keys()].find((i) => !this.#wanted.includes(i));
      if (this.#pages.size > pagesMax && oldest !== undefined) this.#pages.delete(oldest);
      this.#changed();
    }, (err) => {
      if (stop.signal.aborted) return;
      this.#loading.delete(index);
      this.#failed.add(index);
      this.#changed(err);
    });
    this.#loading.set(index, { stop, done });
    return done;
  }
}
