// What the first page shows while only the shipped model is served: the jobs that it can do, and a
// way to replace it with a real model.

import { at, get, Problem, send } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { bytes } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { field, view } from './dialog.js';
import { tableDrop } from './drop-zone.js';
import { clearErrors, showError } from './form-error.js';
import { trouble } from './notice.js';

/** @typedef {{ reference: string, bytes: number, tested: boolean }} Recommended */

const shippedName = 'tinyglm';

/**
 * The questions are those of cmd/glm-worker/model/README.md. The model knows them only in English.
 * @type {[title: string, column: string, question: string, example: string][]}
 */
const templates = [
  [t('Country codes'), 'country_code', 'Country code of {}', 'Switzerland → CH'],
  [t('Currency codes'), 'currency_code', 'Currency code of {}', 'Swiss francs → CHF'],
  [t('Dates'), 'iso_date', 'Normalise the date to ISO 8601: {}', 'Mar 5th, 2024 → 2024-03-05'],
  [t('Times of day'), 'time_24h', 'Convert the time to 24-hour format: {}', '3:05 pm → 15:05'],
  [t('Phone numbers'), 'phone_e164', 'Normalise the phone number to E.164: {}', '(415) 555-0132 → +14155550132'],
  [t('Amounts'), 'plain_amount', 'Normalise the amount: {}', '1.234,50 € → 1234.50'],
  [t('Percentages'), 'fraction', 'Convert the percentage to a fraction: {}', '12.5 % → 0.125'],
  [t('Units'), 'converted', 'Convert {}', '3.5 km to m → 3500'],
  [t('True or false'), 'boolean', 'Convert the value to true or false: {}', 'Enabled → true'],
  [t('Language of a text'), 'text_language', 'Detect the language: {}', 'die Bestellung ist hier → de'],
  [t('Sentiment of reviews'), 'sentiment', 'Sentiment of the review: {}', 'I love it → positive'],
  [t('Support tickets'), 'ticket_category', 'Classify the ticket: {}', 'I was charged twice → billing'],
];

/** @param {typeof templates[number]} template */
function templateButton([title, column, question, example]) {
  const table = JSON.stringify({ questions: [{ column, question }] });
  const onclick = () => view(title, h('p', {}, t('Choose a table. You pick its column in the next step.')),
    tableDrop('template-file', (file) => go(to('batches', 'new', { file: file.id, table }))));
  return h('button', { type: 'button', onclick, disabled: !may('submit') }, title, h('small', {}, verbatim(example)));
}

/** @type {Record<string, string>} */
const pullStages = { downloading: t('Downloading the model…'), verifying: t('Verifying the download…'),
  converting: t('Converting the model…'), waiting: t('Waiting for another download of this model…') };

/** @param {{ stage: string, done_bytes: number, total_bytes: number }} [pull] */
function pullProgress(pull) {
  const stage = pullStages[pull?.stage ?? ''] ?? t('Starting the model…');
  const known = pull && pull.total_bytes > 0 ? { value: pull.done_bytes, max: pull.total_bytes } : undefined;
  return [h('p', {}, stage, known && ` ${bytes(known.value)} / ${bytes(known.max)}`),
    h('progress', { class: 'wide', 'aria-label': stage, ...known }),
    h('p', { class: 'faint' }, t('You can leave this page. The shipped model answers until the new one is ready.'))];
}

/**
 * A model from a hub gets its own name. A file on the node would keep that of the shipped model.
 * @param {string} path
 */
function specOf(path) {
  if (!path.startsWith('/')) return { path };
  return { path, models: [path.replace(/(\.gguf|\/+)$/, '').replace(/.*\//, '')], aliases: [shippedName] };
}

/** The new model is swapped in, so that the shipped one no longer takes tasks without a model. */
function pullForm() {
  const choice = h('select', { name: 'choice' }, h('option', { value: '' }, t('Another model…')));
  const other = field({ name: 'path', label: t('Name on Hugging Face or ModelScope'), example: 'OWNER/REPO', required: true });
  const input = /** @type {HTMLInputElement} */ (other.querySelector('input'));
  const chosen = () => { other.hidden = input.disabled = choice.value !== ''; };
  choice.addEventListener('change', chosen);
  const [errors, progress, failure] = [h('div'), h('div'), h('div')];
  const button = h('button', { class: 'primary' }, t('Download and load'));
  const form = h('form', { hidden: true }, h('label', {}, h('span', {}, t('Model')), choice), other, errors, button);
  const element = h('div', {}, form, progress, failure);
  let engine = '';

  const refresh = poll(element, 1, async (signal) => {
    /** @type {{ engines: any[], recommended?: Recommended[] }} */
    const { engines, recommended = [] } = await get('engines', {}, signal);
    if (!engine) {
      const first = recommended.find((r) => r.tested) ?? recommended[0];
      choice.prepend(...recommended.map((r) => h('option', { value: r.reference, translate: 'no' },
        `${r.reference.replace(/.*\//, '')} (${bytes(r.bytes)}${r.tested ? '' : `, ${t('not tested')}`})`)));
      choice.value = first?.reference ?? '';
      chosen();
    }
    engine = (engines.find((e) => e.models.includes(shippedName)) ?? engines[0])?.name ?? 'embedded';
    const changes = engines.map((e) => e.change).filter(Boolean);
    const [running, failed] = ['running', 'failed'].map((state) => changes.find((c) => c.state === state));
    form.hidden = Boolean(running);
    fill(progress, running && pullProgress(running.pull));
    fill(failure, !running && failed && trouble(new Error(failed.error)));
  });
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    button.disabled = true;
    errors.replaceChildren();
    clearErrors(form);
    try {
      const path = choice.value || input.value.trim();
      if (!path.includes('/')) throw new Problem(t('This is not the name of a model. Write it like OWNER/REPO.'), { field: 'path' });
      await send('POST', `${at('engines', engine)}/swap`, { node: 'all', spec: specOf(path) });
      refresh();
    } catch (err) {
      showError(form, errors, err, { [engine]: 'path' });
    } finally {
      button.disabled = false;
    }
  });
  return element;
}

export const shippedModel = () => h('div', { class: 'shipped' },
  section(t('Only the tiny shipped model is loaded'), null,
    h('p', { class: 'faint' }, t('It can do these twelve jobs, mostly on English text, and nothing else. Try one on your table.')),
    h('div', { class: 'templates' }, templates.map(templateButton))),
  section(t('Load a real model'), null,
    h('p', { class: 'faint' }, t('Your own questions, written summaries and answers from documents need a real model.')),
    may('admin', true) ? pullForm() : h('p', {}, t('Ask the operator of this cluster to load one.'))));
