// From a file to a batch: a table gets questions about its rows, with a preview of five answers; a file of requests starts as it is.

import { h } from '../lib/dom.js';
import { at, get, lines, send } from '../lib/api.js';
import { count } from '../lib/format.js';
import { heading, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { dataTable } from '../parts/data-table.js';
import { loading, trouble } from '../parts/notice.js';
import { ended } from './batches.js';
import { modelSelect } from '../parts/model-select.js';

/**
 * @typedef {{ format: string, sheet?: string, sheets?: string[], columns: string[],
 *   rows: string[][], notes?: string[] }} Preview
 * @typedef {{ sheet?: string, encoding?: string, header_row?: number,
 *   no_header?: boolean }} ReadOptions
 */
/** @typedef {{ column?: string, question: string, columns?: string }} Question */

const previewRows = 10;
const sampleRows = 5;
const lookEvery = 500; // milliseconds, at a preview's answers

export class NewBatch extends HTMLElement {
  #file;
  #name = '';
  /** @type {ReadOptions} overrides the guesses about the file */
  #read = {};
  #table = h('div', {}, loading());
  #questions = h('div');
  #model = modelSelect();
  #fresh = h('input', { type: 'checkbox' });
  #names = h('p', { class: 'names' });
  /** @type {string[]} of the uploaded table */
  #columns = [];
  #out = h('div', { 'aria-live': 'polite' });
  /** @type {HTMLTextAreaElement | undefined} where a click on a column inserts its name */
  #last;
  #buttons = h('div', { class: 'filters' });

  /** @param {string} file id of one that was sent */
  constructor(file) {
    super();
    this.#file = file;
  }

  connectedCallback() {
    if (this.firstChild) return;
    this.append(heading('New batch'), this.#table);
    void this.#open();
  }

  async #open() {
    try {
      const [info, /** @type {Preview} */ preview] = await Promise.all([
        get(at('files', this.#file)), get(`${at('files', this.#file)}/table`, { rows: previewRows, ...this.#read })]);
      this.#name = info.filename;
      this.querySelector('h1')?.replaceChildren(this.#name);
      if (preview.format === 'jsonl' && preview.columns.includes('custom_id') && preview.columns.includes('body')) this.#requests(preview);
      else this.#form(preview);
    } catch (err) {
      this.#table.replaceChildren(trouble(err), this.#options(), h('p', {}, h('a', { href: to('batches') }, 'Choose another file')));
    }
  }

  /** Reads the file again with other options. @param {ReadOptions} change */
  #reopen(change) {
    this.#read = { ...this.#read, ...change };
    void this.#open();
  }

  /** The controls that override the guesses about the file. @param {string} [format] */
  #options(format) {
    /**
     * @param {string} label
     * @param {Record<string, unknown>} attributes
     * @param {(input: HTMLInputElement) => ReadOptions} read
     */
    const field = (label, attributes, read) => h('label', {}, h('span', {}, label),
      h('input', { ...attributes, onchange: (/** @type {Event} */ e) => this.#reopen(read(/** @type {HTMLInputElement} */ (e.target))) }));
    const { header_row: row, no_header: none, encoding } = this.#read;
    const hasHeader = !['jsonl', 'json', 'parquet'].includes(format ?? '');
    return h('div', { class: 'filters' },
      hasHeader && field('Header row', { type: 'number', min: 1, placeholder: 'guessed', value: row ?? '' },
        (input) => ({ header_row: Number(input.value) || undefined, no_header: undefined })),
      hasHeader && field('No header', { type: 'checkbox', checked: none === true },
        (input) => ({ no_header: input.checked || undefined, header_row: undefined })),
      format !== 'xlsx' && format !== 'parquet' && field('Character set', { placeholder: 'guessed', value: encoding ?? '' },
        (input) => ({ encoding: input.value.trim() || undefined })));
  }

  /** A file of OpenAI's Batch API. @param {Preview} preview */
  #requests(preview) {
    const endpoint = preview.rows[0]?.[preview.columns.indexOf('url')] || '/v1/chat/completions';
    this.#table.replaceChildren(h('p', {}, `This file has requests for ${endpoint}. Each line becomes a task.`), this.#buttons, this.#out);
    this.#buttons.append(h('button', { type: 'button', class: 'primary', onclick: () => this.#start({ endpoint, completion_window: '24h', mixed_models: true }) }, 'Start the batch'));
  }

  /** @param {Preview} preview */
  #form(preview) {
    const rows = dataTable({ label: 'First rows', key: (/** @type {{ n: number, cells: string[] }} */ r) => String(r.n), columns: preview.columns.map((name, i) => ({ title: name, cell: (r) => h('span', { title: r.cells[i] }, r.cells[i] ?? '') })) });
    rows.rows = preview.rows.slice(0, 5).map((cells, n) => ({ n, cells }));
    const sheets = preview.sheets ?? [];
    const sheet = sheets.length > 1 && h('label', {}, h('span', {}, 'Sheet'),
      h('select', { onchange: (/** @type {Event} */ e) => this.#reopen({ sheet: /** @type {HTMLSelectElement} */ (e.target).value }) },
      sheets.map((s) => h('option', { value: s, selected: s === preview.sheet }, s))));
    this.#columns = preview.columns;
    if (!this.#questions.children.length) this.#add(preview.columns[0] ?? '');
    this.#offerNames();
    this.#buttons.replaceChildren(h('button', { type: 'button', onclick: () => this.#add('') }, 'Add another column'), h('label', { class: 'inline' }, h('span', {}, 'Model '), this.#model),
      h('label', { class: 'inline' }, this.#fresh, h('span', {}, ' Ask again instead of reusing answers')),
      h('button', { type: 'button', onclick: () => this.#preview() }, `Preview ${sampleRows} answers`), h('button', { type: 'button', class: 'primary', onclick: () => this.#start(this.#spec()) }, 'Start for all rows'));
    const notes = preview.notes && h('div', { class: 'notice', role: 'status' }, preview.notes.map((note) => h('p', {}, `Note: ${note}`)));
    this.#table.replaceChildren(...[sheet, this.#options(preview.format), notes, section('First rows', null, rows),
      section('New columns', null, this.#names, this.#questions, this.#buttons), this.#out].filter((x) => x instanceof Node));
  }

  /** @param {string} column that the first question names */
  #add(column) {
    const question = h('textarea', { name: 'question', rows: 2, required: true, placeholder: column ? `Like: Country code of {${column}}` : 'Classify this message: {Text}' });
    question.addEventListener('focus', () => { this.#last = question; });
    const row = h('div', { class: 'question' }, h('label', {}, h('span', {}, 'Column'), h('input', { name: 'column', required: true, placeholder: 'country' })), h('label', {}, h('span', {}, 'Question about each row'), question),
      h('button', { type: 'button', class: 'quiet', 'aria-label': 'Remove this column', onclick: () => { if (this.#questions.children.length > 1) row.remove(); } }, 'Remove'));
    row.querySelector('input')?.addEventListener('input', () => this.#offerNames());
    row.querySelector('button')?.addEventListener('click', () => this.#offerNames());
    this.#questions.append(row);
    this.#last = question;
  }

  /** Offers the columns of the table, and those that the questions fill. */
  #offerNames() {
    const names = new Set([...this.#columns, ...this.#spec().table.questions.map((q) => q.column ?? '').filter(Boolean)]);
    this.#names.replaceChildren('Insert a column: ',
      ...[...names].map((name) => h('button', { type: 'button', onclick: () => this.#insert(name) }, name)));
  }

  /** @param {string} column */
  #insert(column) {
    const area = this.#last;
    if (!area) return;
    area.setRangeText(`{${column}}`, area.selectionStart, area.selectionEnd, 'end');
    area.focus();
  }

  /**
   * @returns {{ table: { questions: Question[], model?: string, reuse: boolean,
   *   fresh?: boolean } & ReadOptions }}
   */
  #spec() {
    const questions = [...this.#questions.children].map((row) => ({ column: /** @type {HTMLInputElement} */ (row.querySelector('input')).value.trim(), question: /** @type {HTMLTextAreaElement} */ (row.querySelector('textarea')).value }));
    const fresh = this.#fresh.checked || undefined;
    return { table: { questions, model: this.#model.value || undefined, reuse: true, fresh, ...this.#read } };
  }

  #complete() {
    const missing = [...this.#questions.querySelectorAll('input, textarea')].find((e) => !(/** @type {HTMLInputElement} */ (e).reportValidity()));
    return !missing;
  }

  async #preview() {
    if (!this.#complete()) return;
    const { table } = this.#spec();
    this.#out.replaceChildren(loading());
    try {
      let batch = await send('POST', 'batches', { input_file_id: this.#file, table: { ...table, rows: sampleRows }, metadata: { name: `Preview of ${this.#name}`.slice(0, 512), preview: 'yes' } });
      while (this.isConnected && !ended(batch)) {
        await new Promise((resolve) => { setTimeout(resolve, lookEvery); });
        batch = await get(at('batches', batch.id));
      }
      if (batch.errors?.data.length) throw new Error(batch.errors.data[0].message);
      const { lines: rows } = await lines(`${at('batches', batch.id)}/content`, { format: 'jsonl' }, sampleRows);
      const asked = table.questions.flatMap((q) => [...q.question.matchAll(/\{([^{}]+)\}/g)].map((m) => m[1] ?? ''));
      const columns = [...new Set([...asked, ...table.questions.map((q) => q.column ?? ''),
        ...['errors', 'warnings'].filter((name) => rows.some((r) => r[name]))])];
      const shown = dataTable({ label: 'Preview', key: (/** @type {{ n: number, row: Record<string, unknown> }} */ r) => String(r.n), columns: columns.map((name) => ({ title: name, cell: (r) => h('span', { title: text(r.row[name]) }, text(r.row[name])) })) });
      shown.rows = rows.map((row, n) => ({ n, row }));
      const u = batch.usage;
      this.#out.replaceChildren(section('Preview', h('span', { class: 'faint' }, `${count(u.input_tokens)} tokens in, ${count(u.output_tokens)} out for ${count(batch.request_counts.total)} questions`), shown));
    } catch (err) {
      this.#out.replaceChildren(trouble(err));
    }
  }

  /** @param {Record<string, unknown>} more what the batch has besides its file */
  async #start(more) {
    if (more.table && !this.#complete()) return;
    try {
      const batch = await send('POST', 'batches', { input_file_id: this.#file, metadata: { name: this.#name.slice(0, 512) }, ...more });
      go(to('batches', batch.id));
    } catch (err) {
      this.#out.replaceChildren(trouble(err));
    }
  }
}
customElements.define('ag-new-batch', NewBatch);

/** @param {unknown} v a cell */
const text = (v) => (v === null || v === undefined ? '' : typeof v === 'string' ? v : JSON.stringify(v));
