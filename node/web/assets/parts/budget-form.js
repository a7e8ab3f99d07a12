// The forms of budgets: the caps of a tenant per day and month, and the budget of one job.

import { at, get, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { termsOf } from '../lib/quota.js';
import { caller } from '../lib/session.js';
import { filled } from '../lib/values.js';
import { ask, field, say } from './dialog.js';

/** @typedef {import('../lib/quota.js').Terms} Terms */

/** @type {Record<string, string>} */
export const capNames = {
  tokens_per_day: t('Tokens per day'),
  tokens_per_month: t('Tokens per month'),
  cost_per_day: t('Cost per day'),
  cost_per_month: t('Cost per month'),
};

/** @param {Terms} [shown] the quota to edit; without it, the form asks for a tenant */
export function editCaps(shown) {
  /** @type {Record<string, string | number | undefined>} */
  const limits = shown?.hard ?? {};
  const caps = Object.entries(capNames).map(([name, label]) => field({ name, label, value: String(limits[name] ?? ''),
    ...(name.startsWith('cost') ? { placeholder: t('no limit, or like 12.50 USD') } : { type: 'number', placeholder: t('no limit') }) }));
  const title = shown ? t('Edit the budget of {tenant}', { tenant: shown.tenant }) : t('Set a budget for a tenant');
  return ask({ title, action: t('Save'), text: [
    h('p', {}, t('When a budget is used up, tasks wait until you raise it or the day or month ends in UTC.')),
    !shown && field({ name: 'tenant', label: t('Tenant'), required: true, value: caller().tenant }),
    h('div', { class: 'pairs' }, caps),
    h('p', { class: 'faint' }, t('With a budget in money, tasks run only on engines that have a price in this currency.')),
  ], act: async (v) => {
    const tenant = shown?.tenant ?? v.tenant?.trim() ?? '';
    const old = (await get('quotas')).quotas.find((/** @type {Terms} */ q) => q.tenant === tenant);
    // A form that did not show the caps of the tenant must not remove them.
    const values = shown ? v : /** @type {Record<string, string>} */ (filled(v, Object.keys(capNames)));
    await send('PUT', at('quotas', tenant), termsOf(tenant, values, old));
    say(t('The budget is saved.'));
  } });
}

/** @param {{ id: string, budget?: string }} batch the newest run of a job */
export function editBudget(batch) {
  return ask({ title: t('Change the budget of the job'), action: t('Save'), fields: [{
    name: 'budget', label: t('Budget'), value: batch.budget, placeholder: t('no limit'),
    hint: t('Like 2M tokens or 12.50 USD. It includes what the job has already used.'),
  }], act: async ({ budget }) => {
    await send('POST', `${at('batches', batch.id)}/budget`, { budget: budget?.trim() || 'none' });
    say(t('The budget is saved.'));
  } });
}
