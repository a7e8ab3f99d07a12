// The first page: the three jobs, and recent work.

import { get } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { state, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { heading, Page, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { say } from '../parts/dialog.js';
import { createDrop } from '../parts/document-drop.js';
import { tableDrop } from '../parts/drop-zone.js';
import { isTrial, jobID, nameOf, outcomeOf } from '../parts/job-status.js';
import { loading } from '../parts/notice.js';
import { shippedModel } from '../parts/shipped-model.js';
import { newestTasks } from '../parts/task-list.js';

/**
 * @typedef {{ page: string, id: string, name: string, kind: string, at: number,
 *   state: [kind: string, text?: string] }} Work at is in seconds since 1970
 */

const recentMax = 10;

/** @param {AbortSignal} signal @returns {Promise<Work[]>} */
async function recentWork(signal) {
  const [batches, reports, { collections }] = await Promise.all([get('batches', { latest: true, limit: 2 * recentMax }, signal),
    newestTasks({ report: true, limit: recentMax }, signal), get('collections', {}, signal)]);
  return [
    ...batches.data.filter((/** @type {any} */ b) => !isTrial(b)).map((/** @type {any} */ b) => (
      { page: 'batches', id: jobID(b), name: nameOf(b), kind: t('Table'), at: b.created_at, state: outcomeOf(b) })),
    ...reports.tasks.map((r) => (
      { page: 'reports', id: r.task_id, name: r.prompt, kind: t('Report'), at: Date.parse(r.created_at) / 1000, state: [r.state] })),
    ...collections.map((/** @type {any} */ c) => ({ page: 'documents', id: c.name, name: c.name, kind: t('Documents'),
      at: Date.parse(c.updated_at) / 1000, state: [c.files ? 'completed' : 'pending', t('{n} {n|file|files}', { n: c.files })] })),
  ].sort((a, b) => b.at - a.at).slice(0, recentMax);
}

/** @param {string} page @param {string} title @param {string} text @param {Node} drop */
const start = (page, title, text, drop) => h('section', {}, h('h2', {}, h('a', { href: to(page) }, title)),
  h('p', { class: 'faint' }, text), may('submit') && drop);

class Home extends Page {
  build() {
    /** @param {string} page @param {string} id */
    const opening = (page, id) => tableDrop(id, (file) => go(to(page, 'new', { file: file.id })));
    const shipped = h('div');
    const note = h('div', {}, loading());
    const recent = dataTable({
      label: t('Recent work'), key: (/** @type {Work} */ w) => `${w.page}/${w.id}`, link: (w) => [w.page, w.id], columns: [
        { title: t('Name'), cell: (w) => verbatim(w.name || w.id) },
        { title: t('work::Kind'), cell: (w) => w.kind, class: 'wide-only' },
        { title: t('State'), cell: (w) => state(...w.state) },
        { title: t('Last change'), cell: (w) => when(w.at), class: 'number wide-only' },
      ] });
    this.append(heading(t('What do you want to do?')), h('div', { class: 'starts' },
      start('batches', t('Clean a table'), t('Add columns that a model fills in for each row: classify, extract, translate.'),
        opening('batches', 'table-file')),
      start('reports', t('Write a report'), t('Turn a table into a summary with charts. Queries compute every number.'),
        opening('reports', 'report-file')),
      start('documents', t('Ask documents'), t('Get answers from your own files, with the passages that support them.'), createDrop())),
    shipped, section(t('Recent work'), null, recent, note));

    poll(this, 3, async (signal) => {
      const status = await get('status', {}, signal);
      if (Boolean(status.shipped_only) === shipped.hasChildNodes()) return;
      shipped.replaceChildren(...(status.shipped_only ? [shippedModel()] : []));
      if (!status.shipped_only) say(t('A real model is loaded.'));
    });
    poll(this, 10, async (signal) => {
      const work = await recentWork(signal);
      recent.rows = work;
      recent.hidden = !work.length;
      fill(note, !work.length && h('p', { class: 'faint' }, t('Your tables, reports and documents will appear here.')));
    }, this.stale);
  }
}

customElements.define('ag-page-home', Home);
