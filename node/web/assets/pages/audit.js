// Who did what, from where, and with which result.

import { AdminPage, tenantFilter } from '../lib/admin.js';
import { get } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { state, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { heading, pauseButton } from '../lib/page.js';
import { to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { empty, loading, trouble } from '../parts/notice.js';

/**
 * @typedef {{ id: string, at: string, tenant: string, about?: string, by: string, by_name?: string,
 *   remote?: string, act: string, object?: string, detail?: string, ended_at?: string,
 *   error?: string }} Entry
 */

/** @type {Record<string, string | undefined>} what is shown for authors that are no keys */
const authors = { anonymous: t('no key'), unknown: t('invalid key'), 'config.source': t('configuration centre') };

const pageSize = 50;

class Audit extends AdminPage {
  /** @type {Entry[]} */
  #entries = [];
  #pages = 1;
  #body = h('div', {}, loading());
  #next = h('div', { class: 'more' });
  #table = dataTable({
    label: t('Audit log'), key: (/** @type {Entry} */ e) => e.id, columns: [
      { title: t('Time'), cell: (e) => when(e.at) },
      { title: t('Action'), cell: (e) => e.act, verbatim: true },
      { title: t('Object'), cell: (e) => this.#object(e), class: 'wraps', verbatim: true },
      { title: t('Tenant'), cell: (e) => e.about || e.tenant, verbatim: true },
      { title: t('audit::By'), cell: author },
      { title: t('Address'), cell: (e) => e.remote ?? '', class: 'wide-only' },
      { title: t('Result'), cell: result, class: 'wraps' },
    ],
  });

  build() {
    this.append(heading(t('Audit log'), pauseButton()), may('admin', true) ? tenantFilter(this.route) : '', this.#body, this.#next);
    this.watch(5, this.#body, async (signal) => { if (this.#pages === 1) await this.#load(signal); });
  }

  changed() {
    this.#pages = 1;
    this.#entries = [];
    this.reload();
  }

  /** @param {AbortSignal} [signal] @param {boolean} [next] */
  async #load(signal, next = false) {
    const tenant = this.route.query.get('tenant') ?? '';
    const page = await get('audit', { tenant, limit: pageSize, after: next ? this.#entries.at(-1)?.id : undefined }, signal);
    if (next) this.#pages++;
    this.#entries = next ? [...this.#entries, ...page.entries] : page.entries;
    if (!this.#entries.length) {
      const all = h('p', {}, h('a', { href: to('audit') }, t('Show all entries')));
      this.#body.replaceChildren(tenant ? empty(t('There are no entries about the tenant {tenant}.', { tenant }), all)
        : empty(t('There are no entries yet. Changes of keys, quotas, engines, sinks, schedules and nodes appear here.')));
    } else {
      if (!this.#table.isConnected) this.#body.replaceChildren(this.#table);
      this.#table.rows = this.#entries;
    }
    this.#next.replaceChildren(...(page.has_more ? [
      h('button', { type: 'button', onclick: () => this.#older() }, t('Show older entries')),
      h('span', { class: 'faint' }, t('{n} shown', { n: this.#entries.length })),
    ] : []));
  }

  /** What was changed. The details of a key begin with its name, and its id says nothing to people. @param {Entry} e */
  #object(e) {
    const name = e.object ?? '';
    if (e.act.startsWith('key.') && e.detail) return h('span', { title: e.object }, e.detail);
    return [name, e.detail && h('span', { class: 'faint' }, ` ${e.detail}`)];
  }

  async #older() {
    try {
      await this.#load(undefined, true);
    } catch (err) {
      this.#next.replaceChildren(trouble(err, () => this.#older()));
    }
  }
}

/** @param {Entry} e */
function author(e) {
  if (authors[e.by]) return h('span', { class: 'faint' }, authors[e.by]);
  return h('span', { title: t('Key {id} of the tenant {tenant}', { id: e.by, tenant: e.tenant }) }, verbatim(e.by_name ?? e.by));
}

/** @param {Entry} e */
function result(e) {
  if (e.error) return verbatim(state('failed', e.error));
  if (e.ended_at) return state('completed', t('audit::done'));
  return h('span', { title: t('It was interrupted, but may have been carried out.') }, state('pending', t('unknown')));
}

customElements.define('ag-page-audit', Audit);
