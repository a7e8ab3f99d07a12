// The state of an open table, and its requests. The server decides about rows, order and reuse.

import { at, get, problemOf, request, send } from '../lib/api.js';
import { ended, jobID } from '../parts/job-status.js';
import { cellOf, columnsOf } from './columns.js';
import { canonical, fillersOf, readOptions, reusable } from './recipe.js';
import { Rows, rowsOf } from './rows.js';

/** @typedef {import('./columns.js').Column} Column */
/** @typedef {import('./recipe.js').Recipe} Recipe */
/** @typedef {import('./rows.js').Row} Row */
/** @typedef {import('./rows.js').RowPage} RowPage */
/**
 * @typedef {{ column: string, accuracy: number, cells: number, predicted_cells: number,
 *   bound?: number, reason?: string,
 *   values?: { value: string, audited: number, agreed: number }[] }} Cascade
 * @typedef {import('../parts/job-status.js').Batch & { table: Recipe, table_notes?: string[],
 *   row_counts?: { doubtful: number }, job?: { cascades?: Cascade[],
 *     round?: { column?: string, lines: number, ended: number } } }} Job
 * @typedef {{ rows: number, new: number, cost: number, currency?: string, seconds: number | null,
 *   guessed: boolean, prompt_tokens: number, completion_tokens: number, notes?: string[] }}
 *   Estimate
 * @typedef {{ search?: string, state?: string, sort?: string, desc?: string, column?: string,
 *   value?: string }} View
 * @typedef {{ row: number, column: Column, value?: string, example?: boolean }} Change
 *   A change without a value asks again.
 * @typedef {{ recipe?: Recipe, trial?: string, widths?: Record<string, number>,
 *   form?: { index: number, values: Record<string, string> } }} Draft survives a reload
 */

const idleSeconds = 10; // between two looks at a job that has ended

