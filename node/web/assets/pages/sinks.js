// Sinks, which write each result to a folder, a bucket, a database or a broker.

import { AdminPage, button, primary } from '../lib/admin.js';
import { at, get, send } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { commas, count, state, stateName, when } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';
import { heading, pauseButton } from '../lib/page.js';
import { may } from '../lib/session.js';
import { filled } from '../lib/values.js';
import { dataTable } from '../parts/data-table.js';
import { ask, field, say } from '../parts/dialog.js';
import { command, empty, loading } from '../parts/notice.js';

/** @typedef {import('../parts/dialog.js').Field} Field */
/** @typedef {{ name: string, url: string, format?: string, table?: string, state?: string, model?: string, metadata?: Record<string, string>, tenant: string, status: string, delivered: number, batches: number, delivered_at?: string, waiting?: string, lag_seconds: number, error?: { kind: string, message: string }, failing_since?: string, tries?: number }} Sink */

/**
 * Returns the state of a sink in words.
 * @param {Sink & { lag_unknown?: boolean }} s
 */
function progress(s) {
  if (s.status !== 'running' || s.lag_unknown) return stateName(s.status);
  return s.waiting ? t('sink::writing') : t('sink::up to date');
}

/**
 * Returns the time of the oldest result that a sink has not written.
 * @param {Sink & { lag_unknown?: boolean }} s
 */
function unwritten(s) {
  if (s.lag_unknown) return h('span', { class: 'faint', title: t('The node is too busy to find it.') }, t('unknown'));
  return s.waiting ? when(s.waiting) : h('span', { class: 'faint', title: t('All results are written.') }, '–');
}

/** @type {Field[]} */
const secret = [
  { name: 'password_env', label: t('Variable with the password'), example: 'SINK_PASSWORD',
    hint: t('An environment variable of the nodes that starts with SINK_.') },
  { name: 'password_file', label: t('Or a file with the password'), example: 'db.password',
    hint: t('A file in sink.secrets_dir of the nodes.') },
];
/** @type {Field} */
const table = { name: 'table', label: t('database::Table'), example: 'autoglm_results', hint: t('It is created if it does not exist.') };
/** @type {Field} */
const format = { name: 'format', label: t('Format'), options: [['jsonl', 'JSON Lines'], ['csv', 'CSV'], ['parquet', 'Parquet']] };

/** @type {Record<string, { title: string, like: string, fields: Field[] }>} */
const kinds = {
  file: { title: t('A folder'), like: 'file:///srv/results', fields: [format] },
  s3: { title: t('An S3-compatible bucket'), like: 's3://KEY@bucket/answers?region=eu-central-1', fields: [format, ...secret] },
  postgres: { title: t('A PostgreSQL database'), like: 'postgres://autoglm@db.internal/results', fields: [table, ...secret] },
  sqlite: { title: t('An SQLite database'), like: 'sqlite:///srv/results/answers.db', fields: [table] },
  broker: { title: t('Kafka, RabbitMQ, Redis, NATS or RocketMQ'), like: 'kafka://kafka.internal/answers', fields: [
    { name: 'format', label: t('Message'), options: [['json', t('The result as JSON')], ['text', t('Only the answer')]] },
    { name: 'key', label: t('Message key'), hint: t('With fields like {task_id} or {metadata.NAME}.') }, ...secret,
  ] },
};

/** @type {Field[]} */
const selection = [
  { name: 'tenant', label: t('Tenant'), example: 'default' },
  { name: 'from', label: t('Begin with'), options: [['start', t('All existing results')], ['end', t('New results only')]] },
  { name: 'state', label: t('State of the tasks'), options: [
    ['', t('All')], ['completed', stateName('completed')], ['failed', stateName('failed')], ['cancelled', stateName('cancelled')],
  ] },
  { name: 'model', label: t('Only this model') },
  { name: 'every', label: t('Longest time between writes'), example: '10s' },
  { name: 'prompt', label: t('Include prompts'), type: 'checkbox' },
];

