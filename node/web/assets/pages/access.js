// API keys, tenants and their quotas.

import { AdminPage, button, primary, tab, tenantFilter } from '../lib/admin.js';
import { at, get, send } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { state, when } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';
import { heading } from '../lib/page.js';
import { to } from '../lib/route.js';
import { caller, may } from '../lib/session.js';
import { filled } from '../lib/values.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { command, copyButton, empty, loading } from '../parts/notice.js';
import { TenantTable } from '../parts/tenant-table.js';

/** @typedef {{ id: string, name: string, tenant: string, role: string, rate?: number, state: string, created_at: string, created_by?: string, rotated_at?: string, old_until?: string, expires_at?: string, revoked_at?: string }} Key */

const pageSize = 100;

/** @type {[string, string][]} what each role may do */
const roles = [
  ['submit', t('submit: read, and submit and cancel tasks')],
  ['read', t('read: see tasks and results')],
  ['admin', t('admin: also manage keys, quotas and the audit log')],
];

class Access extends AdminPage {
  /** @type {Key[]} */
  #keys = [];
  #pages = 1;
  #more = false;
  #body = h('div', {}, loading());
  #next = h('div', { class: 'more' });
  #table = dataTable({
    label: t('API keys'), key: (/** @type {Key} */ k) => k.id, columns: [
      { title: t('Name'),
        cell: (k) => [verbatim(k.name || '–'), ' ', k.id === caller().key && h('span', { class: 'faint' }, t('your key'))] },
      { title: t('Id'), cell: (k) => [verbatim(k.id), copyButton(k.id, t('Copy the id {id}', { id: k.id }))], class: 'wide-only' },
      { title: t('Tenant'), cell: (k) => k.tenant, verbatim: true },
      { title: t('Role'), cell: (k) => k.role, verbatim: true },
      { title: t('State'), cell: keyState },
      { title: t('Rate limit'), cell: (k) => (k.rate ? t('{n}/s', { n: k.rate }) : '–'), class: 'number wide-only' },
      { title: t('Expires'), cell: (k) => (k.expires_at ? when(k.expires_at) : t('expiry::never')) },
      { title: t('Created'), cell: (k) => when(k.created_at), class: 'wide-only' },
      { title: t('Actions'), cell: (k) => k.state !== 'revoked'
        && [button(t('Rotate…'), () => this.#rotate(k.id), k.name), button(t('Revoke…'), () => this.#revoke(k.id), k.name)] },
    ],
  });

  build() {
    const tenants = this.route.query.get('show') === 'tenants';
    const tabs = h('div', { class: 'tabs' },
      tab(to('access'), !tenants, t('API keys')), tab(to('access', '', { show: 'tenants' }), tenants, t('Tenants and quotas')));
    this.append(heading(t('Access'), !tenants && primary(t('Create a key…'), () => this.#create())), tabs, this.errors);
    if (tenants) {
      const table = new TenantTable(this);
      this.append(table.element);
      this.watch(3, table.element, (signal) => table.load(signal));
      return;
    }
    if (may('admin', true)) this.append(tenantFilter(this.route));
    this.append(this.#body, this.#next);
    this.watch(5, this.#body, (signal) => this.#load(signal));
  }

  changed() {
    this.replaceChildren(); // another tab or tenant
    this.errors.replaceChildren();
    this.build();
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const tenant = this.route.query.get('tenant') ?? '';
    /** @type {Key[]} */
    const all = [];
    for (let i = 0; i < this.#pages; i++) {
      const { keys, has_more: more } = await get('keys', { tenant, limit: pageSize, after: all.at(-1)?.id }, signal);
      all.push(...keys);
      this.#more = more;
      if (!more) break;
    }
    this.#keys = all;
    if (!all.length) {
      const everybody = h('p', {}, h('a', { href: to('access') }, t('Show the keys of all tenants')));
      this.#body.replaceChildren(tenant ? empty(t('The tenant {tenant} has no keys.', { tenant }), everybody)
        : empty(t('There are no API keys yet. Create one for each program that uses this cluster, here or from a terminal:'),
          command('autoglm key create ci --tenant acme --role submit --out ci.key')));
    } else {
      if (!this.#table.isConnected) this.#body.replaceChildren(this.#table);
      this.#table.rows = all;
    }
    const more = () => {
      this.#pages++;
      this.reload();
    };
    if (!this.#more) this.#next.replaceChildren();
    else if (!this.#next.firstChild) this.#next.append(h('button', { type: 'button', onclick: more }, t('Show more')));
  }

  async #create() {
    let secret = '';
    let name = '';
    const tenant = { name: 'tenant', label: t('Tenant'), value: this.route.query.get('tenant') ?? '', example: caller().tenant,
      hint: t('The first key of a tenant creates the tenant. Tenants do not see each other’s tasks.') };
    await ask({ title: t('Create an API key'), action: t('Create'), fields: [
      { name: 'name', label: t('Name'), required: true, example: 'nightly-import', hint: t('The program or person that uses it.') },
      { name: 'role', label: t('Role'), options: roles },
      ...(may('admin', true) ? [tenant] : []),
      { name: 'expires_in', label: t('Valid for'), options: [['', t('Until you revoke it')], ['24h', t('1 day')],
        ['720h', t('{n} days', { n: 30 })], ['2160h', t('{n} days', { n: 90 })], ['8760h', t('1 year')]] },
      { name: 'rate', label: t('Requests per second'), type: 'number', placeholder: t('no limit') },
    ], act: async (v) => {
      const made = await send('POST', 'keys', { ...filled(v, ['name', 'role', 'tenant', 'expires_in']), rate: Number(v.rate) || undefined });
      secret = made.key;
      name = made.name;
    } });
    if (secret) await showSecret(t('The key {name} is created', { name }), secret);
    this.reload();
  }

  /** @param {string} id */
  async #rotate(id) {
    const k = this.#keys.find((x) => x.id === id);
    if (!k) return;
    let secret = '';
    await ask({ title: t('Rotate the key {name}?', { name: k.name }), action: t('Rotate'),
      text: h('p', {}, t('The key gets a new secret and keeps its name, role and limits.')),
      fields: [{ name: 'keep', label: t('Validity of the old secret'), value: '24h',
        options: [['', t('Ends now')], ['1h', t('1 hour')], ['24h', t('1 day')], ['168h', t('{n} days', { n: 7 })]] }],
      act: async ({ keep }) => {
        secret = (await send('POST', `${at('keys', id)}/rotate`, keep ? { keep_old_for: keep } : {})).key;
        if (id === caller().key) await send('POST', 'session', { key: secret }); // else this browser is signed out
      } });
    if (secret) await showSecret(t('The key {name} has a new secret', { name: k.name }), secret);
    this.reload();
  }

  /** @param {string} id */
  async #revoke(id) {
    const k = this.#keys.find((x) => x.id === id);
    if (!k) return;
    await ask({ title: t('Revoke the key {name}?', { name: k.name }), action: t('Revoke'), danger: true, text: [
      h('p', {}, t('Programs of the tenant {tenant} that use it are refused within seconds. Their tasks continue. This cannot be undone.',
        { tenant: k.tenant })),
      id === caller().key && h('p', { class: 'state failed wraps' }, t('You are signed in with this key, so you will be signed out.')),
    ], act: async () => {
      await send('POST', `${at('keys', id)}/revoke`);
      say(t('{name} is revoked.', { name: k.name }));
    } });
    this.reload();
  }
}

/** @param {string} title @param {string} secret */
const showSecret = (title, secret) => ask({ title, action: t('I have copied it'), text: [
  h('p', {}, t('Copy it now: it cannot be shown again, because the cluster stores only its hash.')),
  h('div', { class: 'command secret' }, h('code', {}, secret), copyButton(secret, t('Copy the key'))),
  h('p', { class: 'faint' }, t('Programs send it as the header Authorization: Bearer KEY, and OpenAI’s clients as api_key.')),
], act: async () => {} });

/** @param {Key} k */
function keyState(k) {
  if (k.state === 'revoked') return [state('cancelled', t('state::revoked')), ' ', when(k.revoked_at)];
  if (k.state === 'expired') return state('expired');
  const old = k.old_until && h('span', { class: 'faint' }, rich('(old secret ends {time})', { time: when(k.old_until) }));
  return [state('active'), ' ', old];
}

customElements.define('ag-page-access', Access);