/** Sends the event `change` whenever something that is shown has changed. */
export class TableModel extends EventTarget {
  file;
  /** @type {Job | undefined} the newest run */
  job;
  /** @type {Job | undefined} the last try, which is a small job of its own */
  trial;
  /** @type {View} */
  view = {};
  /** @type {Draft} */
  draft = {};
  /** @type {Column[]} */
  columns = [];
  /** @type {Map<string, import('./rows.js').Summary>} */
  summary = new Map();
  /** @type {Estimate | undefined} */
  estimate;
  /** @type {import('../lib/api.js').Problem | undefined} why the recipe cannot run */
  refusal;
  /** @type {import('../lib/api.js').Problem | undefined} why rows are missing */
  problem;
  rows = new Rows((offset, limit, signal) => this.#page(this.view, { offset, limit }, signal), (err) => {
    this.problem = err === undefined ? undefined : problemOf(err);
    this.#changed();
  });

  #storageKey;
  /** @type {Row[]} */
  #tried = [];
  /** @type {Map<string, { text: string, stored: boolean }>} corrections that the rows lack */
  #written = new Map();
  /** @type {Promise<unknown>} Changes of cells are sent in their order. */
  #writing = Promise.resolve();
  #estimating = new AbortController();
  #shown = ''; // the progress of the job that the rows show
  #summarized = ''; // the progress that the summary shows
  #summarizeAfter = 0;
  #lookAfter = 0;

  /** @param {string} file @param {Job} [job] */
  constructor(file, job) {
    super();
    this.file = file;
    this.job = job;
    this.#storageKey = `autoglm.table.${this.id ?? file}`;
    this.#shown = this.#progress;
    this.#lookAfter = job && ended(job) ? Date.now() + 1000 : 0;
    try {
      this.draft = JSON.parse(sessionStorage.getItem(this.#storageKey) ?? '{}');
    } catch {
      this.draft = {}; // The browser blocks storage.
    }
  }

  /** The id of the job, which is the same for all its runs. */
  get id() {
    return this.job && jobID(this.job);
  }

  get recipe() {
    return this.draft.recipe ?? reusable(this.job?.table ?? {});
  }

  /** Whether the recipe has changes that have not run on all rows. */
  get unrun() {
    return this.job ? Boolean(this.draft.recipe) : fillersOf(this.recipe).length > 0;
  }

  get #progress() {
    const job = this.job;
    return JSON.stringify([job?.id, job?.status, job?.request_counts, job?.row_counts, job?.job?.plan, readOptions(this.recipe)]);
  }

  #changed() {
    const head = this.rows.head;
    this.columns = columnsOf(head?.columns ?? [], this.recipe, { table: this.job?.table, names: head?.answer_columns },
      { table: this.trial?.table, names: this.#tried[0]?.names });
    this.dispatchEvent(new Event('change'));
  }

  /** @param {Draft} change */
  remember(change) {
    this.draft = { ...this.draft, ...change };
    try {
      sessionStorage.setItem(this.#storageKey, JSON.stringify(this.draft));
    } catch {
      // The browser blocks storage, so a reload loses the draft.
    }
  }

  /** @param {Column} column @param {Row} row @returns {import('./columns.js').Cell} */
  cell(column, row) {
    const written = this.#written.get(`${row.row}:${column.name}`);
    return written ? { state: 'corrected', text: written.text } : cellOf(column, row, this.#tried.find((r) => r.row === row.row));
  }

  /** Returns the run that has the answers of a column. @param {Column} column */
  runOf(column) {
    return column.from === 'job' ? this.job : column.from === 'trial' ? this.trial : undefined;
  }

  /**
   * Until a job has read its table, the rows come from the file.
   * @param {View} view
   * @param {import('../lib/api.js').Query} more
   * @param {AbortSignal} [signal]
   * @returns {Promise<RowPage>}
   */
  async #page(view, more, signal) {
    /** @param {string} path @param {import('../lib/api.js').Query} query */
    const ask = (path, query) => { // The filter for empty cells needs a parameter without a value.
      const pairs = Object.entries({ ...query, ...more }).filter(([, v]) => v !== undefined).map(([k, v]) => [k, String(v)]);
      return get(`${path}/rows?${new URLSearchParams(pairs)}`, {}, signal);
    };
    if (!this.job) return ask(at('files', this.file), { ...view, ...readOptions(this.recipe) });
    const page = await ask(at('batches', this.job.id), view);
    if (page.total || this.job.job?.plan) return page;
    return ask(at('files', this.file), { search: view.search, ...readOptions(this.recipe) });
  }

  /** @param {View} view */
  async setView(view) {
    this.view = view;
    const loaded = this.rows.reset();
    this.#changed();
    await loaded;
  }

  /** @param {Recipe | undefined} recipe undefined returns to the recipe of the job */
  setRecipe(recipe) {
    const reread = canonical(readOptions(recipe ?? this.job?.table ?? {})) !== canonical(readOptions(this.recipe));
    const same = this.job && canonical(recipe) === canonical(reusable(this.job.table));
    this.remember({ recipe: same ? undefined : recipe });
    if (reread) {
      this.#dropTrial();
      this.summary.clear();
      void this.setView({});
    }
    this.estimate = undefined;
    void this.estimateRun();
    this.#changed();
  }

  /** Adds the columns of a saved recipe or a template. @param {Recipe} added */
  adopt(added) {
    const own = this.recipe;
    const names = fillersOf(added).flatMap((f) => f.columns.map((c) => c.name));
    const kept = fillersOf(own).filter((f) => !f.columns.some((c) => names.includes(c.name))).flatMap((f) => f.question ?? []);
    const chosen = Object.entries(readOptions(own)).filter(([, value]) => this.job || value !== undefined);
    this.setRecipe({ ...own, ...reusable(added), ...Object.fromEntries(chosen), questions: [...kept, ...added.questions ?? []] });
  }

  /** @param {Recipe} recipe @param {object} [more] @param {AbortSignal} [signal] */
  async #estimate(recipe, more, signal) {
    const body = { ...recipe, reuse: true, ...more };
    return (await request('POST', `${at('files', this.file)}/estimate`, { body, signal, timeout: 600_000 })).json();
  }

  /** Throws the error for which the server would refuse a recipe. @param {Recipe} recipe */
  check(recipe) {
    return this.#estimate(recipe, { rows: 1 });
  }

  stopEstimate() {
    this.#estimating.abort();
  }

  async estimateRun() {
    this.stopEstimate();
    this.#estimating = new AbortController();
    const { signal } = this.#estimating;
    this.refusal = undefined;
    if (!this.unrun) return;
    try {
      this.estimate = await this.#estimate(this.recipe, {}, signal);
    } catch (err) {
      if (!signal.aborted) this.refusal = problemOf(err);
    }
    this.#changed();
  }

  /** Asks about a few rows. A later run reuses their answers. @param {number[]} rows */
  async try(rows) {
    const table = { ...this.recipe, reuse: true, row_numbers: rows };
    const trial = await send('POST', 'batches', { input_file_id: this.file, table, priority: 2, metadata: { preview: 'yes' } });
    this.#dropTrial();
    this.remember({ trial: trial.id });
    await this.#lookAtTrial();
  }

  #dropTrial() {
    if (this.draft.trial) send('DELETE', at('batches', this.draft.trial)).catch(() => {}); // Retention deletes it otherwise.
    [this.trial, this.#tried] = [undefined, []];
    this.remember({ trial: undefined });
  }

  /** @param {AbortSignal} [signal] */
  async #lookAtTrial(signal) {
    const id = this.draft.trial;
    if (!id) return;
    const trial = await get(at('batches', id), { latest: true }, signal).catch((err) => {
      if (problemOf(err).status !== 404) throw err;
    });
    const page = trial && await get(`${at('batches', id)}/rows`, {}, signal);
    if (id !== this.draft.trial) return;
    if (!trial) this.remember({ trial: undefined });
    const finished = trial && ended(trial) && !(this.trial?.id === trial.id && this.trial && ended(this.trial));
    const waiting = (trial?.table.row_numbers ?? []).map((/** @type {number} */ row) => ({ row, cells: [], names: [] }));
    [this.trial, this.#tried] = [trial, page?.data.length ? rowsOf(page) : trial && !ended(trial) ? waiting : []];
    if (finished) void this.estimateRun();
    this.#changed();
  }

  /** Runs the recipe on all rows. @param {string} name of a new job @returns {Promise<Job>} */
  async run(name) {
    const table = { ...this.recipe, reuse: true };
    const run = await (this.job?.job ? send('POST', `${at('batches', this.job.id)}/retry`, { table })
      : send('POST', 'batches', { input_file_id: this.file, name: [...name].slice(0, 200).join(''), table }));
    this.#dropTrial();
    if (this.job?.job) {
      this.job = { name: this.job.name, filename: this.job.filename, ...run };
      this.setRecipe(undefined);
    }
    return run;
  }

  /** Corrects cells, or asks for them again. @param {Change[]} changes */
  change(changes) {
    const written = changes.filter((c) => c.value !== undefined)
      .map((c) => ({ key: `${c.row}:${c.column.name}`, text: c.value ?? '', stored: false }));
    for (const w of written) this.#written.set(w.key, w);
    this.#changed();
    const done = this.#writing.then(async () => {
      try {
        for (const run of [this.job, this.trial]) {
          const cells = changes.filter((c) => this.runOf(c.column) === run).map(({ row, column, value, example }) => (
            { row: row || undefined, column: column.name, value, example, ask_again: value === undefined || undefined }));
          if (!run || !cells.length) continue;
          const next = await send('POST', `${at('batches', run.id)}/cells`, { cells });
          // A correction starts another run, which must not continue a stopped one.
          const stopped = (run.paused && !ended(run)) || run.status === 'cancelled' || run.why?.code === 'budget';
          if (stopped && cells.every((c) => !c.ask_again)) await send('POST', `${at('batches', next.id)}/pause`).catch(() => {});
        }
        for (const w of written) w.stored = true;
      } catch (err) {
        for (const w of written) if (this.#written.get(w.key) === w) this.#written.delete(w.key);
        throw err;
      } finally {
        this.#changed();
      }
    });
    this.#writing = done.catch(() => {});
    return done;
  }

  /**
   * Brings the job, the try and the visible rows up to date.
   * @param {AbortSignal} signal
   * @param {boolean} force also looks at a job that seems to have ended
   */
  async look(signal, force) {
    const stored = [...this.#written].filter(([, w]) => w.stored);
    const due = force || stored.length > 0;
    if (due || !this.trial || !ended(this.trial)) await this.#lookAtTrial(signal);
    if (this.job && (due || !ended(this.job) || !this.job.row_counts || Date.now() >= this.#lookAfter)) {
      const before = this.job;
      const job = await get(at('batches', before.id), { latest: true }, signal);
      if (this.job === before) this.job = job;
      this.#lookAfter = Date.now() + idleSeconds * 1000;
      this.#changed();
    }
    const progress = this.#progress;
    const outage = this.problem && (this.problem.status === 0 || this.problem.status >= 429);
    if (progress !== this.#shown || due || outage || this.rows.head?.reading) {
      await this.rows.refresh();
      this.#shown = progress;
    }
    if (stored.length && !this.problem && [this.job, this.trial].every((run) => !run || run.job?.plan || ended(run))) {
      for (const [key, w] of stored) if (this.#written.get(key) === w) this.#written.delete(key);
      this.#changed();
    }
    void this.#summarize(progress);
  }

  /**
   * A summary reads the whole table, so a large one is summarized less often.
   * @param {string} of the progress that it will show
   */
  async #summarize(of) {
    const began = Date.now();
    const hurry = this.#summarizeAfter !== Infinity && (!this.job || ended(this.job));
    if (of === this.#summarized || !this.rows.head || this.rows.head.reading || (began < this.#summarizeAfter && !hurry)) return;
    this.#summarizeAfter = Infinity;
    try {
      const { summary = [] } = await this.#page({}, { limit: 0, summary: true });
      this.summary = new Map(summary.map((s) => [s.column, s]));
      this.#changed();
    } catch {
      setTimeout(() => { this.#summarized = ''; }, idleSeconds * 1000); // The rows are usable without it.
    }
    this.#summarized = of;
    this.#summarizeAfter = Date.now() + 10 * (Date.now() - began);
  }

  /** Returns a cell with its prompt and task. @param {Column} column @param {number} row */
  async details(column, row) {
    const run = this.runOf(column);
    const page = run && await get(`${at('batches', run.id)}/rows`, { after: row - 1, limit: 1, prompts: true });
    const [found] = page ? rowsOf(page) : [];
    return found?.row === row ? cellOf(column, found, found) : undefined;
  }
}
