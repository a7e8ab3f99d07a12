// Collections of documents. With an id: one collection, its files, and questions about them.

import { at, get, send } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { count, state, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { heading, Page, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { explain } from '../lib/server-text.js';
import { may } from '../lib/session.js';
import { filled } from '../lib/values.js';
import { answerView } from '../parts/answer-view.js';
import { dataTable } from '../parts/data-table.js';
import { ask, field } from '../parts/dialog.js';
import { addDrop, createDrop, refusedFiles, setRefusedFiles } from '../parts/document-drop.js';
import { showError } from '../parts/form-error.js';
import { modelSelect } from '../parts/model-select.js';
import { loading, trouble } from '../parts/notice.js';
import { taskForm } from '../parts/task-form.js';
import { taskList } from '../parts/task-list.js';
import { failureOf, taskProgress } from '../parts/task-progress.js';

/** @typedef {{ name: string, files: number, passages: number, updated_at: string }} Collection */
/** @typedef {{ source: string, passages: number, unread?: number[] }} StoredFile */

const filesInPage = 200;

/** @param {StoredFile} file */
function readState({ unread, passages }) {
  if (unread?.length) {
    const pages = unread.slice(0, 12).join(', ') + (unread.length > 12 ? ', …' : '');
    return state('pending', t('No text on {n|page|pages} {pages}, so search finds nothing there', { n: unread.length, pages }));
  }
  return passages ? state('completed', t('{n} {n|passage|passages}', { n: passages })) : state('pending', t('No text'));
}

class Documents extends Page {
  #answer = h('div', { 'aria-live': 'polite' });
  #refreshQuestions = () => {};

  build() {
    if (this.route.id) void this.#collection(this.route.id);
    else this.#list();
  }

  #list() {
    const table = dataTable({
      label: t('Collections'), key: (/** @type {Collection} */ c) => c.name, link: (c) => ['documents', c.name], columns: [
        { title: t('Name'), cell: (c) => verbatim(c.name), class: 'long' },
        { title: t('Files'), cell: (c) => count(c.files), class: 'number' },
        { title: t('Passages'), cell: (c) => count(c.passages), class: 'number wide-only' },
        { title: t('Last change'), cell: (c) => when(c.updated_at), class: 'number' },
      ] });
    const list = h('div', {}, loading());
    const errors = h('div');
    const name = h('div', { class: 'collection-name' },
      field({ name: 'name', label: t('Name of a new collection'), placeholder: t('Default: that of the first file') }), errors);
    const drop = createDrop(() => name.querySelector('input')?.value.trim() ?? '', (err) => showError(name, errors, err));
    this.append(heading(t('Documents')), ...(may('submit') ? [name, drop] : []), section(t('Collections'), null, list));
    poll(this, 5, async (signal) => {
      const { collections } = await get('collections', {}, signal);
      table.rows = collections;
      if (!collections.length) fill(list, h('p', { class: 'faint' }, t('There are no collections yet.')));
      else if (!table.isConnected) list.replaceChildren(table);
    }, this.stale);
  }

  /** @param {string} name */
  async #collection(name) {
    try {
      await get(at('collections', name));
    } catch (err) {
      this.append(heading(verbatim(name)), trouble(err, () => location.reload()));
      return;
    }
    const remove = async () => {
      const done = await ask({ title: t('Delete the collection {name}?', { name }), action: t('Delete'), danger: true,
        text: t('Its passages are deleted. Earlier answers stay on the page Tasks.'), act: () => send('DELETE', at('collections', name)) });
      if (done) go(to('documents'));
    };
    const questions = taskList({ label: t('Earlier questions'), title: t('Question'), none: t('There are no questions yet.'),
      filter: { 'metadata.collection': name }, href: (task) => to('documents', name, { question: task.task_id }), stale: this.stale });
    this.#refreshQuestions = questions.refresh;
    this.append(heading(verbatim(name), may('submit') && h('button', { type: 'button', onclick: remove }, t('Delete…'))),
      h('div', { class: 'collection' },
        h('div', {}, may('submit') && this.#form(name), this.#answer, section(t('Earlier questions'), null, questions.element)),
        this.#files(name)));
    this.changed();
  }

  /** @param {string} name */
  #form(name) {
    const form = taskForm({
      draft: `question ${name}`,
      action: t('Ask'),
      fields: (values) => [
        field({ name: 'prompt', label: t('Your question'), type: 'textarea', rows: 2, required: true, value: values.prompt }),
        h('details', { open: Boolean(values.model) }, h('summary', {}, t('Options')),
          h('label', {}, h('span', {}, t('Model')), modelSelect(values.model)))],
      task: (values) => ({ ...filled(values, ['prompt', 'model']), collection: name, metadata: { collection: name } }),
      done: (id) => {
        if (input) input.value = '';
        go(to('documents', name, { question: id }));
      },
    });
    const input = form.querySelector('textarea');
    input?.addEventListener('keydown', (event) => {
      // Enter also confirms the text of an input method. Safari reports that only by the key code.
      if (event.key !== 'Enter' || event.shiftKey || event.isComposing || event.keyCode === 229) return;
      event.preventDefault();
      form.requestSubmit();
    });
    return form;
  }

  /** Shows the question that the address names. */
  changed() {
    const id = this.route.query.get('question');
    this.#answer.replaceChildren();
    if (!id) return;
    const title = h('h2', {}, t('Question'));
    const ended = (/** @type {any} */ task) => {
      this.#refreshQuestions();
      return task.state === 'completed' ? answerView(task) : failureOf(task);
    };
    this.#answer.append(h('section', { class: 'asked' }, title,
      taskProgress(id, { loaded: (task) => fill(title, verbatim(task.prompt)), ended })));
    this.#answer.scrollIntoView({ block: 'nearest' });
    this.#refreshQuestions();
  }

  /** @param {string} name */
  #files(name) {
    const path = `${at('collections', name)}/files`;
    const list = h('ul', { class: 'files' });
    let pages = 1;
    const more = h('button', { type: 'button', hidden: true, onclick: () => { pages++; refresh(); } }, t('Show more'));
    /** @param {string} source @param {Node} note @param {() => Promise<unknown> | void} remove */
    const item = (source, note, remove) => h('li', {}, h('div', {}, h('div', {}, verbatim(source)), note), may('submit')
      && h('button', { type: 'button', class: 'quiet', 'aria-label': t('Remove {name}', { name: source }), onclick: async () => {
        await remove();
        refresh();
      } }, t('Remove')));
    const refresh = poll(this, 10, async (signal) => {
      /** @type {StoredFile[]} */
      const files = [];
      let hasMore = true;
      for (let n = 0; n < pages && hasMore; n++) {
        const page = await get(path, { limit: filesInPage, after: files.at(-1)?.source }, signal);
        files.push(...page.files);
        hasMore = Boolean(page.has_more);
      }
      more.hidden = !hasMore;
      fill(list, refusedFiles(name).map((r) => item(r.source, state('failed', t('Not read: {reason}', { reason: explain(r) })),
        () => setRefusedFiles(name, refusedFiles(name).filter((other) => other.source !== r.source)))),
      files.map((f) => item(f.source, readState(f), () => ask({ title: t('Remove {name}?', { name: f.source }), action: t('Remove'),
        danger: true, act: () => send('DELETE', path, undefined, { source: f.source }) }))));
    }, this.stale);
    return section(t('Files'), null, may('submit') && addDrop(name, refresh), list, more);
  }
}

customElements.define('ag-page-documents', Documents);
