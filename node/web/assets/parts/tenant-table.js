// Tenants with their load and their quotas.

import { button } from '../lib/admin.js';
import { at, get, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { compact, count, state } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { roundedSize } from '../lib/quota.js';
import { to } from '../lib/route.js';
import { caller, may } from '../lib/session.js';
import { dataTable } from './data-table.js';
import { ask, say } from './dialog.js';
import { loading } from './notice.js';
import { editQuota } from './quota-form.js';

/** @typedef {import('../lib/quota.js').Quota} Quota */
/** @typedef {{ tenant: string, pending: number, running: number, ended_last_minute?: number }} Load */
/** @typedef {{ load: Load, quota?: Quota }} Row */

export class TenantTable {
  element = h('div', {}, loading());
  /** @type {Row[]} */
  #rows = [];
  #table = dataTable({
    label: t('Tenants'), key: (/** @type {Row} */ r) => r.load.tenant, columns: [
      { title: t('Tenant'), verbatim: true,
        cell: (r) => h('a', { href: to('tasks', '', may('admin', true) ? { tenant: r.load.tenant } : {}) }, r.load.tenant) },
      { title: t('Not ended'), cell: (r) => of(r.load.pending + r.load.running, r.quota?.hard?.queued, count), class: 'number' },
      { title: t('Running'), cell: (r) => of(r.load.running, r.quota?.hard?.running, count), class: 'number' },
      { title: t('Ended in the last minute'), cell: (r) => of(r.load.ended_last_minute, 0, count), class: 'number wide-only' },
      { title: t('Tokens per minute'), cell: (r) => of(r.quota?.used.tokens, r.quota?.hard?.tokens_per_minute, compact), class: 'number' },
      { title: t('Requests per minute'), class: 'number',
        cell: (r) => of(r.quota?.used.requests, r.quota?.hard?.requests_per_minute, compact) },
      { title: t('Stored'), cell: (r) => of(r.quota?.used.bytes, Number(r.quota?.hard?.bytes ?? 0), roundedSize), class: 'number' },
      { title: t('Weight'), cell: (r) => r.quota?.weight ?? '–', class: 'number wide-only' },
      ...(may('admin', true) ? [{ title: t('Actions'), cell: (/** @type {Row} */ { quota, load: { tenant } }) => [
        button(quota ? t('Edit quota…') : t('Set quota…'), () => this.#edit(tenant), tenant),
        quota && button(t('Delete quota…'), () => this.#delete(tenant), tenant),
      ] }] : []),
    ],
  });

  /** @param {{ reload: () => void }} page */
  constructor(page) {
    this.page = page;
  }

  /** @param {AbortSignal} signal */
  async load(signal) {
    const operator = may('admin', true);
    const [status, { quotas }, keys] = await Promise.all([get('status', {}, signal), get('quotas', {}, signal), operator ? get('keys', { limit: 1000 }, signal) : { keys: [] }]);
    /** @type {Map<string, Load>} */
    const loads = new Map([[caller().tenant, { tenant: caller().tenant, pending: status.tasks.pending ?? 0, running: status.tasks.running ?? 0 }]]);
    for (const { tenant } of [...quotas, ...keys.keys]) if (!loads.has(tenant)) loads.set(tenant, { tenant, pending: 0, running: 0 });
    for (const l of status.tenants ?? []) loads.set(l.tenant, l);
    this.#rows = [...loads.values()].sort((a, b) => a.tenant.localeCompare(b.tenant)).map((load) => ({ load, quota: quotas.find((/** @type {Quota} */ q) => q.tenant === load.tenant) }));
    if (!this.#table.isConnected) {
      this.element.replaceChildren(this.#table, h('p', { class: 'faint note' },
        t('Each tenant gets a fair share of the engines, by its weight. A tenant without a quota has no other limits.')));
    }
    this.#table.rows = this.#rows;
  }

  /** @param {string} tenant */
  async #edit(tenant) {
    await editQuota(tenant, this.#rows.find((r) => r.load.tenant === tenant)?.quota);
    this.page.reload();
  }

  /** @param {string} tenant */
  async #delete(tenant) {
    const text = t('{tenant} then has no limits or caps, and tasks that wait for its quota can run. Its tasks and keys are kept.',
      { tenant });
    await ask({ title: t('Delete the quota of {tenant}?', { tenant }), action: t('Delete'), danger: true, text, act: async () => {
      await send('DELETE', at('quotas', tenant));
      say(t('{tenant} has no quota any more.', { tenant }));
    } });
    this.page.reload();
  }
}

/**
 * What is used, and its limit where there is one.
 * @param {number | undefined} used
 * @param {number | undefined} limit
 * @param {(n: number) => string} format
 */
function of(used, limit, format) {
  if (used === undefined) return '–';
  if (!limit) return format(used);
  const text = t('{used} of {limit}', { used: format(used), limit: format(limit) });
  return used >= limit ? state('pending', text) : text;
}
