// The settings of the nodes, their changes at run time, and the history of these changes.

import { AdminPage, button, tab } from '../lib/admin.js';
import { get, problemOf, request } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { when } from '../lib/format.js';
import { language, rich, t } from '../lib/i18n.js';
import { heading } from '../lib/page.js';
import { replace, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { empty, loading } from '../parts/notice.js';

/**
 * @typedef {{ key: string, value: string, source: string, dynamic: boolean, description: string }}
 *   Setting
 */
/**
 * @typedef {{ node: string, revision: number, settings: Setting[],
 *   nodes: { node: string, error?: string }[],
 *   source?: { source: string, error?: string } }} Config
 */
/**
 * @typedef {{ revision: number, at: string, by?: string, note?: string, source?: string,
 *   changed: string[], values: Record<string, string> | null }} Revision
 */

/** @type {Record<string, string>} The node describes its settings in English. */
const descriptions = language === 'zh' ? (await import('../zh/settings.js')).default : {};

/** @type {Record<string, string>} */
const origins = {
  default: t('origin::default'),
  file: t('origin::configuration of the node'),
  cluster: t('origin::changed at run time'),
  external: t('configuration centre'),
};

/** @type {Record<string, { title: string, has?: (s: Setting) => boolean }>} */
const views = {
  '': { title: t('Changeable'), has: (s) => s.dynamic },
  changed: { title: t('Not default'), has: (s) => s.source !== 'default' },
  all: { title: t('All'), has: () => true },
  history: { title: t('History') },
};

/** @type {[string, string][]} */
const switchOptions = [['true', t('setting::On')], ['false', t('setting::Off')]];
const noteField = { name: 'note', label: t('Note for the history') };

class Settings extends AdminPage {
  /** @type {Config | undefined} */
  #config;
  /** @type {Revision[]} newest first */
  #revisions = [];
  #notes = h('div');
  #tabs = h('div', { class: 'tabs' });
  #search = h('input', { type: 'search', placeholder: t('Name or description'), 'aria-label': t('Search') });
  #body = h('div', {}, loading());
  #table = dataTable({
    label: t('Settings'), key: (/** @type {Setting} */ s) => s.key, columns: [
      { title: t('Setting'), cell: (s) => [h('code', {}, s.key), h('div', { class: 'faint' }, describe(s))], class: 'wraps setting' },
      { title: t('Value'), cell: (s) => s.value || '–', class: 'wraps value', verbatim: true },
      { title: t('Origin'), class: 'wide-only', cell: (s) => h('span', { class: s.source === 'default' && 'faint' }, origins[s.source]) },
      { title: t('Actions'), cell: (s) => this.#offer(s), class: 'stacked' },
    ],
  });
  #history = dataTable({
    label: t('History'), key: (/** @type {Revision & { current: boolean }} */ r) => String(r.revision), columns: [
      { title: t('Revision'), cell: (r) => r.revision },
      { title: t('Time'), cell: (r) => when(r.at) },
      { title: t('Changes'), cell: changesOf, class: 'wraps' },
      { title: t('Note'), cell: (r) => r.note ?? '', class: 'wraps', verbatim: true },
      { title: t('audit::By'), cell: (r) => r.source ?? r.by ?? '', class: 'wide-only', verbatim: true },
      { title: t('Actions'), cell: (r) => (r.current ? t('revision::in use')
        : this.#mayChange && button(t('Restore…'), () => this.#restore(r.revision), String(r.revision))) },
    ],
  });

  build() {
    this.#search.value = this.route.query.get('search') ?? '';
    this.#search.addEventListener('input', () => {
      replace(this.#address(this.#view));
      this.#draw();
    });
    this.append(heading(t('Settings')), this.#notes, this.#tabs, h('div', { class: 'filters' }, this.#search), this.#body);
    this.watch(5, this.#body, async (signal) => {
      const [config, { revisions }] = await Promise.all([get('config', {}, signal), get('config/history', {}, signal)]);
      [this.#config, this.#revisions] = [config, revisions];
      this.#draw();
    });
  }

  changed() {
    this.#search.value = this.route.query.get('search') ?? '';
    this.#draw();
  }

  get #view() {
    return Object.keys(views).find((name) => name === this.route.query.get('show')) ?? '';
  }

  get #mayChange() {
    return may('admin', true) && !this.#config?.source;
  }

  /** @param {string} show */
  #address(show) {
    return to('settings', '', { show, search: this.#search.value });
  }

  #draw() {
    const config = this.#config;
    if (!config) return;
    fill(this.#notes, notesOf(config));
    fill(this.#tabs, Object.entries(views).map(([name, view]) => tab(this.#address(name), name === this.#view, view.title)));
    const wanted = this.#search.value.trim().toLowerCase();
    const matches = (/** @type {(string | undefined)[]} */ ...texts) => texts.some((text) => text?.toLowerCase().includes(wanted));
    const has = views[this.#view]?.has;
    const settings = config.settings.filter((s) => has?.(s) && matches(s.key, s.description, descriptions[s.key]));
    const revisions = has ? [] : this.#revisions.filter((r) => matches(r.changed.join(' '), r.note));
    this.#table.rows = settings;
    this.#history.rows = revisions.map((r) => ({ ...r, current: r.revision === config.revision }));
    const table = has ? this.#table : this.#history;
    if (!settings.length && !revisions.length) {
      fill(this.#body, empty(wanted ? t('Nothing in this tab matches the search.') : t('No setting has been changed yet.')));
    } else if (!table.isConnected) {
      this.#body.replaceChildren(table);
    }
  }

  /** @param {Setting} s */
  #offer(s) {
    if (!s.dynamic) return h('span', { class: 'faint' }, t('needs a restart'));
    if (!this.#mayChange) return null;
    // The value of engines hides secrets, so saving an edited copy would replace them.
    return [s.key === 'engines' ? h('a', { href: to('engines') }, t('Engines')) : button(t('Change…'), () => this.#change(s.key), s.key),
      s.source === 'cluster' && button(t('Reset…'), () => this.#reset(s.key), s.key)];
  }

  /** @param {string} key */
  #change(key) {
    const s = this.#config?.settings.find((x) => x.key === key);
    if (!s) return undefined;
    const options = ['true', 'false'].includes(s.value) ? switchOptions : undefined;
    return this.#revise('PATCH', 'config', (v) => ({ set: { [key]: v.value?.trim() } }), {
      title: t('Change {key}', { key }), action: t('Save'), text: h('p', {}, describe(s)),
      fields: [{ name: 'value', label: t('Value'), value: s.value, options, hint: t('All nodes apply it within a second.') }, noteField],
    });
  }

  /** @param {string} key */
  #reset(key) {
    return this.#revise('PATCH', 'config', () => ({ unset: [key] }), {
      title: t('Reset {key}?', { key }), action: t('Reset'), fields: [noteField],
      text: t('Each node returns to the value of its own configuration.'),
    });
  }

  /** @param {number} revision */
  #restore(revision) {
    return this.#revise('POST', 'config/revert', () => ({ revision }), {
      title: t('Restore revision {revision}?', { revision }), action: t('Restore'), fields: [noteField],
      text: t('All later changes are undone. The result is saved as a new revision.'),
    });
  }

  /**
   * Asks, and saves a new revision unless somebody else has saved one since the dialog was opened.
   * @param {string} method
   * @param {string} path
   * @param {(values: Record<string, string>) => object} change
   * @param {Omit<Parameters<typeof ask>[0], 'act'>} dialog
   */
  async #revise(method, path, change, dialog) {
    const headers = { 'If-Match': `"${this.#config?.revision}"` };
    await ask({ ...dialog, act: async (v) => {
      try {
        const answer = await request(method, path, { headers, body: { ...change(v), note: v.note } });
        const { revision } = await answer.json();
        say(t('Saved as revision {revision}.', { revision }));
        await get('config', { revision, wait: '2s' }).catch(() => {}); // The page then shows the new values.
      } catch (err) {
        const problem = problemOf(err);
        if (problem.status === 412) {
          throw new Error(t('Somebody else has changed the settings. Close this dialog, check them, and try again.'), { cause: err });
        }
        // A value can also conflict with another setting, which the error then names.
        if (problem.status === 422) problem.field = problem.field.endsWith('note') ? 'note' : 'value';
        throw problem;
      }
    } });
    this.reload();
  }
}

/** @param {Setting} s */
const describe = (s) => descriptions[s.key] ?? verbatim(s.description);

/** @param {Revision} r */
const changesOf = (r) => r.changed.map((key) => h('div', {},
  r.values && key in r.values ? h('code', {}, `${key} = ${r.values[key]}`) : rich('{key} is reset', { key: h('code', {}, key) })));

/**
 * Returns whose settings these are, and the errors of nodes and of an external source.
 * @param {Config} config
 */
function notesOf({ node, nodes, source }) {
  const bad = (/** @type {import('../lib/dom.js').Child[]} */ text) => h('div', { class: 'notice bad' }, text);
  return [
    h('p', { class: 'faint' },
      rich('These are the values of {node}. Changes apply to all nodes, and stay after a restart.', { node: verbatim(node) })),
    source && h('div', { class: 'notice' },
      rich('The settings come from {source}. Change them there.', { source: verbatim(source.source) })),
    source?.error && bad(rich('Its newest settings are not used: {error}', { error: verbatim(source.error) })),
    ...nodes.filter((n) => n.error).map((n) =>
      bad(rich('{node} may not use the newest revision: {error}', { node: verbatim(n.node), error: verbatim(n.error) }))),
  ];
}

customElements.define('ag-page-settings', Settings);
