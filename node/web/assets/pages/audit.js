// Who did what, from where, and with which result.

import { AdminPage } from '../lib/admin.js';
import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { count, when } from '../lib/format.js';
import { heading, pauseButton } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { empty, loading, trouble } from '../parts/notice.js';

/**
 * @typedef {{ id: string, at: string, tenant: string, about?: string, by: string, by_name?: string,
 *   remote?: string, act: string, object?: string, detail?: string, ended_at?: string,
 *   error?: string }} Entry
 */

/** @type {Record<string, string | undefined>} what is shown for authors that are no keys */
const authors = { anonymous: 'no key', unknown: 'invalid key', 'config.source': 'configuration centre' };

const pageSize = 50;

class Audit extends AdminPage {
  /** @type {Entry[]} */
  #entries = [];
  #pages = 1;
  #body = h('div', {}, loading());
  #next = h('div', { class: 'more' });
  #table = dataTable({
    label: 'Audit log', key: (/** @type {Entry} */ e) => e.id, columns: [
      { title: 'Time', cell: (e) => when(e.at) },
      { title: 'Action', cell: (e) => e.act },
      { title: 'On', cell: (e) => this.#object(e), class: 'wraps' },
      { title: 'Tenant', cell: (e) => e.about || e.tenant },
      { title: 'By', cell: author },
      { title: 'From', cell: (e) => e.remote ?? '', class: 'wide-only' },
      { title: 'Result', cell: (e) => (e.error ? h('span', { class: 'state failed' }, '✕ ', e.error) : e.ended_at ? h('span', { class: 'state completed' }, '✓ done') : h('span', { class: 'state pending', title: 'It was interrupted, but may have been carried out.' }, '◷ unknown')), class: 'wraps' },
    ],
  });

  build() {
    const tenant = h('input', { type: 'search', class: 'short', name: 'tenant', value: this.route.query.get('tenant') ?? '', placeholder: 'Tenant', 'aria-label': 'Tenant' });
    const filter = h('form', { class: 'filters', role: 'search', onsubmit: (/** @type {Event} */ e) => { e.preventDefault(); go(to('audit', '', { tenant: tenant.value.trim() })); } }, tenant, h('button', {}, 'Filter'));
    this.append(heading('Audit log', pauseButton()), ...(may('admin', true) ? [filter] : []), this.#body, this.#next);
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
      this.#body.replaceChildren(empty(tenant ? `There are no entries about the tenant ${tenant}.` : 'There are no entries yet. Changes of keys, quotas, engines, sinks, schedules and nodes appear here.', ...(tenant ? [h('p', {}, h('a', { href: to('audit') }, 'Show all entries'))] : [])));
    } else {
      if (!this.#table.isConnected) this.#body.replaceChildren(this.#table);
      this.#table.rows = this.#entries;
    }
    this.#next.replaceChildren(...(page.has_more ? [h('button', { type: 'button', onclick: () => this.#older() }, 'Show older entries'), h('span', { class: 'faint' }, `${count(this.#entries.length)} shown`)] : []));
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
  return h('span', { title: `Key ${e.by} of the tenant ${e.tenant}` }, e.by_name ?? e.by);
}

customElements.define('ag-page-audit', Audit);
