// Sinks, which write each result to a folder, a bucket, a database or a broker.

import { AdminPage, button, plural } from '../lib/admin.js';
import { at, get, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { count, state, when } from '../lib/format.js';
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
  if (s.status !== 'running' || s.lag_unknown) return s.status;
  return s.waiting ? 'writing' : 'up to date';
}

/**
 * Returns the time of the oldest result that a sink has not written.
 * @param {Sink & { lag_unknown?: boolean }} s
 */
function unwritten(s) {
  if (s.lag_unknown) return h('span', { class: 'faint', title: 'The node is too busy to find it.' }, 'unknown');
  return s.waiting ? when(s.waiting) : h('span', { class: 'faint', title: 'All results are written.' }, '–');
}

/** @type {Field[]} */
const secret = [
  { name: 'password_env', label: 'Environment variable with the password', placeholder: 'SINK_PASSWORD', hint: 'A variable of the nodes. Its name must start with SINK_.' },
  { name: 'password_file', label: 'Or a file with the password', placeholder: 'db.password', hint: 'Its name in sink.secrets_dir of the nodes.' },
];
/** @type {Field} */
const table = { name: 'table', label: 'Table', placeholder: 'autoglm_results', hint: 'It is created if it does not exist.' };
/** @type {Field} */
const format = { name: 'format', label: 'Format', options: [['jsonl', 'JSON Lines'], ['csv', 'CSV'], ['parquet', 'Parquet']] };

/** @type {Record<string, { title: string, like: string, fields: Field[] }>} */
const kinds = {
  file: { title: 'A folder', like: 'file:///srv/results', fields: [format] },
  s3: { title: 'An S3-compatible bucket', like: 's3://KEY@bucket/answers?region=eu-central-1', fields: [format, ...secret] },
  postgres: { title: 'PostgreSQL', like: 'postgres://autoglm@db.internal/results', fields: [table, ...secret] },
  sqlite: { title: 'SQLite', like: 'sqlite:///srv/results/answers.db', fields: [table] },
  broker: { title: 'Kafka, RabbitMQ, Redis, NATS or RocketMQ', like: 'kafka://kafka.internal/answers', fields: [
    { name: 'format', label: 'Message', options: [['json', 'The result as JSON'], ['text', 'Only the answer']] },
    { name: 'key', label: 'Message key', hint: 'With fields like {task_id} or {metadata.NAME}.' }, ...secret,
  ] },
};

