// The frame of all pages: navigation, sign-in, and which page an address shows.

import { h, verbatim } from './lib/dom.js';
import { problemOf } from './lib/api.js';
import { isTemporary, proof, proofName } from './lib/credentials.js';
import { clearDrafts } from './lib/draft.js';
import { live } from './lib/live.js';
import { language, locale, rich, switchLanguage, t } from './lib/i18n.js';
import { parse, to } from './lib/route.js';
import { refreshTimes } from './lib/format.js';
import { caller, closeSession, may, openSession, refresh } from './lib/session.js';
import { say } from './parts/dialog.js';
import { showError } from './parts/form-error.js';
import { NodeBanner } from './parts/node-banner.js';
import { loading, trouble } from './parts/notice.js';

/** @typedef {import('./lib/route.js').Route} Route */
/** @typedef {HTMLElement & { route: Route }} Page a page shows what its route says, and gets a new one when only the query changes */
/**
 * @typedef {{ name: string, title: string, load: () => Promise<unknown>, group?: string,
 *   shown?: () => boolean }} Entry
 */

const operations = t('Operations');
const cluster = { group: t('Cluster'), shown: () => may('read', true) };
const administration = { group: t('Administration'), shown: () => may('admin') };

/** @type {Entry[]} the element of a page is ag-page-NAME; pages with a group are for operators */
const pages = [
  { name: 'home', title: t('Home'), load: () => import('./pages/home.js') },
  { name: 'batches', title: t('Tables'), load: () => import('./pages/batches.js') },
  { name: 'reports', title: t('Reports'), load: () => import('./pages/reports.js') },
  { name: 'documents', title: t('Documents'), load: () => import('./pages/documents.js') },
  { name: 'schedules', title: t('Schedules'), load: () => import('./pages/schedules.js') },
  { name: 'overview', title: t('Overview'), load: () => import('./pages/overview.js'), group: operations },
  { name: 'tasks', title: t('Tasks'), load: () => import('./pages/tasks.js'), group: operations },
  { name: 'playground', title: t('Playground'), load: () => import('./pages/playground.js'), group: operations,
    shown: () => may('submit') },
  { name: 'usage', title: t('Usage and budgets'), load: () => import('./pages/usage.js'), group: operations },
  { name: 'cluster', title: t('Nodes and shards'), load: () => import('./pages/cluster.js'), ...cluster },
  { name: 'engines', title: t('Engines'), load: () => import('./pages/engines.js'), ...cluster },
  { name: 'sources', title: t('Sources'), load: () => import('./pages/sources.js'), ...cluster },
  { name: 'sinks', title: t('Sinks'), load: () => import('./pages/sinks.js'), ...cluster },
  { name: 'access', title: t('Access'), load: () => import('./pages/access.js'), ...administration },
  { name: 'audit', title: t('Audit log'), load: () => import('./pages/audit.js'), ...administration },
  { name: 'settings', title: t('Settings'), load: () => import('./pages/settings.js'), ...administration, shown: cluster.shown },
];

const main = h('main', { id: 'content', tabindex: -1 });
const nav = h('nav', { 'aria-label': t('Pages'), hidden: true });
/** @type {NodeBanner | undefined} exists while somebody is signed in */
let banner;

function languageSwitch() {
  const other = language === 'zh' ? 'en' : 'zh';
  return h('button', { type: 'button', class: 'quiet', lang: other, translate: 'no', onclick: () => switchLanguage(other) },
    other === 'zh' ? '中文' : 'English');
}

