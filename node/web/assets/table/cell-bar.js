// The bar below the grid: the whole text of the active cell, its state, and what to do with it.

import { fill, h, verbatim } from '../lib/dom.js';
import { rich, t } from '../lib/i18n.js';
import { to } from '../lib/route.js';
import { serverText } from '../lib/server-text.js';
import { stateOf } from './cells.js';

/** @typedef {import('./columns.js').Cell} Cell */
/** @typedef {Record<'edit' | 'confirm' | 'example' | 'again', () => void>} Actions */

const restMilliseconds = 250; // The prompt is loaded when the selection has rested this long.

export class CellBar extends HTMLElement {
  #model;
  #actions;
  #about = h('div', { class: 'about' });
  #buttons = h('div', { class: 'cell-actions' });
  #text = h('div', { class: 'whole', tabindex: 0, role: 'group', 'aria-label': t('Selected cell') });
  #key = '';
  /** @type {Cell | undefined} the active cell with its prompt */
  #details;

  /** @param {import('./model.js').TableModel} model @param {Actions} actions */
  constructor(model, actions) {
    super();
    this.#model = model;
    this.#actions = actions;
  }

  connectedCallback() {
    if (!this.firstChild) this.append(this.#about, this.#buttons, this.#text);
  }

  /**
   * @param {import('./columns.js').Column | undefined} column
   * @param {import('./rows.js').Row | undefined} row
   * @param {boolean} editable
   */
  show(column, row, editable) {
    if (!column || !row) {
      this.#key = '';
      for (const part of [this.#about, this.#buttons, this.#text]) fill(part);
      return;
    }
    const cell = this.#model.cell(column, row);
    const { name, label, mark } = stateOf(cell);
    const key = JSON.stringify([row.row, column.name, cell.state, this.#model.runOf(column)?.id]);
    if (key !== this.#key) {
      [this.#key, this.#details] = [key, undefined];
      setTimeout(async () => {
        if (key !== this.#key || !label || name === 'unasked') return;
        const details = await this.#model.details(column, row.row).catch(() => undefined); // The question is shown instead.
        if (key !== this.#key) return;
        this.#details = details;
        this.show(column, row, editable);
      }, restMilliseconds);
    }
    const button = (/** @type {string} */ text, /** @type {() => void} */ onclick, title = '') => (
      h('button', { type: 'button', class: 'quiet', onclick, title: title || undefined }, text));
    const answered = Boolean(cell.values) || name === 'corrected';
    const asked = Boolean(column.filler?.question);
    const question = asked && (this.#details?.prompt ?? column.filler?.question?.question);
    const task = this.#details?.task;
    fill(this.#about, h('b', {}, rich('Row {n}, {column}', { n: row.row, column: verbatim(column.name) })),
      label && h('span', { class: `is-${name}` }, mark && h('span', { class: 'mark', 'aria-hidden': 'true' }, mark), label));
    fill(this.#buttons, editable && [button(t('Edit'), this.#actions.edit),
      answered && name !== 'corrected' && button(t('Confirm'), this.#actions.confirm, t('Keeps this answer, and counts it as right')),
      asked && name === 'corrected' && button(t('Use as example'), this.#actions.example),
      asked && name !== 'pending' && button(t('Ask again'), this.#actions.again)],
    task && h('a', { href: to('tasks', task) }, t('Details')));
    fill(this.#text, h('div', { translate: 'no' }, cell.text),
      [cell.error, cell.warning].map((text) => text && h('div', { class: `is-${name}`, translate: 'no' }, serverText(text))),
      cell.sources && h('div', { class: 'faint' }, rich('Sources: {text}', { text: verbatim(cell.sources) })),
      question && h('div', { class: 'faint' }, rich('Question: {text}', { text: verbatim(question) })));
  }
}
customElements.define('ag-cell-bar', CellBar);