class Sinks extends AdminPage {
  /** @type {Sink[]} */
  #all = [];
  #body = h('div', {}, loading());
  #table = dataTable({
    label: 'Sinks', key: (/** @type {Sink} */ s) => `${s.tenant}/${s.name}`, columns: [
      { title: 'Sink', cell: (s) => s.name },
      { title: 'Tenant', cell: (s) => s.tenant, class: 'wide-only' },
      { title: 'State', cell: (s) => state({ running: 'completed', failing: 'failed' }[s.status] ?? 'cancelled', progress(s)) },
      { title: 'Written', cell: (s) => count(s.delivered), class: 'number wide-only' },
      { title: 'Last write', cell: (s) => when(s.delivered_at), class: 'wide-only' },
      { title: 'Not written since', cell: unwritten },
      { title: 'Destination', cell: (s) => [s.url, h('span', { class: 'faint' }, ` ${about(s)}`), s.error && h('div', { class: 'state failed' }, `${s.error.message} (${plural(s.tries ?? 1, 'attempt')}, since `, when(s.failing_since), ')')], class: 'wraps' },
      ...(may('admin', true) ? [{ title: 'Actions', cell: (/** @type {Sink} */ s) => this.#offer(s) }] : []),
    ],
  });

  build() {
    this.append(heading('Sinks', may('admin', true) && h('button', { type: 'button', class: 'primary', onclick: () => this.#create() }, 'Create a sink…'), pauseButton()), this.errors, this.#body);
    this.watch(3, this.#body, (signal) => this.#load(signal));
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    this.#all = (await get('sinks', {}, signal)).sinks;
    if (!this.#all.length) {
      this.#body.replaceChildren(empty('There are no sinks. A sink writes each new result to a folder, an S3-compatible bucket, PostgreSQL, SQLite or a message broker.',
        'Allow its destination in the configuration of all nodes first, for example with sink.allowed_dirs. Then create it here or from a terminal:', command('autoglm sink create files file:///srv/results --format parquet'),
        'To write existing results to a file once:', command('autoglm export --out answers.csv --state completed')));
      return;
    }
    if (!this.#table.isConnected) this.#body.replaceChildren(this.#table);
    this.#table.rows = this.#all.map((s) => ({ ...s, lag_seconds: 0 })); // it changes all the time; waiting says the same
  }

  /** @param {Sink} s */
  #offer(s) {
    const path = at('sinks', s.name);
    const paused = s.status === 'paused';
    const query = { tenant: s.tenant };
    return [
      s.error && button('Retry now', () => this.act(() => send('POST', `${path}/resume`, undefined, query), `${s.name} tries again.`), s.name),
      paused ? button('Resume', () => this.act(() => send('POST', `${path}/resume`, undefined, query), `${s.name} continues where it stopped.`), s.name)
        : button('Pause', () => this.act(() => send('POST', `${path}/pause`, undefined, query), `${s.name} writes nothing until you resume it.`), s.name),
      button('Delete…', () => this.#delete(s.tenant, s.name), s.name),
    ];
  }

  /** @param {string} tenant @param {string} name */
  async #delete(tenant, name) {
    const s = this.#all.find((x) => x.tenant === tenant && x.name === name);
    if (!s) return;
    await ask({ title: `Delete the sink ${name}?`, action: 'Delete', danger: true, text: [
      h('p', {}, `It stops writing to ${s.url}. The ${plural(s.delivered, 'result')} that it has written are kept there.`), s.waiting && h('p', { class: 'state failed' }, 'Some results are not written yet.'),
    ], act: async () => {
      await send('DELETE', at('sinks', name), undefined, { tenant });
      say(`${name} is deleted.`);
    } });
    this.reload();
  }

  async #create() {
    const fields = h('div');
    const draw = (/** @type {string} */ name) => {
      const k = kinds[name];
      if (k) fields.replaceChildren(field({ name: 'url', label: 'Address', required: true, placeholder: k.like, hint: name === 'file' || name === 'sqlite' ? 'Below a folder of sink.allowed_dirs. In a cluster, all nodes must share it.' : 'Without a password. sink.allow of the nodes must contain the host.' }), h('div', { class: 'pairs' }, k.fields.map(field)));
    };
    const kind = field({ name: 'kind', label: 'Destination', options: Object.entries(kinds).map(([k, v]) => [k, v.title]) });
    kind.addEventListener('change', (event) => draw(/** @type {HTMLSelectElement} */ (event.target).value));
    draw('file');
    await ask({ title: 'Create a sink', action: 'Create', text: [field({ name: 'name', label: 'Name', required: true, placeholder: 'lake' }), kind, fields, h('details', {}, h('summary', {}, 'Which results'), h('div', { class: 'pairs' }, [
      { name: 'tenant', label: 'Tenant', placeholder: 'default' }, { name: 'from', label: 'Begin with', options: [['start', 'All existing results'], ['end', 'New results only']] },
      { name: 'state', label: 'Only tasks that', options: [['', 'ended in any way'], ['completed', 'completed'], ['failed', 'failed'], ['cancelled', 'were cancelled']] }, { name: 'model', label: 'Only of the model' },
      { name: 'every', label: 'Write at least every', placeholder: '10s' }, { name: 'prompt', label: 'Include prompts', type: 'checkbox' },
    ].map((f) => field(/** @type {Field} */ (f)))))], act: async (v) => {
      await send('POST', 'sinks', { ...filled(v, ['name', 'url', 'format', 'table', 'key', 'password_env', 'password_file', 'from', 'state', 'model', 'every']), prompt: v.prompt === 'yes' || undefined }, { tenant: v.tenant?.trim() });
      say(`${v.name} is created.`);
    } });
    this.reload();
  }
}

/** What a sink writes, in a few words. @param {Sink} s */
const about = (s) => [s.format ?? (s.table && `table ${s.table}`), s.state && `only ${s.state}`, s.model && `only model ${s.model}`, ...Object.entries(s.metadata ?? {}).map(([k, v]) => `only ${k}=${v}`)].filter(Boolean).join(', ');

customElements.define('ag-page-sinks', Sinks);
