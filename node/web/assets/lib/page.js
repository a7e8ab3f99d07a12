// What all pages share: a route that may change while they are shown, titles, sections and facts, and a banner when the node does not answer.

import { h } from './dom.js';
import { t } from './i18n.js';
import { live } from './live.js';
import { explain } from './server-text.js';

/** @typedef {import('./route.js').Route} Route */
/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./api.js').Problem} Problem */

/** Page is the element of a page. */
export class Page extends HTMLElement {
  /** @type {Route} */
  #route = { page: '', id: '', query: new URLSearchParams() };
  #banner = h('div', { class: 'banner', role: 'alert', hidden: true });
  #built = false;

  get route() {
    return this.#route;
  }

  set route(route) {
    this.#route = route;
    if (this.isConnected) this.changed();
  }

  connectedCallback() {
    if (this.#built) return;
    this.#built = true;
    this.build();
    this.prepend(this.#banner);
  }

  /** Builds the page, once. */
  build() {}

  /** Is called when the query of the address has changed. */
  changed() {}

  /** Shows that data is old, until it is not. @param {Problem | null} problem */
  stale = (problem) => {
    this.#banner.hidden = !problem;
    this.#banner.textContent = problem ? explain(problem) : '';
  };
}

/**
 * @param {Child | Child[]} title
 * @param {...Child} actions
 */
export const heading = (title, ...actions) => h('div', { class: 'title' }, h('h1', {}, title), h('div', { class: 'right' }, ...actions));

/**
 * A part of a page.
 * @param {string} title
 * @param {Child | Child[]} note beside the title
 * @param {...Child} content
 */
export const section = (title, note, ...content) => h('section', {}, h('div', { class: 'section-head' }, h('h2', {}, title), note), ...content);

/** Names with their values, for a dl.facts. Empty values are left out. @param {[string, unknown][]} pairs */
export const facts = (pairs) => pairs.filter(([, v]) => v === 0 || v).flatMap(([name, v]) => [h('dt', {}, name), h('dd', {}, /** @type {Child[]} */ ([v].flat(3)))]);

/** Stops and starts all live data. */
export function pauseButton() {
  const button = h('button', { type: 'button', onclick: () => { live.paused = !live.paused; draw(); } });
  const draw = () => { button.textContent = live.paused ? t('Resume updates') : t('Pause updates'); };
  draw();
  return button;
}
