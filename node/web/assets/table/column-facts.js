// What the panel of a column says about its values and their quality.

import { h } from '../lib/dom.js';
import { count, percent } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { serverText } from '../lib/server-text.js';
import { accuracyText, distinctText, valueText } from './cells.js';

/** @param {import('./model.js').Cascade} c */
function predictionReport(c) {
  const checked = (c.values ?? []).filter((v) => v.audited > 0);
  return h('section', {}, h('h3', {}, t('Predicted cells')),
    h('p', {}, t('The model was asked about {asked} of {cells} cells; {predicted} were predicted.',
      { asked: c.cells - c.predicted_cells, cells: c.cells, predicted: c.predicted_cells })),
    c.predicted_cells > 0 && h('p', {}, t('With 95 % confidence, at least {share} of the cells agree with the model.',
      { share: percent(Math.floor((c.bound || c.accuracy) * 100), 100) })),
    c.reason && h('p', { class: 'faint' }, serverText(c.reason)),
    checked.length > 0 && h('details', {}, h('summary', {}, t('Agreement for each value')), h('dl', { class: 'facts' },
      checked.flatMap((v) => [h('dt', {}, valueText(v.value)), h('dd', {}, `${count(v.agreed)} / ${count(v.audited)}`)]))));
}

/**
 * @param {import('./model.js').TableModel} model
 * @param {import('./columns.js').Column} column
 * @param {(value: string) => void} filter shows only the rows with a value
 */
export function columnFacts(model, column, filter) {
  const summary = model.summary.get(column.name);
  if (!summary) return [h('p', { class: 'faint' }, t('Counting the values…'))];
  const values = [...(summary.values ?? []).filter((v) => v.value !== ''), ...(summary.empty ? [{ value: '', rows: summary.empty }] : [])];
  const cascade = model.job?.job?.cascades?.find((c) => c.column === column.name);
  const total = model.rows.head?.total ?? 0;
  return [
    column.from && !column.computed && h('section', {}, h('h3', {}, t('Accuracy')), summary.corrected ? h('p', {}, accuracyText(summary))
      : h('p', { class: 'faint' }, t('Correct or confirm some cells to see how often the model is right.'))),
    cascade && predictionReport(cascade),
    h('section', {}, h('h3', {}, distinctText(summary)), h('div', { class: 'values' }, values.map((v) => h('button', {
      type: 'button', title: t('Show only these rows'), onclick: () => filter(v.value),
    }, valueText(v.value.slice(0, 200)), h('progress', { value: v.rows / total, 'aria-hidden': 'true' }), h('span', {}, count(v.rows)))))),
  ];
}
