// The panel beside the grid, which shows one column: its question, or its values.

import { fill, h, verbatim } from '../lib/dom.js';
import { rich, t } from '../lib/i18n.js';
import { may } from '../lib/session.js';
import { ask } from '../parts/dialog.js';
import { columnFacts } from './column-facts.js';
import { columnForm, questionIn } from './column-form.js';
import { isComposing } from './grid.js';
import { without } from './recipe.js';

/** @typedef {import('../lib/dom.js').Child} Child */
/** @typedef {import('./columns.js').Column} Column */
/**
 * @typedef {object} Host
 * @property {(change: import('./model.js').View) => void} view
 * @property {(action: () => unknown) => () => void} act
 * @property {(name?: string) => void} closed gets the column to show
 * @property {() => Promise<void>} try
 */

export class ColumnPanel extends HTMLElement {
  #model;
  #host;
  #name = ''; // of the column whose values are shown
  #facts = h('div');

  /** @param {import('./model.js').TableModel} model @param {Host} host */
  constructor(model, host) {
    super();
    this.#model = model;
    this.#host = host;
    this.addEventListener('keydown', (event) => {
      if (event.key !== 'Escape' || isComposing(event)) return;
      event.preventDefault();
      this.close();
    });
  }

  /** @param {string} [name] of a column to show in the grid */
  close(name) {
    this.#name = '';
    this.#model.remember({ form: undefined });
    this.hidden = true;
    this.replaceChildren();
    this.#host.closed(name);
  }

  /** @param {Child} title @param {...Child} content */
  #show(title, ...content) {
    this.hidden = false;
    const close = h('button', { type: 'button', class: 'quiet', 'aria-label': t('Close'), onclick: () => this.close() }, '✕');
    this.replaceChildren(h('div', { class: 'panel-head' }, h('h2', {}, title), close), h('div', {}, content));
  }

  /**
   * @param {number} [index] of a question; without it, a column is added
   * @param {unknown} [problem] of that question
   */
  edit(index = this.#model.recipe.questions?.length ?? 0, problem) {
    const model = this.#model;
    this.#name = '';
    const title = model.recipe.questions?.[index] ? t('Edit the question') : t('Add column');
    this.#show(title, columnForm(model, index, async (tries, other) => {
      if (other) return this.edit(questionIn(other), other);
      if (tries) await this.#host.try();
      return this.close(model.columns.find((c) => c.filler?.index === index)?.name);
    }, problem));
    this.querySelector('input')?.focus();
  }

  /** @param {Column} column */
  open(column) {
    const [model, { filler, name }] = [this.#model, column];
    const inRows = !column.from || column.from === 'job';
    /** @param {string} text @param {() => unknown} action */
    const button = (text, action) => h('button', { type: 'button', onclick: this.#host.act(action) }, text);
    const change = (/** @type {import('./recipe.js').Recipe} */ recipe, shown = '') => {
      model.setRecipe(recipe);
      this.close(shown);
    };
    const again = () => ask({ title: t('Ask the whole column again?'), action: t('Ask again'),
      text: rich('The model answers {name} again for all rows. Your corrections stay.', { name: verbatim(name) }),
      act: () => model.change([{ row: 0, column }]) });
    const merges = model.recipe.merge_similar ?? [];
    this.#name = inRows ? name : '';
    this.#show(verbatim(name), filler?.question && h('p', { class: 'asked', translate: 'no' }, filler.question.question),
      h('div', { class: 'panel-actions' },
        may('submit') && filler?.question && button(t('Edit the question'), () => this.edit(filler.index)),
        may('submit') && filler?.question && inRows && model.job?.job && button(t('Ask again'), again),
        may('submit') && filler && button(t('Remove'), () => change(without(model.recipe, filler)))),
      inRows && h('div', { class: 'panel-actions' }, button(t('Sort ↑'), () => this.#host.view({ sort: name, desc: undefined })),
        button(t('Sort ↓'), () => this.#host.view({ sort: name, desc: 'true' })),
        may('submit') && !column.from && !merges.includes(name) && button(t('Merge similar values'),
          () => change({ ...model.recipe, merge_similar: [...merges, name] }, `${name}_merged`))),
      inRows && this.#facts);
    this.#facts.replaceChildren();
    this.update();
    /** @type {HTMLElement | null} */ (this.querySelector('.panel-actions button'))?.focus();
  }

  update() {
    const column = this.#model.columns.find((c) => c.name === this.#name);
    if (!this.#name || !column) return;
    fill(this.#facts, columnFacts(this.#model, column, (value) => this.#host.view({ column: column.name, value, search: undefined })));
  }
}
customElements.define('ag-column-panel', ColumnPanel);