class Sinks extends AdminPage {
  /** @type {Sink[]} */
  #all = [];
  #body = h('div', {}, loading());
  #table = dataTable({
    label: t('Sinks'), key: (/** @type {Sink} */ s) => `${s.tenant}/${s.name}`, columns: [
      { title: t('Sink'), cell: (s) => s.name, verbatim: true },
      { title: t('Tenant'), cell: (s) => s.tenant, class: 'wide-only', verbatim: true },
      { title: t('State'), cell: (s) => state(s.status === 'running' ? 'completed' : s.status, progress(s)) },
      { title: t('Written'), cell: (s) => count(s.delivered), class: 'number wide-only' },
      { title: t('Last write'), cell: (s) => when(s.delivered_at), class: 'wide-only' },
      { title: t('Oldest unwritten result'), cell: unwritten },
      { title: t('Destination'), cell: destination, class: 'wraps' },
      ...(may('admin', true) ? [{ title: t('Actions'), cell: (/** @type {Sink} */ s) => this.#offer(s) }] : []),
    ],
  });

  build() {
    const create = may('admin', true) && primary(t('Create a sink…'), () => this.#create());
    this.append(heading(t('Sinks'), create, pauseButton()), this.errors, this.#body);
    this.watch(3, this.#body, (signal) => this.#load(signal));
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    this.#all = (await get('sinks', {}, signal)).sinks;
    if (!this.#all.length) {
      this.#body.replaceChildren(empty(
        t('There are no sinks. A sink writes each new result to a folder, an S3-compatible bucket, a database or a message broker.'),
        t('First allow its destination on all nodes, for example with sink.allowed_dirs. Then create it here or from a terminal:'),
        command('autoglm sink create files file:///srv/results --format parquet'),
        t('To write existing results to a file once:'), command('autoglm export --out answers.csv --state completed')));
      return;
    }
    if (!this.#table.isConnected) this.#body.replaceChildren(this.#table);
    this.#table.rows = this.#all.map((s) => ({ ...s, lag_seconds: 0 })); // it changes all the time; waiting says the same
  }

  /** @param {Sink} s */
  #offer(s) {
    const { name, tenant } = s;
    /** @type {(label: string, verb: string, done: string) => Element} */
    const action = (label, verb, done) =>
      button(label, () => this.act(() => send('POST', `${at('sinks', name)}/${verb}`, undefined, { tenant }), done), name);
    return [
      s.error && action(t('Retry now'), 'resume', t('{name} tries again.', { name })),
      s.status === 'paused' ? action(t('Resume'), 'resume', t('{name} continues where it stopped.', { name }))
        : action(t('Pause'), 'pause', t('{name} writes nothing until you resume it.', { name })),
      button(t('Delete…'), () => this.#delete(tenant, name), name),
    ];
  }

  /** @param {string} tenant @param {string} name */
  async #delete(tenant, name) {
    const s = this.#all.find((x) => x.tenant === tenant && x.name === name);
    if (!s) return;
    await ask({ title: t('Delete the sink {name}?', { name }), action: t('Delete'), danger: true, text: [
      h('p', {}, t('It stops writing to {url}. The {n} {n|result|results} that it has written {n|is|are} kept there.',
        { url: s.url, n: s.delivered })),
      s.waiting && h('p', { class: 'state failed' }, t('Some results are not written yet.')),
    ], act: async () => {
      await send('DELETE', at('sinks', name), undefined, { tenant });
      say(t('{name} is deleted.', { name }));
    } });
    this.reload();
  }

  async #create() {
    const fields = h('div');
    const draw = (/** @type {string} */ name) => {
      const k = kinds[name];
      const hint = name === 'file' || name === 'sqlite' ? t('Below a folder of sink.allowed_dirs. In a cluster, all nodes must share it.')
        : t('Without a password. sink.allow of the nodes must contain the host.');
      fields.replaceChildren(field({ name: 'url', label: t('Address'), required: true, example: k?.like, hint }),
        h('div', { class: 'pairs' }, k?.fields.map(field)));
    };
    const kind = field({ name: 'kind', label: t('Destination'), options: Object.entries(kinds).map(([k, v]) => [k, v.title]) });
    kind.addEventListener('change', (event) => draw(/** @type {HTMLSelectElement} */ (event.target).value));
    draw('file');
    await ask({ title: t('Create a sink'), action: t('Create'), text: [
      field({ name: 'name', label: t('Name'), required: true, example: 'lake' }), kind, fields,
      h('details', {}, h('summary', {}, t('Which results')), h('div', { class: 'pairs' }, selection.map(field))),
    ], act: async (v) => {
      await send('POST', 'sinks', { ...filled(v, ['name', 'url', 'format', 'table', 'key', 'password_env', 'password_file', 'from', 'state', 'model', 'every']), prompt: v.prompt === 'yes' || undefined }, { tenant: v.tenant?.trim() });
      say(t('{name} is created.', { name: v.name }));
    } });
    this.reload();
  }
}

/** Returns where a sink writes, which results, and its error. @param {Sink} s */
function destination(s) {
  const filters = Object.entries({ state: s.state, model: s.model, ...s.metadata }).filter(([, v]) => v).map((pair) => pair.join('='));
  const about = commas([s.format ? verbatim(s.format) : s.table && t('table {name}', { name: s.table }),
    filters.length > 0 && rich('only {filters}', { filters: verbatim(filters.join(', ')) })]);
  const error = s.error && rich('{error} ({n} {n|attempt|attempts}, began {time})',
    { error: verbatim(s.error.message), n: s.tries ?? 1, time: when(s.failing_since) });
  return [verbatim(s.url), ' ', h('span', { class: 'faint' }, about), error && h('div', { class: 'state failed' }, error)];
}

customElements.define('ag-page-sinks', Sinks);
