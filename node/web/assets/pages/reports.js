// Reports: the list, the form for a new one (id "new"), and one report.

import { at, get } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { writeDraft } from '../lib/draft.js';
import { t } from '../lib/i18n.js';
import { heading, Page, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { filled } from '../lib/values.js';
import { field } from '../parts/dialog.js';
import { downloadLink } from '../parts/download.js';
import { tableDrop } from '../parts/drop-zone.js';
import { nameOf } from '../parts/job-status.js';
import { modelSelect } from '../parts/model-select.js';
import { loading, trouble } from '../parts/notice.js';
import { readReport, reportView } from '../parts/report-view.js';
import { taskForm } from '../parts/task-form.js';
import { taskList } from '../parts/task-list.js';
import { failureOf, taskProgress } from '../parts/task-progress.js';

/** @typedef {import('../parts/dialog.js').Field} Field */
/** @typedef {{ name: string, columns: string[], sheet?: string, sheets?: string[] }} Source */

const options = ['measure', 'date', 'period', 'from', 'to', 'by', 'language'];

/** @param {URLSearchParams} query names a file or a job @returns {Promise<Source>} */
async function readSource(query) {
  const batch = query.get('batch');
  if (batch) {
    const path = at('batches', batch);
    const [job, rows] = await Promise.all([get(path, { latest: true }), get(`${path}/rows`, { limit: 1 })]);
    return { name: nameOf(job), columns: [...new Set([...rows.columns, ...rows.answer_columns.flat()])] };
  }
  const path = at('files', query.get('file') ?? '');
  const [file, table] = await Promise.all([get(path), get(`${path}/table`, { rows: 1, sheet: query.get('sheet') ?? '' })]);
  return { ...table, name: file.filename };
}

/**
 * Adds names from the table to the choices of a field.
 * @param {HTMLElement} label
 * @param {string[]} names
 * @param {string} [chosen]
 */
function withNames(label, names, chosen) {
  label.querySelector('select')?.append(
    ...names.map((name) => h('option', { value: name, selected: name === chosen, translate: 'no' }, name)));
  return label;
}

/** @param {Source} source @param {Record<string, string>} values */
function reportFields({ columns }, values) {
  /** @type {[string, string]} */
  const automatic = ['', t('Automatic')];
  /** @param {string} name @param {string} label @param {Partial<Field>} more */
  const option = (name, label, more) => field({ name, label, value: values[name], ...more });
  const measure = option('measure', t('Number to analyse'), { placeholder: t('Automatic'), hint: t('A column, or a product of two') });
  measure.querySelector('input')?.setAttribute('list', 'report-columns');
  return [
    option('prompt', t('What should the report cover?'), { type: 'textarea', rows: 3, required: true,
      placeholder: t('For example: Quarterly sales by region') }),
    h('details', { open: options.some((name) => values[name]) }, h('summary', {}, t('Options')), h('div', { class: 'pairs' },
      h('div', {}, measure, h('datalist', { id: 'report-columns' }, columns.map((value) => h('option', { value })))),
      h('div', {}, withNames(option('date', t('Column with the date'), { options: [automatic, ['none', t('No date')]] }),
        columns, values.date)),
      h('div', {}, option('period', t('Compare by'), { options: [automatic, ['day', t('period::Day')], ['week', t('period::Week')],
        ['month', t('period::Month')], ['quarter', t('period::Quarter')], ['year', t('period::Year')]] })),
      h('div', {}, option('from', t('First day'), { type: 'date' })),
      h('div', {}, option('to', t('Last day'), { type: 'date' })),
      h('div', {}, withNames(option('by', t('A separate report for each'), { options: [['', t('One report only')]] }), columns, values.by)),
      h('div', {}, option('language', t('Language of the report'),
        { options: [['', t('That of the request')], ['en', t('language::English')], ['zh', t('language::Chinese')]] })),
      h('div', {}, h('label', {}, h('span', {}, t('Model')), modelSelect(values.model))))),
  ];
}

/** @param {string} id the file or the job of a report */
const draftOf = (id) => `report ${id}`;

/** Opens the form with the request of an earlier report. @param {any} task */
function changeButton(task) {
  const [table, ...others] = task.report?.tables ?? [];
  const source = table?.file_id ?? table?.batch_id;
  return may('submit') && source && !others.length && h('button', { type: 'button', onclick: () => {
    writeDraft(draftOf(source), { ...task.report, prompt: task.prompt, model: task.model });
    go(to('reports', 'new', { file: table.file_id, batch: table.batch_id, sheet: table.sheet }));
  } }, t('Change the request'));
}

class Reports extends Page {
  #content = h('div');

  build() {
    this.append(this.#content);
    if (this.route.id === 'new') void this.#form();
    else if (this.route.id) this.#report(this.route.id);
    else this.#list();
  }

  changed() {
    if (this.route.id === 'new') void this.#form();
  }

  #list() {
    const list = taskList({ label: t('Reports'), title: t('report::Request'), none: t('There are no reports yet.'),
      filter: { report: true }, href: (task) => to('reports', task.task_id), stale: this.stale });
    fill(this.#content, heading(t('Reports')),
      may('submit') && tableDrop('report-file', (file) => go(to('reports', 'new', { file: file.id }))),
      section(t('Earlier reports'), null, list.element));
  }

  async #form() {
    const { query } = this.route;
    const title = heading(t('Write a report'));
    this.#content.replaceChildren(title, loading());
    const source = await readSource(query).catch((err) => {
      this.#content.replaceChildren(title, trouble(err), h('a', { href: to('reports') }, t('Choose another file')));
    });
    if (!source || query !== this.route.query) return;
    const [file, batch] = [query.get('file') ?? undefined, query.get('batch') ?? undefined];
    const sheet = withNames(field({ name: 'sheet', label: t('Sheet'), options: [] }), source.sheets ?? [], source.sheet);
    sheet.addEventListener('change', () => go(to('reports', 'new', { file, sheet: sheet.querySelector('select')?.value })));
    const form = taskForm({
      draft: draftOf(batch ?? file ?? ''),
      action: t('Write the report'),
      fields: (values) => [h('p', { class: 'source-table' }, h('b', {}, verbatim(source.name)), ' ',
        h('span', { class: 'faint' }, verbatim(source.columns.join(', ')))),
      (source.sheets?.length ?? 0) > 1 && sheet, ...reportFields(source, values)],
      task: (values) => ({ ...filled(values, ['prompt', 'model']),
        report: { ...filled(values, options), tables: [batch ? { batch_id: batch } : { file_id: file, sheet: values.sheet }] } }),
      done: (id) => go(to('reports', id)),
    });
    this.#content.replaceChildren(title, form);
    form.querySelector('textarea')?.focus();
  }

  /** @param {string} id */
  #report(id) {
    const title = h('div', {}, heading(t('Report')));
    /** @param {any} task */
    const ended = async (task) => {
      if (task.state !== 'completed') return h('div', {}, failureOf(task), changeButton(task));
      const report = await readReport(id);
      /** @param {string} text @param {string} format */
      const download = (text, format) => downloadLink(text, ['tasks', id, 'report'], { format });
      const word = download(t('Download for Word'), 'docx');
      word.classList.add('primary');
      title.replaceChildren(heading(verbatim(report.title), changeButton(task),
        download('Markdown', 'md'), download('HTML', 'html'), word));
      document.title = `${report.title} – Open-AutoGLM`;
      return reportView(report);
    };
    this.#content.append(title, taskProgress(id, { loaded: (task) => fill(title, heading(verbatim(task.prompt || id))), ended }));
  }
}

customElements.define('ag-page-reports', Reports);
