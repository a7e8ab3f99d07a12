// A choice of the models that engines serve.

import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';

/** @param {string} [chosen] "": the default model */
export function modelSelect(chosen = '') {
  const select = h('select', { name: 'model' }, h('option', { value: '' }, t('Default model')));
  const option = (/** @type {{ id: string }} */ m) => h('option', { value: m.id, selected: m.id === chosen, translate: 'no' }, m.id);
  get('models').then(({ data }) => select.append(...data.map(option)), () => {}); // the default model is there in any case
  return select;
}
