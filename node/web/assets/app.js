// The frame of all pages: navigation, sign-in, and which page an address shows.

import { h } from './lib/dom.js';
import { problemOf } from './lib/api.js';
import { isTemporary, proof, proofName } from './lib/credentials.js';
import { parse, to } from './lib/route.js';
import { refreshTimes } from './lib/format.js';
import { caller, closeSession, may, openSession, refresh } from './lib/session.js';
import { say } from './parts/dialog.js';
import { loading, trouble } from './parts/notice.js';

/** @typedef {import('./lib/route.js').Route} Route */
/** @typedef {HTMLElement & { route: Route }} Page a page shows what its route says, and gets a new one when only the query changes */
/** @typedef {{ name: string, title: string, load: () => Promise<unknown>, group?: string, shown?: () => boolean }} Entry */

/** @type {Entry[]} the element of a page is ag-page-NAME */
const pages = [
  { name: 'overview', title: 'Overview', load: () => import('./pages/overview.js') },
  { name: 'tasks', title: 'Tasks', load: () => import('./pages/tasks.js') },
  { name: 'batches', title: 'Batches and tables', load: () => import('./pages/batches.js') },
  { name: 'playground', title: 'Playground', load: () => import('./pages/playground.js'), shown: () => may('submit') },
  { name: 'schedules', title: 'Schedules', load: () => import('./pages/schedules.js') },
  { name: 'cluster', title: 'Nodes and shards', load: () => import('./pages/cluster.js'), group: 'Cluster', shown: () => may('read', true) },
  { name: 'engines', title: 'Engines', load: () => import('./pages/engines.js'), group: 'Cluster', shown: () => may('read', true) },
  { name: 'sources', title: 'Sources', load: () => import('./pages/sources.js'), group: 'Cluster', shown: () => may('read', true) },
  { name: 'sinks', title: 'Sinks', load: () => import('./pages/sinks.js'), group: 'Cluster', shown: () => may('read', true) },
  { name: 'access', title: 'Access', load: () => import('./pages/access.js'), group: 'Administration', shown: () => may('admin') },
  { name: 'audit', title: 'Audit log', load: () => import('./pages/audit.js'), group: 'Administration', shown: () => may('admin') },
];

const main = h('main', { id: 'content', tabindex: -1 });
const nav = h('nav', { 'aria-label': 'Pages', hidden: true });

function drawNav() {
  const now = parse(location.hash).page;
  let group = '';
  const links = pages.filter((p) => p.shown?.() ?? true).flatMap((p) => {
    const head = p.group && p.group !== group ? [h('div', { class: 'group' }, p.group)] : [];
    group = p.group ?? group;
    return [...head, h('a', { href: to(p.name), 'aria-current': p.name === now && 'page' }, p.title)];
  });
  const who = caller();
  nav.replaceChildren(h('a', { class: 'brand', href: to('overview'), 'aria-label': 'Open-AutoGLM' }, h('img', { src: 'assets/icon.svg', alt: '' }), h('span', {}, 'Open-AutoGLM')), ...links,
    h('div', { class: 'who' }, who.open ? 'No API key required' : [h('div', {}, who.name || who.key || '', ` (${who.role}, tenant ${who.tenant})`), h('button', { type: 'button', class: 'quiet', onclick: signOut }, 'Sign out')]));
}

/** @type {string} page and id of what is shown */
let shown = '';

async function show() {
  const route = parse(location.hash);
  const entry = pages.find((p) => p.name === route.page);
  const place = `${route.page}/${route.id}`;
  drawNav();
  const old = /** @type {Page | null} */ (main.firstElementChild);
  if (place === shown && old && 'route' in old) {
    old.route = route;
    return;
  }
  shown = place;
  document.title = `${route.id || entry?.title || 'Not found'} – Open-AutoGLM`;
  if (!entry) {
    main.replaceChildren(h('h1', {}, 'Page not found'), h('p', {}, h('a', { href: to('overview') }, 'Go to the overview')));
    return;
  }
  const wait = setTimeout(() => main.replaceChildren(loading()), 150);
  try {
    await entry.load();
  } catch (err) {
    main.replaceChildren(trouble(err, () => location.reload()));
    return;
  } finally {
    clearTimeout(wait);
  }
  if (shown !== place) return; // somebody was faster
  const page = /** @type {Page} */ (document.createElement(`ag-page-${entry.name}`));
  page.route = route;
  main.replaceChildren(page);
  scrollTo(0, 0);
}

async function signOut() {
  try {
    await closeSession();
  } catch {
    say('This browser is signed out, but the cluster did not confirm it.');
  }
  signIn();
}

/** Counts the calls of start and signIn. A start that is no longer the latest one does nothing. */
let turn = 0;

function signIn() {
  turn++;
  shown = '';
  nav.replaceChildren();
  nav.hidden = true;
  const errors = h('div');
  const key = h('input', { type: 'password', name: 'key', autocomplete: 'current-password', required: true });
  const form = h('form', { class: 'sign-in' }, h('h1', {}, 'Open-AutoGLM'), h('p', { class: 'faint' }, 'Sign in with an API key of this cluster.'),
    h('label', {}, h('span', {}, 'API key'), key), errors, h('button', { class: 'primary' }, 'Sign in'));
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    try {
      await openSession(key.value);
      if (isTemporary()) say('No session can be stored at the moment. You are signed in until you reload this page.');
      await start();
    } catch (err) {
      errors.replaceChildren(trouble(err));
    }
  });
  main.replaceChildren(form);
  key.focus();
}

async function start() {
  const own = ++turn;
  try {
    await refresh();
  } catch (err) {
    if (own !== turn) return undefined;
    if (problemOf(err).status === 401) return signIn();
    main.replaceChildren(trouble(err, start));
    if (proof() && problemOf(err).status >= 500) main.append(h('button', { type: 'button', onclick: signIn }, 'Sign in again'));
    setTimeout(() => own === turn && start(), 3000);
    return undefined;
  }
  nav.hidden = false;
  return show();
}

/** @param {KeyboardEvent} event */
function shortcuts(event) {
  const on = event.target instanceof Element ? event.target : null;
  if (event.ctrlKey || event.metaKey || event.altKey || on?.closest('dialog')) return;
  const typing = on?.closest('input:not([type=checkbox]), textarea, select');
  if (event.key === '/' && !typing) {
    event.preventDefault();
    const search = main.querySelector('input[type=search]');
    if (search instanceof HTMLElement) search.focus();
    else location.hash = to('tasks', '', { focus: 'search' });
  }
  if (event.key === 'Escape' && !typing && parse(location.hash).id) history.back();
}

document.body.append(h('a', { class: 'skip', href: '#content', onclick: (/** @type {Event} */ e) => { e.preventDefault(); main.focus(); } }, 'Skip to the content'), nav, main,
  h('div', { id: 'messages', role: 'status', 'aria-live': 'polite' }));
addEventListener('hashchange', () => nav.hidden || show());
addEventListener('storage', (event) => event.key === proofName() && location.reload()); // Another tab signed in or out.
addEventListener('keydown', shortcuts);
addEventListener('signed-out', () => { if (!nav.hidden && !caller().open) signIn(); });
setInterval(() => refreshTimes(document), 10_000);
void start();
