// Edits of the selected cells: typing, copy, paste, clear, undo and asking again.

import { Problem } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { may } from '../lib/session.js';
import { fromText, toText } from './clipboard.js';

/** @typedef {import('./columns.js').Column} Column */
/** @typedef {import('./model.js').Change} Change */
/** @typedef {import('./rows.js').Row} Row */
/** @typedef {import('./viewport.js').Range} Range */

const copyMax = 5000; // rows, which is the server's limit of a page
const changeMax = 1000; // cells, which is the server's limit of a request
const undoMax = 50;

export class Commands {
  #model;
  /** @type {Change[][]} */
  #undo = [];

  /** @param {import('./model.js').TableModel} model */
  constructor(model) {
    this.#model = model;
  }

  /**
   * Returns why a cell cannot be changed, or nothing if it can.
   * @param {Column} column
   * @param {Row} row
   */
  whyFixed(column, row) {
    if (!may('submit')) return t('Your key can only read.');
    if (!column.from) return t('The columns of your file stay as they are. Only new columns can be edited.');
    if (column.computed) return t('This column is computed.');
    if (this.#model.cell(column, row).state === 'unasked') return t('Run this column first.');
    return this.#model.runOf(column)?.job ? undefined : t('This table was started without reuse of answers, so it keeps no corrections.');
  }

  /** @param {{ column: Column, row: Row, value?: string, example?: boolean }[]} cells */
  async change(cells) {
    const open = cells.filter((c) => !this.whyFixed(c.column, c.row));
    if (cells[0] && !open.length) throw new Problem(this.whyFixed(cells[0].column, cells[0].row) ?? '');
    const before = open.map(({ column, row }) => {
      const old = this.#model.cell(column, row);
      return { column, row: row.row, value: old.values || old.state === 'corrected' ? old.text : undefined };
    });
    this.#undo = [...this.#undo, before].slice(-undoMax);
    try {
      await this.#model.change(open.map((c) => ({ ...c, row: c.row.row })));
    } catch (err) {
      this.#undo = this.#undo.filter((step) => step !== before);
      throw err;
    }
  }

  /** Writes the values that the last change has replaced. */
  async undo() {
    const step = this.#undo.pop();
    if (step) await this.#model.change(step);
  }

  /**
   * @param {Range} range
   * @param {(row: number, column: number) => string | undefined} valueAt by the position within
   *   the range; undefined asks the model again
   */
  async fill(range, valueAt) {
    const columns = this.#model.columns.slice(range.left, range.right + 1);
    const bottom = Math.min(range.bottom, this.#model.rows.count - 1);
    if (range.top < 0) return;
    if ((bottom - range.top + 1) * Math.max(1, columns.filter((c) => c.from).length) > changeMax) {
      throw new Problem(t('Change at most {n} cells at a time.', { n: changeMax }));
    }
    const rows = await this.#model.rows.range(range.top, bottom + 1);
    await this.change(rows.flatMap((row, r) => columns.map((column, c) => ({ column, row, value: valueAt(r, c) }))));
  }

  /**
   * One value fills the selection. A block begins at its corner.
   * @param {Range} range
   * @param {string} text
   */
  async paste(range, text) {
    if (!text) return;
    const block = fromText(text);
    const width = block[0]?.length ?? 1;
    if (block.length === 1 && width === 1) await this.fill(range, () => block[0]?.[0] ?? '');
    else await this.fill({ ...range, bottom: range.top + block.length - 1, right: range.left + width - 1 }, (r, c) => block[r]?.[c] ?? '');
  }

  /** @param {Range} range @param {DataTransfer | null} clipboard is valid until the first await */
  async copy(range, clipboard) {
    const model = this.#model;
    const columns = model.columns.slice(range.left, range.right + 1);
    const textOf = (/** @type {Row[]} */ rows) => toText(rows.map((row) => columns.map((c) => model.cell(c, row).text)));
    if (range.bottom - range.top >= copyMax) throw new Problem(t('Copy at most {n} rows, or download the table.', { n: copyMax }));
    const loaded = model.rows.loaded(range.top, range.bottom + 1);
    if (range.top < 0) clipboard?.setData('text/plain', toText([columns.map((c) => c.name)]));
    else if (loaded) clipboard?.setData('text/plain', textOf(loaded));
    else await writeClipboard(textOf(await model.rows.range(range.top, range.bottom + 1)));
  }
}

/** Only HTTPS and localhost have navigator.clipboard. @param {string} text */
async function writeClipboard(text) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    const [focused, area] = [document.activeElement, h('textarea', { value: text, class: 'off-screen' })];
    document.body.append(area);
    area.select();
    const copied = document.execCommand('copy');
    area.remove();
    if (focused instanceof HTMLElement) focused.focus();
    if (!copied) throw new Problem(t('The browser did not allow copying. Select fewer rows.'));
  }
}
