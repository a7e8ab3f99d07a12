// The form in which a schedule is created, copied or edited.

import { at, get, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { isPrompt, overlaps, planOf, usual } from '../lib/schedule.js';
import { ask, field, say } from './dialog.js';

/** @typedef {import('../lib/schedule.js').Plan} Plan */
/** @typedef {import('../lib/schedule.js').Job} Job */
/** @typedef {import('./dialog.js').Field} Field */

const custom = 'custom';
const nameMax = 63;

/**
 * @param {Partial<Plan>} [preset] first values of the form, for example a job with a saved recipe
 * @returns {Promise<string>} the name; empty if nothing was saved
 */
export async function newSchedule(preset = {}) {
  const value = (preset.name ?? preset.job?.recipe ?? '').slice(0, nameMax);
  const name = field({ name: 'name', label: t('Name'), required: true, example: 'nightly', value,
    hint: t('Lower-case letters, digits, - and _.') });
  let saved = '';
  await ask({ title: t('Create a schedule'), action: t('Create'), text: [name, ...fieldsOf(preset)], act: async (v) => {
    saved = (await send('POST', 'schedules', planOf(v))).name;
    say(t('{name} is saved.', { name: saved }));
  } });
  return saved;
}

/** @param {Plan} old @returns {Promise<boolean>} whether it was saved */
export function editSchedule(old) {
  const { name } = old;
  return ask({ title: t('Edit {name}', { name }), action: t('Save'), text: fieldsOf(old), act: async (v) => {
    await send('PUT', at('schedules', name), planOf({ ...v, name }));
    say(t('{name} is saved.', { name }));
  } });
}

/** @param {Partial<Plan>} plan */
function fieldsOf(plan) {
  const task = plan.task ?? {};
  const whole = JSON.stringify(plan.task ?? { prompt: t('Summarize the day'), priority: 'low' }, null, 2);
  const kind = plan.job ? 'job' : plan.task && !isPrompt(task) ? 'json' : 'prompt';
  return [...timeFields(plan), ...alternatives({ name: 'kind', label: t('Each run'), value: kind, options: [
    ['job', t('Runs a recipe on a table')], ['prompt', t('Submits a prompt')], ['json', t('Submits a task that is written as JSON')],
  ] }, {
    job: () => jobFields(plan.job),
    prompt: () => [
      field({ name: 'prompt', label: t('Prompt'), type: 'textarea', rows: 3, required: true, value: String(task.prompt ?? '') }),
      field({ name: 'model', label: t('Model'), value: String(task.model ?? ''), placeholder: t('Default model') }),
    ],
    json: () => [field({ name: 'task', label: t('Task'), type: 'textarea', rows: 8, required: true, value: whole,
      hint: t('A task as in the API, without task_id, deadline and not_before.') })],
  }), moreFields(plan)];
}

/**
 * Returns a choice, and below it the fields of the chosen option. Typed text survives a change.
 * @param {Field} choice
 * @param {Record<string, () => Element[]>} build
 */
function alternatives(choice, build) {
  const label = field(choice);
  const select = /** @type {HTMLSelectElement} */ (label.querySelector('select'));
  const place = h('div');
  /** @type {Record<string, Element[]>} */
  const built = {};
  const draw = () => place.replaceChildren(...(built[select.value] ??= build[select.value]?.() ?? []));
  select.addEventListener('change', draw);
  draw();
  return [label, place];
}

/** @param {Partial<Plan>} plan */
function timeFields(plan) {
  const cron = field({ name: 'cron', label: t('Cron expression'), required: true, value: plan.cron ?? '0 9 * * *',
    hint: t('Minute, hour, day of month, month, day of week; or @hourly, @daily, @weekly, @monthly, @yearly.') });
  const text = /** @type {HTMLInputElement} */ (cron.querySelector('input'));
  const option = () => (usual.some(([expression]) => expression === text.value) ? text.value : custom);
  const often = field({ name: 'often', label: t('schedule::When'), options: [...usual, [custom, t('At other times')]], value: option() });
  const select = /** @type {HTMLSelectElement} */ (often.querySelector('select'));
  select.addEventListener('change', () => { if (select.value !== custom) text.value = select.value; else text.focus(); });
  text.addEventListener('input', () => { select.value = option(); });

  const zone = field({ name: 'zone', label: t('Time zone'), value: plan.zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone });
  const zones = h('datalist', { id: 'zones' }, Intl.supportedValuesOf('timeZone').map((value) => h('option', { value })));
  zone.querySelector('input')?.setAttribute('list', zones.id);
  return [h('div', { class: 'pairs' }, often, cron), zone, zones];
}

/** @param {Partial<Job>} [job] */
function jobFields(job = {}) {
  const recipes = async () => (await get('recipes')).recipes.map((/** @type {{ name: string }} */ r) => [r.name, r.name]);
  const files = async () => (await get('files', { purpose: 'batch', limit: 100 })).data
    .map((/** @type {{ id: string, filename: string }} */ f) => [f.id, f.filename]);
  return [
    listField({ name: 'recipe', label: t('Recipe'), value: job.recipe, hint: t('Save a recipe on the page of a table first.') }, recipes),
    ...alternatives({ name: 'input', label: t('Table'), value: job.input_file_id ? 'file' : 'url',
      options: [['url', t('Download it again for each run')], ['file', t('Use an uploaded file')]] }, {
      url: () => [field({ name: 'data_url', label: t('Address of the table'), required: true, value: job.data_url,
        example: 'https://crm.example.net/customers.csv', hint: t('Only new and changed rows are asked.') })],
      file: () => [listField({ name: 'input_file_id', label: t('File'), value: job.input_file_id }, files)],
    }),
    field({ name: 'callback_url', label: t('Address to notify when a job has ended (optional)'), value: job.callback_url }),
  ];
}

/**
 * Returns a choice whose options are loaded. Its first value stays, even if the list lacks it.
 * @param {Field} f
 * @param {() => Promise<[value: string, text: string][]>} load
 */
function listField(f, load) {
  const { value } = f;
  const label = field({ ...f, hint: value ? undefined : f.hint, required: true, options: value ? [[value, value]] : [] });
  const select = /** @type {HTMLSelectElement} */ (label.querySelector('select'));
  select.translate = false;
  load().then((options) => {
    for (const [id, text] of options) {
      if (id === value) select.options[0]?.replaceChildren(text);
      else select.append(h('option', { value: id }, text));
    }
  }, () => {}); // Saving reports an error of the node.
  return label;
}

/** @param {Partial<Plan>} plan */
function moreFields(plan) {
  const open = Boolean(plan.start || plan.end || plan.jitter);
  return h('details', { open }, h('summary', {}, t('More settings')), h('div', { class: 'pairs' },
    field({ name: 'overlap', label: t('If the previous run has not ended'), value: plan.overlap, options: overlaps }),
    field({ name: 'catch_up', label: t('Runs missed during an outage'), value: plan.catch_up,
      options: [['once', t('Run once')], ['skip', t('Skip them')], ['all', t('Run all of them')]] }),
    field({ name: 'start', label: t('Not before'), value: plan.start, example: '2026-03-01T08:00:00Z' }),
    field({ name: 'end', label: t('Not after'), value: plan.end, example: '2026-12-31T00:00:00Z' }),
    field({ name: 'jitter', label: t('Longest delay'), value: plan.jitter, example: '5m' }),
    field({ name: 'catch_up_max', label: t('Most runs to make up for'), type: 'number',
      value: String(plan.catch_up_max ?? ''), example: '100' })));
}
