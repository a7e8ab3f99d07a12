// Earlier reports or questions, newest first.

import { get } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { state, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { dataTable } from './data-table.js';
import { loading } from './notice.js';

/** @typedef {{ task_id: string, state: string, created_at: string, prompt?: string }} Brief */

const pageSize = 20;

/**
 * Returns a page of tasks. The search is short, because a cluster can have millions of others.
 * @param {import('../lib/api.js').Query} query
 * @param {AbortSignal} signal
 * @returns {Promise<{ tasks: Brief[], next_cursor?: string }>}
 */
export const newestTasks = (query, signal) => get('tasks',
  { limit: pageSize, order: 'newest', excerpts: true, within: '500ms', ...query }, signal);

/**
 * @param {{ label: string, title: string, none: string, filter: import('../lib/api.js').Query,
 *   href: (task: Brief) => string,
 *   stale: (problem: import('../lib/api.js').Problem | null) => void }} o
 */
export function taskList(o) {
  const table = dataTable({ label: o.label, key: (/** @type {Brief} */ task) => task.task_id, columns: [
    { title: o.title, cell: (task) => h('a', { href: o.href(task) }, verbatim(task.prompt || task.task_id)), class: 'long' },
    { title: t('State'), cell: (task) => state(task.state) },
    { title: t('Created'), cell: (task) => when(task.created_at), class: 'wide-only' },
  ] });
  let pages = 1;
  const note = h('div', {}, loading());
  const more = h('button', { type: 'button', hidden: true, onclick: () => { pages++; refresh(); } }, t('Show more'));
  const element = h('div', {}, table, note, h('div', { class: 'more' }, more));
  const refresh = poll(element, 5, async (signal) => {
    /** @type {Brief[]} */
    const all = [];
    let cursor;
    for (let n = 0; n < pages && (n === 0 || cursor); n++) {
      const page = await newestTasks({ ...o.filter, cursor }, signal);
      all.push(...page.tasks);
      cursor = page.next_cursor;
    }
    table.rows = all;
    table.hidden = !all.length;
    more.hidden = !cursor;
    fill(note, !all.length && h('p', { class: 'faint' }, cursor ? t('None was found among the newest tasks.') : o.none));
  }, o.stale);
  return { element, refresh };
}
