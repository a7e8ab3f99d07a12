// Tasks, tokens and cost of a range of days, and the budgets that limit them.

import { AdminPage } from '../lib/admin.js';
import { get } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { commas, compact, cost, count, tokens } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { facts, heading, pauseButton, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { editCaps } from '../parts/budget-form.js';
import { BudgetList } from '../parts/budget-list.js';
import { dataTable } from '../parts/data-table.js';
import { field } from '../parts/dialog.js';
import { downloadLink } from '../parts/download.js';
import { clearErrors, showError } from '../parts/form-error.js';
import { lineChart } from '../parts/line-chart.js';
import { empty, loading } from '../parts/notice.js';

/** @typedef {'model' | 'tenant' | 'day' | 'month'} Group */
/**
 * @typedef {Partial<Record<Group, string>> & { tasks: number, failed: number,
 *   prompt_tokens: number, completion_tokens: number, cost: number, currency: string }} Row
 */
/** @typedef {{ from: string, to: string, rows: Row[], totals: Row[] }} Report */

/** @type {Record<Group, string>} */
const groups = { model: t('Model'), tenant: t('Tenant'), day: t('usage::Day'), month: t('usage::Month') };
const day = 86_400_000; // milliseconds
const chartDaysMax = 1000;

class Usage extends AdminPage {
  #budgets = new BudgetList();
  #form = h('form', { class: 'filters' });
  #report = h('div', {}, loading());
  #shown = '';
  #reloadReport = () => {};

  build() {
    const setBudget = async () => {
      if (await editCaps()) this.reload();
    };
    const add = may('admin', true) && h('button', { type: 'button', class: 'quiet', onclick: setBudget }, t('Set a budget…'));
    this.#budgets.append(loading());
    this.#budgets.addEventListener('saved', () => this.reload());
    this.#form.addEventListener('submit', (event) => {
      event.preventDefault();
      go(to('usage', '', Object.fromEntries([...new FormData(this.#form)].map(([name, value]) => [name, String(value).trim()]))));
    });
    this.append(heading(t('Usage and budgets'), pauseButton()), section(t('Budgets'), add, this.#budgets),
      section(t('Usage'), h('span', { class: 'faint' }, t('Days are in UTC. Deleted tasks are included.')), this.#form, this.#report));
    this.#drawForm();
    this.watch(5, this.#budgets, (signal) => this.#budgets.load(signal));
    this.#reloadReport = poll(this, 15, (signal) => this.#load(signal), (problem) => {
      if (!problem) return;
      this.#shown = '';
      showError(this.#form, this.#report, problem);
    });
  }

  changed() {
    this.#drawForm();
    this.#reloadReport();
  }

  /** @returns {{ from: string, to: string, tenant: string, group_by: Group }} */
  get #query() {
    const q = this.route.query;
    const last = q.get('to') || new Date().toISOString().slice(0, 10);
    const by = /** @type {Group} */ (Object.keys(groups).find((group) => group === q.get('by')) ?? 'model');
    return { from: q.get('from') || `${last.slice(0, 7)}-01`, to: last, tenant: q.get('tenant') ?? '', group_by: by };
  }

  #drawForm() {
    const q = this.#query;
    this.#form.replaceChildren(
      field({ name: 'from', label: t('First day'), type: 'date', value: q.from }),
      field({ name: 'to', label: t('Last day'), type: 'date', value: q.to }),
      may('admin', true) ? field({ name: 'tenant', label: t('Tenant'), value: q.tenant, placeholder: t('All') }) : '',
      field({ name: 'by', label: t('Group by'), value: q.group_by, options: Object.entries(groups) }),
      h('button', {}, t('usage::Show')), downloadLink(t('Download CSV'), ['usage'], { ...q, format: 'csv' }));
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const query = this.#query;
    /** @type {[Report, Report]} */
    const [report, daily] = await Promise.all([get('usage', query, signal), get('usage', { ...query, group_by: 'day' }, signal)]);
    const key = JSON.stringify(report);
    if (key === this.#shown) return;
    this.#shown = key;
    clearErrors(this.#form);
    if (report.rows.length) this.#report.replaceChildren(totalsOf(report.totals), chartsOf(daily), tableOf(report.rows, query.group_by));
    else fill(this.#report, empty(t('Nothing was used on these days.')));
  }
}

/** @param {Row[]} rows @param {Exclude<keyof Row, Group | 'currency'>} name */
const sum = (rows, name) => rows.reduce((n, row) => n + row[name], 0);

/** @param {Row} row */
const isPriced = (row) => row.cost > 0 || row.currency !== '';

/** @param {Row[]} totals one for each currency */
function totalsOf(totals) {
  const costs = totals.filter(isPriced).map((row) => cost(row.cost, row.currency));
  return h('dl', { class: 'facts' }, facts([
    [t('Tasks'), count(sum(totals, 'tasks'))],
    [t('Tokens'), tokens(sum(totals, 'prompt_tokens'), sum(totals, 'completion_tokens'))],
    [t('Cost'), costs.length ? commas(costs) : t('The engines have no prices.')],
  ]));
}

/** Returns a chart of the tokens, and one of the cost in each currency. @param {Report} daily */
function chartsOf(daily) {
  const start = Date.parse(daily.from);
  const length = (Date.parse(daily.to) - start) / day + 1;
  if (length < 2 || length > chartDaysMax) return '';
  /** @type {(rows: Row[], name: Parameters<typeof sum>[1]) => number[]} */
  const series = (rows, name) => {
    const byDay = Map.groupBy(rows, (row) => (Date.parse(row.day ?? '') - start) / day);
    return Array.from({ length }, (_, i) => sum(byDay.get(i) ?? [], name));
  };
  const used = lineChart(t('Tokens per day'), compact);
  used.show([{ name: t('tokens::input'), color: 'c-blue', values: series(daily.rows, 'prompt_tokens') },
    { name: t('tokens::output'), color: 'c-green', values: series(daily.rows, 'completion_tokens') }], start, day / 1000);
  return h('div', { class: 'charts' }, used, daily.totals.filter((total) => total.cost > 0).map(({ currency }) => {
    const spent = lineChart(t('Cost per day'), (n) => cost(n, currency));
    const values = series(daily.rows.filter((row) => row.currency === currency), 'cost');
    spent.show([{ name: t('all engines'), color: 'c-gold', values }], start, day / 1000);
    return spent;
  }));
}

/**
 * Adds the tasks without a price to the first row with one, so that a group appears only once.
 * @param {Row[]} rows of one group, one for each currency
 */
function joinUnpriced(rows) {
  const [first, ...others] = rows.filter(isPriced);
  if (!first) return rows;
  const joined = rows.filter((row) => !others.includes(row));
  return [{ ...first, tasks: sum(joined, 'tasks'), failed: sum(joined, 'failed'),
    prompt_tokens: sum(joined, 'prompt_tokens'), completion_tokens: sum(joined, 'completion_tokens') }, ...others];
}

/** @param {Row[]} rows @param {Group} group */
function tableOf(rows, group) {
  const table = dataTable({ label: t('Usage'), key: (/** @type {Row} */ row) => `${row[group]} ${row.currency}`, columns: [
    { title: groups[group], cell: (row) => row[group] || '–', verbatim: true },
    { title: t('Tasks'), cell: (row) => count(row.tasks), class: 'number' },
    { title: t('usage::Failed'), cell: (row) => count(row.failed), class: 'number wide-only' },
    { title: t('Input tokens'), cell: (row) => count(row.prompt_tokens), class: 'number' },
    { title: t('Output tokens'), cell: (row) => count(row.completion_tokens), class: 'number' },
    { title: t('Cost'), cell: (row) => (isPriced(row) ? cost(row.cost, row.currency) : '–'), class: 'number' },
  ] });
  table.rows = [...Map.groupBy(rows, (row) => row[group]).values()].flatMap(joinUnpriced);
  return table;
}

customElements.define('ag-page-usage', Usage);
