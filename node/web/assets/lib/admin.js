// What the administration pages share: actions that happen at once, with their errors.

import { problemOf } from './api.js';
import { h } from './dom.js';
import { t } from './i18n.js';
import { poll } from './live.js';
import { Page } from './page.js';
import { go, to } from './route.js';
import { say } from '../parts/dialog.js';
import { trouble } from '../parts/notice.js';

/** @typedef {import('./api.js').Problem} Problem */

/** AdminPage is a page whose buttons act at once. An error stays below the title until the next action. */
export class AdminPage extends Page {
  errors = h('div', { 'aria-live': 'polite' });
  /** Loads the page's data now. */
  reload = () => {};

  /**
   * Loads the page's data, again and again. Until that has worked once, the error takes the place of the data.
   * @param {number} seconds between two times
   * @param {HTMLElement} body
   * @param {(signal: AbortSignal) => Promise<void>} load
   */
  watch(seconds, body, load) {
    let loaded = false;
    /** @type {Problem | undefined} */
    let refused; // each refusal is an entry of the audit log: ask again only when somebody wants to
    this.reload = poll(this, seconds, async (signal) => {
      if (refused) throw refused;
      try {
        await load(signal);
      } catch (err) {
        if (problemOf(err).status === 403) refused = problemOf(err);
        throw err;
      }
      loaded = true;
    }, (problem) => {
      if (loaded || !problem) return this.stale(problem);
      const notice = trouble(problem, () => {
        refused = undefined;
        this.reload();
      });
      if (body.textContent !== notice.textContent) body.replaceChildren(notice); // else a screen reader says it again
      return undefined;
    });
  }

  /**
   * @param {() => Promise<unknown>} work
   * @param {string} done what is said afterwards
   */
  async act(work, done) {
    this.errors.replaceChildren();
    try {
      await work();
      say(done);
    } catch (err) {
      this.errors.replaceChildren(trouble(err));
      this.errors.scrollIntoView({ block: 'nearest' });
    }
    this.reload();
  }
}

/**
 * A button of a table's row.
 * @param {string} text
 * @param {() => unknown} onclick
 * @param {string} [about] what it is about, for screen readers
 */
export const button = (text, onclick, about) => h('button', { type: 'button', class: 'quiet', onclick, 'aria-label': about && `${text} ${about}` }, text);

/** Returns the main button of a page. @param {string} text @param {() => unknown} onclick */
export const primary = (text, onclick) => h('button', { type: 'button', class: 'primary', onclick }, text);

/**
 * Returns a form that puts a tenant into the address of a page.
 * @param {import('./route.js').Route} route
 */
export function tenantFilter(route) {
  const tenant = h('input', { type: 'search', class: 'short', name: 'tenant', value: route.query.get('tenant') ?? '',
    placeholder: t('Tenant'), 'aria-label': t('Tenant') });
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    go(to(route.page, '', { tenant: tenant.value.trim() }));
  };
  return h('form', { class: 'filters', role: 'search', onsubmit }, tenant, h('button', {}, t('verb::Filter')));
}

/**
 * Returns a link for a row of tabs.
 * @param {string} href
 * @param {boolean} current
 * @param {...import('./dom.js').Child} content
 */
export const tab = (href, current, ...content) => h('a', { href, 'aria-current': current && 'true' }, content);
