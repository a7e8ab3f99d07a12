// A finished report. Each number opens the query that computed it.

import { at, request } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { to } from '../lib/route.js';
import { serverText } from '../lib/server-text.js';
import { view } from './dialog.js';
import { copyButton } from './notice.js';
import { reportChart } from './report-chart.js';

// The types are those of the Go package actors/report.
/** @typedef {{ fact: string, row?: number, column?: number }} Position */
/** @typedef {{ text: string, value?: Position }} Span */
/**
 * @typedef {{ id: string, title: string, query: string, columns: string[],
 *   rows: (string | number | null)[][] | null }} Fact
 * @typedef {{ heading: string, paragraphs?: Span[][], chart?: import('./report-chart.js').Chart,
 *   table?: { fact: string, header: string[], numeric: boolean[], rows: string[][] | null },
 *   quotes?: { label: string, text: string }[] }} Section
 * @typedef {{ title: string, request: string, language: string, sources: { name: string }[],
 *   figures?: { label: string, number: Span }[], summary: Span[][] | null, model?: string,
 *   sections: Section[] | null, assumptions?: Span[][], notes?: Span[][], facts: Fact[] | null,
 *   parts?: { value: string, task_id: string, error?: string }[] }} Report
 */

/**
 * Reads a report. Large integers keep their digits, and texts lose their bidirectional overrides.
 * @param {string} id of its task
 * @returns {Promise<Report>}
 */
export async function readReport(id) {
  const answer = await request('GET', `${at('tasks', id)}/report`, { query: { format: 'json' } });
  /** @param {string} key @param {unknown} value @param {{ source?: string }} [context] */
  const revive = (key, value, context) => {
    if (typeof value === 'string') return value.replace(/[\u202a-\u202e\u2066-\u2069]/g, '');
    return key !== 'value' && Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source ?? value : value;
  };
  return JSON.parse(await answer.text(), revive);
}

/**
 * @param {{ label: string, header: string[], numeric: boolean[], rows: unknown[][],
 *   marked?: Position }} o
 */
function table({ label, header, numeric, rows, marked }) {
  const align = (/** @type {number} */ column) => numeric[column] && 'number';
  const cell = (/** @type {string} */ text, /** @type {number} */ row, /** @type {number} */ column) =>
    h('td', { class: align(column) }, row === marked?.row && column === marked.column ? h('mark', {}, text) : text);
  return h('div', { class: 'scrolls', tabindex: 0, role: 'group', 'aria-label': label, translate: 'no' }, h('table', {},
    h('thead', {}, h('tr', {}, header.map((text, i) => h(text ? 'th' : 'td', { class: align(i) }, text)))),
    h('tbody', {}, rows.map((row, r) => h('tr', {}, row.map((value, c) => cell(String(value ?? ''), r, c)))))));
}

/** @param {Report} report @param {Position} position */
function showQuery(report, position) {
  const fact = report.facts?.find((f) => f.id === position.fact);
  if (!fact) return;
  const rows = fact.rows ?? [];
  const numeric = fact.columns.map((_, i) => rows.some((row) => typeof row[i] === 'number'));
  const dialog = view(verbatim(fact.title),
    h('div', { class: 'section-head' }, h('h3', {}, t('Query')), copyButton(fact.query, t('Copy the query'))),
    h('pre', { tabindex: 0 }, fact.query), h('div', { class: 'section-head' }, h('h3', {}, t('Result of the query'))),
    rows.length ? table({ label: fact.title, header: fact.columns, numeric, rows, marked: position })
      : h('p', {}, t('The query returned no rows.')));
  dialog.querySelector('mark')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
}

/** @param {Report} report */
export function reportView(report) {
  const own = { translate: 'no', lang: report.language }; // A report has its own language.
  /** @param {Span} s */
  const span = ({ text, value }) => (value
    ? h('button', { type: 'button', class: 'fact', 'aria-haspopup': 'dialog', onclick: () => showQuery(report, value) }, text) : text);
  const paragraphs = (/** @type {Span[][] | null | undefined} */ all) => (all ?? []).map((p) => h('p', own, p.map(span)));
  /** @param {string} title @param {Span[][]} [items] */
  const list = (title, items) => !!items?.length
    && h('section', {}, h('h2', {}, title), h('ul', own, items.map((p) => h('li', {}, p.map(span)))));
  /** @param {string} fact @param {boolean} [partial] */
  const source = (fact, partial) => h('p', { class: 'source faint' }, partial && t('* incomplete period'),
    h('button', { type: 'button', class: 'quiet', onclick: () => showQuery(report, { fact }) }, t('Show the query')));
  /** @param {Section} s */
  const section = (s) => h('section', {}, s.heading && h('h2', own, s.heading), paragraphs(s.paragraphs),
    !!s.chart?.points?.length && [h('figure', own, s.chart.title !== s.heading && h('figcaption', {}, s.chart.title), reportChart(s.chart)),
      source(s.chart.fact, s.chart.points.some((p) => p.partial))],
    s.table && [table({ ...s.table, label: s.heading, rows: s.table.rows ?? [] }), s.table.fact !== s.chart?.fact && source(s.table.fact)],
    (s.quotes ?? []).map((q) => h('blockquote', own, h('p', {}, q.text), h('small', {}, q.label))));
  return h('article', { class: 'report' },
    h('p', { class: 'faint' }, verbatim([report.request, ...report.sources.map((s) => s.name)].filter(Boolean).join(' · '))),
    report.figures && h('dl', { class: 'figures', ...own },
      report.figures.map((f) => h('div', {}, h('dt', {}, f.label), h('dd', {}, span(f.number))))),
    h('p', { class: 'faint' }, t('Click an underlined number to see the query behind it.')),
    !!report.summary?.length && h('section', {}, h('h2', {}, t('report::Summary')), paragraphs(report.summary)),
    (report.sections ?? []).map(section),
    report.parts && h('section', {}, h('h2', {}, t('Separate reports')), h('ul', {}, report.parts.map((p) => {
      const name = p.value ? verbatim(p.value) : t('(empty value)');
      return h('li', {}, p.error ? [name, `: ${serverText(p.error)}`] : h('a', { href: to('reports', p.task_id) }, name));
    }))),
    list(t('Assumptions'), report.assumptions), list(t('Notes on the data and the text'), report.notes),
    h('p', { class: 'faint' }, report.model ? t('The model {model} worded the summary.', { model: report.model })
      : t('The report contains no text from a language model.')));
}