function drawNav() {
  const now = parse(location.hash).page;
  const visible = pages.filter((p) => p.shown?.() ?? true);
  const link = (/** @type {Entry} */ p) => h('a', { href: to(p.name), 'aria-current': p.name === now && 'page' }, p.title);
  const groups = visible.filter((p) => p.group).flatMap((p, i, all) => [
    p.group !== all[i - 1]?.group && h('div', { class: 'group' }, p.group), link(p)]);
  const who = caller();
  const account = who.open ? h('div', {}, t('No API key required')) : h('div', {}, rich('{name} ({role}, tenant {tenant})',
    { name: verbatim(who.name || who.key || ''), role: verbatim(who.role), tenant: verbatim(who.tenant) }));
  const menu = h('button', { type: 'button', class: 'menu quiet', 'aria-expanded': 'false', 'aria-controls': 'more-pages' }, t('More'));
  menu.addEventListener('click', () => { menu.ariaExpanded = String(menu.ariaExpanded !== 'true'); });
  nav.replaceChildren(
    h('a', { class: 'brand', href: to('home') }, h('img', { src: 'assets/icon.svg', alt: '' }), verbatim('Open-AutoGLM')),
    h('div', { class: 'jobs' }, visible.filter((p) => !p.group).map(link)), menu,
    h('div', { id: 'more-pages' }, groups, h('div', { class: 'who' }, account, languageSwitch(),
      !who.open && h('button', { type: 'button', class: 'quiet', onclick: signOut }, t('Sign out')))));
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
  document.title = `${route.id || entry?.title || t('Page not found')} – Open-AutoGLM`;
  if (!entry) {
    main.replaceChildren(h('h1', {}, t('Page not found')), h('p', {}, h('a', { href: to('home') }, t('Go to the first page'))));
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
  if (live.paused) live.paused = false; // Not every page has a button that resumes.
  scrollTo(0, 0);
}

async function signOut() {
  clearDrafts();
  try {
    await closeSession();
  } catch {
    say(t('This browser is signed out, but the cluster did not confirm it.'));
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
  banner?.remove();
  const errors = h('div');
  const key = h('input', { type: 'password', name: 'key', autocomplete: 'current-password', required: true });
  const form = h('form', { class: 'sign-in' }, h('h1', {}, 'Open-AutoGLM'),
    h('p', { class: 'faint' }, t('Sign in with an API key of this cluster.')),
    h('label', {}, h('span', {}, t('API key')), key), errors, h('button', { class: 'primary' }, t('Sign in')), ' ', languageSwitch());
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    try {
      await openSession(key.value);
      if (isTemporary()) say(t('No session can be stored at the moment. You are signed in until you reload this page.'));
      await start();
    } catch (err) {
      showError(form, errors, err);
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
    if (proof() && problemOf(err).status >= 500) main.append(h('button', { type: 'button', onclick: signIn }, t('Sign in again')));
    setTimeout(() => own === turn && start(), 3000);
    return undefined;
  }
  nav.hidden = false;
  banner?.remove();
  banner = new NodeBanner();
  main.before(banner);
  return show();
}

/** @param {KeyboardEvent} event */
function shortcuts(event) {
  const on = event.target instanceof Element ? event.target : null;
  if (event.defaultPrevented || event.isComposing) return;
  if (event.ctrlKey || event.metaKey || event.altKey || on?.closest('dialog')) return;
  const typing = on?.closest('input:not([type=checkbox]), textarea, select, [contenteditable], [role=grid]');
  if (event.key === '/' && !typing) {
    event.preventDefault();
    const search = main.querySelector('input[type=search]');
    if (search instanceof HTMLElement) search.focus();
    else location.hash = to('tasks', '', { focus: 'search' });
  }
  if (event.key === 'Escape' && !typing && parse(location.hash).id) history.back();
}

document.documentElement.lang = locale;
const skip = (/** @type {Event} */ e) => { e.preventDefault(); main.focus(); };
document.body.append(h('a', { class: 'skip', href: '#content', onclick: skip }, t('Skip to the content')), nav, main,
  h('div', { id: 'messages', role: 'status', 'aria-live': 'polite' }));
addEventListener('hashchange', () => nav.hidden || show());
addEventListener('storage', (event) => event.key === proofName() && location.reload()); // Another tab signed in or out.
addEventListener('keydown', shortcuts);
for (const type of /** @type {const} */ (['dragover', 'drop'])) { // A file that misses its zone must not replace the page.
  addEventListener(type, (event) => event.dataTransfer?.types.includes('Files') && event.preventDefault());
}
addEventListener('signed-out', () => { if (!nav.hidden && !caller().open) signIn(); });
setInterval(() => refreshTimes(document), 10_000);
void start();
