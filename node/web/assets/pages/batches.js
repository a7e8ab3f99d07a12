// Table jobs, other batches and saved recipes. With an id: one batch, or "new" for a sent file.

import { at, get, send } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { heading, Page, pauseButton, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { ask, view } from '../parts/dialog.js';
import { tableDrop } from '../parts/drop-zone.js';
import { isTrial, jobID, jobState, nameOf, progressOf } from '../parts/job-status.js';
import { loading } from '../parts/notice.js';
import { newSchedule } from '../parts/schedule-form.js';
import { batchView } from './batch.js';

/** @typedef {import('../parts/job-status.js').Batch} Batch */
/** @typedef {{ name: string, columns?: string[], saved_at: string }} Recipe */

class Batches extends Page {
  #pages = 1;
  #refresh = () => {};
  #note = h('div', {}, loading());
  #more = h('button', { type: 'button', hidden: true, onclick: () => { this.#pages++; this.#refresh(); } }, t('Show more'));
  #jobs = dataTable({
    label: t('Jobs'), key: jobID, link: (b) => ['batches', jobID(b)], columns: [
      { title: t('Name'), cell: (b) => verbatim(nameOf(b)) },
      { title: t('State'), cell: jobState },
      { title: t('Progress'), cell: progressOf },
      { title: t('Last run'), cell: (b) => when(b.created_at), class: 'wide-only' },
      ...this.#actions((/** @type {Batch} */ b) => [
        this.#button(t('Rename…'), () => this.#rename(jobID(b))), this.#button(t('Delete…'), () => this.#delete(jobID(b)))]),
    ],
  });
  #recipes = dataTable({
    label: t('Saved recipes'), key: (/** @type {Recipe} */ r) => r.name, columns: [
      { title: t('Name'), cell: (r) => verbatim(r.name) },
      { title: t('New columns'), cell: (r) => verbatim(r.columns?.join(', ')), class: 'long wide-only' },
      { title: t('recipe::Saved'), cell: (r) => when(r.saved_at), class: 'wide-only' },
      ...this.#actions((/** @type {Recipe} */ r) => [
        this.#button(t('Run on a file…'), () => runRecipe(r.name)),
        this.#button(t('recipe::Schedule…'), () => newSchedule({ job: { recipe: r.name } })),
        this.#button(t('Delete…'), () => deleteRecipe(r.name))]),
    ],
  });
  #recipeSection = section(t('Saved recipes'), null, this.#recipes);
  /** @type {Map<string, string>} the current names of the jobs, by id */
  #names = new Map();

  build() {
    if (this.route.id) {
      void batchView(this).then((element) => this.append(element));
      return;
    }
    this.#recipeSection.hidden = true;
    this.append(heading(t('Tables'), pauseButton()),
      ...(may('submit') ? [tableDrop('table-file', (file) => go(to('batches', 'new', { file: file.id })))] : []),
      this.#recipeSection, section(t('Jobs'), null, this.#jobs, this.#note, h('div', { class: 'more' }, this.#more)));
    this.#refresh = poll(this, 3, (signal) => this.#load(signal), this.stale);
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const { recipes } = await get('recipes', {}, signal);
    /** @type {Batch[]} */
    const all = [];
    let more = true;
    for (let n = 0; n < this.#pages && more; n++) {
      const page = await get('batches', { latest: true, limit: 50, after: all.at(-1)?.id }, signal);
      all.push(...page.data);
      more = page.has_more;
    }
    const jobs = all.filter((b) => !isTrial(b));
    this.#names = new Map(jobs.map((b) => [jobID(b), nameOf(b)]));
    this.#jobs.rows = jobs;
    this.#jobs.hidden = !jobs.length;
    this.#more.hidden = !more;
    this.#recipes.rows = recipes;
    this.#recipeSection.hidden = !recipes.length;
    fill(this.#note, !jobs.length && h('p', { class: 'faint' }, t('There are no jobs yet. Drop a table to start one.')));
  }

  /**
   * Returns the column of buttons, if the key may use them.
   * @template R
   * @param {(row: R) => Node[]} cell
   */
  #actions(cell) {
    return may('submit') ? [{ title: t('Actions'), cell, class: 'number' }] : [];
  }

  /** @param {string} text @param {() => unknown} act */
  #button(text, act) {
    return h('button', { type: 'button', class: 'quiet', onclick: async () => { await act(); this.#refresh(); } }, text);
  }

  /** @param {string} id */
  #rename(id) {
    return ask({ title: t('Rename the job'), action: t('Rename'),
      fields: [{ name: 'name', label: t('Name'), value: this.#names.get(id), required: true }],
      act: ({ name }) => send('POST', `${at('batches', id)}/name`, { name }) });
  }

  /** @param {string} id */
  #delete(id) {
    return ask({ title: t('Delete the job {name}?', { name: this.#names.get(id) }), action: t('Delete'), danger: true,
      text: t('The job is stopped, and its result can no longer be downloaded. The uploaded file and your corrections stay.'),
      act: () => send('DELETE', at('batches', id)) });
  }
}

/** @param {string} name */
const runRecipe = (name) => view(t('Run the recipe {name}', { name }),
  tableDrop('recipe-file', (file) => go(to('batches', 'new', { file: file.id, recipe: name }))));

/** @param {string} name */
const deleteRecipe = (name) => ask({ title: t('Delete the recipe {name}?', { name }), action: t('Delete'), danger: true,
  text: t('Its jobs stay. Schedules that use it will fail.'), act: () => send('DELETE', at('recipes', name)) });

customElements.define('ag-page-batches', Batches);
