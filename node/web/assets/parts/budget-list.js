// ag-budgets shows how much is used of the caps of tenants and of the budgets of open jobs.

import { button } from '../lib/admin.js';
import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { cost, count, percent, state, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { capNames, editBudget, editCaps } from './budget-form.js';
import { dataTable } from './data-table.js';

/** @typedef {import('../lib/quota.js').Quota} Quota */
/**
 * @typedef {{ id: string, status: string, name?: string, filename?: string, budget?: string,
 *   waiting?: string, usage: { total_tokens: number, cost?: number, currency?: string } }} Batch
 */
/**
 * @typedef {{ key: string, name: string, link: string, kind: string, used: number, limit: number,
 *   currency?: string, until?: string, waiting?: string, quota?: Quota, batch?: Batch }} Budget
 *   Amounts are money if there is a currency, and else tokens.
 */

const jobsMax = 100; // the newest jobs, among which budgets are looked for

export class BudgetList extends HTMLElement {
  #none = h('p', { class: 'faint' }, t('No budget is set, so usage has no limit.'));
  #table = dataTable({
    label: t('Budgets'), key: (/** @type {Budget} */ b) => b.key, columns: [
      { title: t('Tenant or job'), cell: (b) => h('a', { href: b.link }, b.name), verbatim: true },
      { title: t('Budget'), cell: (b) => b.kind },
      { title: t('State'), cell: stateOf },
      { title: t('Used'), cell: (b) => amount(b.used, b.currency), class: 'number' },
      { title: t('Limit'), cell: (b) => amount(b.limit, b.currency), class: 'number' },
      { title: t('budget::Share'), class: 'wide-only',
        cell: (b) => [h('progress', { value: b.used, max: b.limit, 'aria-label': b.kind }), ` ${percent(b.used, b.limit)}`] },
      { title: t('Resets'), cell: (b) => when(b.until) },
      { title: t('Actions'),
        cell: (b) => (b.batch ? may('submit') : may('admin', true)) && button(t('Edit…'), () => this.#edit(b.key), b.name) },
    ],
  });
  /** @type {Budget[]} */
  #budgets = [];

  /** @param {AbortSignal} signal */
  async load(signal) {
    const [{ quotas }, { data }] = await Promise.all([get('quotas', {}, signal), get('batches', { limit: jobsMax, latest: true }, signal)]);
    this.#budgets = [...quotas.flatMap(capsOf), ...data.flatMap(budgetOf)];
    this.#table.rows = this.#budgets;
    const content = this.#budgets.length ? this.#table : this.#none;
    if (!content.isConnected) this.replaceChildren(content);
  }

  /** @param {string} key */
  async #edit(key) {
    const budget = this.#budgets.find((b) => b.key === key);
    if (budget && await (budget.batch ? editBudget(budget.batch) : editCaps(budget.quota))) this.dispatchEvent(new Event('saved'));
  }
}
customElements.define('ag-budgets', BudgetList);

/** @param {Quota} quota @returns {Budget[]} */
const capsOf = (quota) => (quota.used.caps ?? []).map((cap) => {
  const unit = cap.currency ? 1e9 : 1;
  const reached = quota.used.caps?.some((c) => c.used >= c.limit);
  return { key: `${quota.tenant}/${cap.name}`, name: quota.tenant, link: to('usage', '', { tenant: quota.tenant }), quota,
    kind: capNames[cap.name] ?? cap.name, used: cap.used / unit, limit: cap.limit / unit, currency: cap.currency, until: cap.until,
    waiting: cap.currency && !reached ? quota.used.capped : undefined }; // No engine has a price in the currency.
});

/** @param {Batch} batch @returns {Budget[]} */
function budgetOf(batch) {
  if (!batch.budget || !['validating', 'in_progress'].includes(batch.status)) return [];
  const [limit, unit] = batch.budget.split(' ');
  const currency = unit === 'tokens' ? undefined : unit;
  return [{ key: batch.id, name: batch.name ?? batch.filename ?? batch.id, link: to('batches', batch.id), batch,
    kind: currency ? t('Cost of the job') : t('Tokens of the job'), limit: Number(limit), currency, waiting: batch.waiting,
    used: currency ? batch.usage.cost ?? 0 : batch.usage.total_tokens }];
}

/** @param {number} n @param {string} [currency] */
const amount = (n, currency) => (currency ? cost(n, currency) : count(n));

/** @param {Budget} b */
function stateOf(b) {
  if (b.used >= b.limit) return state('failed', t('used up: tasks wait'));
  if (b.waiting) return [state('pending', t('tasks wait')), h('div', { class: 'faint wraps', translate: 'no' }, b.waiting)];
  return b.used >= 0.9 * b.limit ? state('pending', t('almost used up')) : state('completed', t('within the budget'));
}
