// How cells and the headers of columns look.

import { h, svg, verbatim } from '../lib/dom.js';
import { percent } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { serverText } from '../lib/server-text.js';

/** @typedef {import('./columns.js').Cell} Cell */
/** @typedef {import('./columns.js').Column} Column */
/** @typedef {import('./rows.js').Summary} Summary */

/** @type {Record<string, { label: string, mark?: string }>} */
const states = {
  unasked: { label: t('Not asked yet') },
  pending: { label: t('Waiting for the model') },
  answered: { label: t('Answered by the model') },
  skipped: { label: t('Skipped: the inputs are empty, or the condition is false') },
  reused: { label: t('Reused from an earlier answer'), mark: '↺' },
  predicted: { label: t('Predicted without asking the model'), mark: '≈' },
  compared: { label: t('Found by comparing values') },
  corrected: { label: t('Corrected by a person'), mark: '✎' },
  doubtful: { label: t('Doubtful: check this answer'), mark: '?' },
  failed: { label: t('No answer'), mark: '✕' },
};

/** @param {Cell} cell */
export function stateOf(cell) {
  const compared = cell.state === 'predicted' && cell.by !== 'classifier' && cell.by !== 'first_model';
  const name = cell.state === 'warning' || cell.doubtful ? 'doubtful' : compared ? 'compared' : cell.state;
  return { name, ...states[name] };
}

/** @param {Cell} cell @returns {import('./grid.js').GridCell} */
export function gridCell(cell) {
  const { name, mark, label } = stateOf(cell);
  const note = cell.error ? serverText(cell.error) : { pending: '…', skipped: '–' }[name];
  return { text: cell.text, note, mark, label, class: `is-${name}` };
}

/** @type {Record<string, [string, string]>} the symbol and the name of each type */
export const types = {
  text: ['Aa', t('type::Text')],
  choice: ['☰', t('type::Choice')],
  number: ['#', t('type::Number')],
  date: ['▦', t('type::Date')],
  boolean: ['✓', t('type::Yes/no')],
};

/** @param {Column} column @param {Summary} [summary] */
export const typeOf = (column, summary) => (column.type === 'text' || column.type === 'other' ? summary?.type ?? 'text' : column.type);

/** @param {string} value */
export const valueText = (value) => (value === '' ? h('i', {}, t('(empty)')) : verbatim(value));

/** @param {Summary} summary */
export const accuracyText = ({ corrected = 0, agreed = 0 }) => t('The model was right in {agreed} of {n} checked {n|cell|cells}.',
  { agreed, n: corrected });

/** @param {Summary} s */
export const distinctText = (s) => (s.distinct_more ? t('Over {n} values', { n: s.distinct })
  : t('{n} {n|value|values}', { n: s.distinct }));

const segments = 5;

/**
 * @param {Column} column
 * @param {Summary | undefined} summary
 * @param {number} rows of the table
 * @param {string} [sort] ascending or descending
 * @returns {import('../lib/dom.js').Child[]}
 */
export function header(column, summary, rows, sort) {
  const [symbol, typeName] = types[typeOf(column, summary)] ?? ['Aa', ''];
  const { question, merges } = column.filler ?? {};
  const top = (summary?.values ?? []).filter((v) => v.value !== '').slice(0, segments);
  const repeats = summary?.type === 'text' && (top[0]?.rows ?? 0) > 1;
  let x = 0;
  const bars = (repeats ? top.map((v) => v.rows) : []).map((n, i) => {
    x += n;
    return svg('rect', { x: x - n, width: n, height: 1, class: `share-${i}` });
  });
  const caption = summary && summary.distinct > 0 && (summary.min ? verbatim(`${summary.min} – ${summary.max}`)
    : repeats ? verbatim(top.slice(0, 3).map((v) => `${v.value.slice(0, 20)} ${percent(v.rows, rows)}`).join(' · '))
      : distinctText(summary));
  const about = column.computed ? t('Confidence of the model') : merges ? t('Similar values of {name}', { name: merges }) : undefined;
  return [
    h('div', { class: 'name' }, h('span', { class: 'type', role: 'img', 'aria-label': typeName, title: typeName }, symbol),
      h('b', { translate: 'no', title: column.name }, column.name),
      sort && h('span', { 'aria-hidden': 'true' }, sort === 'ascending' ? '↑' : '↓'),
      summary?.corrected ? h('small', { title: accuracyText(summary) },
        t('{agreed}/{n} right', { agreed: summary.agreed ?? 0, n: summary.corrected })) : null),
    h('div', { class: 'asks', translate: !about && 'no', title: question?.question }, about ?? question?.question),
    svg('svg', { viewBox: `0 0 ${rows || 1} 1`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      summary && svg('rect', { width: Math.max(0, rows - summary.empty), height: 1 }), bars),
    h('div', { class: 'caption' }, caption),
  ];
}

/**
 * Returns a width in pixels that suits the name and the first cells.
 * @param {Column} column
 * @param {string[]} texts
 */
export function widthOf(column, texts) {
  if (column.from && !column.computed) return column.type === 'text' && !column.filler?.merges ? 300 : 220;
  const units = (/** @type {string} */ text) => text.slice(0, 60).replace(/[\u2e80-\uffef]/g, 'xx').length;
  return Math.round(Math.min(340, Math.max(110, 56 + 8 * units(column.name), ...texts.map((text) => 24 + 7.2 * units(text)))));
}
