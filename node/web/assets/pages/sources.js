// Sources, which create a task for each message of a broker.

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
/** @typedef {{ name: string, url: string, group: string, tenant: string, status: string, tasks: number, invalid_messages: number, lost_messages: number, open_requests?: number, behind?: number, rate: number, error?: { message: string, remedy?: string }, failing_since?: string }} Source */

/** @type {Field[]} */
const basics = [
  { name: 'name', label: t('Name'), required: true, example: 'orders' },
  { name: 'url', label: t('Address'), required: true, example: 'kafka://kafka.internal/orders',
    hint: t('kafka://, amqp://, redis://, nats:// or rocketmq://, without a password. broker.allow of the nodes must contain the host.') },
  { name: 'prompt', label: t('Prompt'), placeholder: t('Classify: {text}'),
    hint: t('{text} is a text message, {NAME} a field of a JSON message. Without a prompt, each message is a task in JSON.') },
];
/** @type {Field[]} */
const more = [
  { name: 'password_env', label: t('Variable with the password'), example: 'BROKER_PASSWORD',
    hint: t('An environment variable of the nodes that starts with BROKER_.') },
  { name: 'password_file', label: t('Or a file with the password'), hint: t('A file in broker.secrets_dir of the nodes.') },
  { name: 'tenant', label: t('Tenant'), example: 'default' },
  { name: 'model', label: t('Model') },
  { name: 'group', label: t('Consumer group'), example: 'autoglm' },
  { name: 'from', label: t('Start of a new group'), options: [['start', t('All existing messages')], ['end', t('New messages only')]] },
  { name: 'invalid', label: t('Invalid messages'),
    options: [['dead-letter', t('Send to a dead-letter topic')], ['stop', t('Stop the source')], ['drop', t('Drop them')]] },
  { name: 'id_from', label: t('Number of tasks'), options: [
    ['position', t('One for each message')], ['key', t('One for each key')], ['content', t('One for each different content')],
  ] },
];

/** The topic of a source, and its problems. @param {Source} s */
const topic = (s) => [
  verbatim(s.url), ' ', h('span', { class: 'faint' }, commas([t('group {group}', { group: s.group }),
    s.open_requests && t('{n} open {n|request|requests}', { n: s.open_requests })])),
  s.lost_messages > 0
    && h('div', { class: 'state failed' }, t('The broker deleted {n} unread {n|message|messages}.', { n: s.lost_messages })),
  s.error && h('div', { class: 'state failed' },
    rich('{error} (began {time})', { error: verbatim(s.error.message), time: when(s.failing_since) })),
  s.error?.remedy && h('div', { class: 'faint', translate: 'no' }, s.error.remedy),
];

class Sources extends AdminPage {
  #body = h('div', {}, loading());
  #table = dataTable({
    label: t('Sources'), key: (/** @type {Source} */ s) => `${s.tenant}/${s.name}`, columns: [
      { title: t('broker::Source'), cell: (s) => s.name, verbatim: true },
      { title: t('Tenant'), cell: (s) => s.tenant, class: 'wide-only', verbatim: true },
      { title: t('State'), cell: (s) => (s.status === 'running' ? state('completed', stateName(s.status)) : state(s.status)) },
      { title: t('Tasks'), cell: (s) => count(s.tasks), class: 'number wide-only' },
      { title: t('Invalid messages'), cell: (s) => count(s.invalid_messages), class: 'number wide-only' },
      { title: t('Behind'), class: 'number',
        cell: (s) => (s.behind === undefined ? h('span', { class: 'faint', title: t('The number is unknown.') }, '–') : count(s.behind)) },
      { title: t('Rate'), cell: (s) => t('{n}/s', { n: s.rate }), class: 'number wide-only' },
      { title: t('broker::Topic'), cell: topic, class: 'wraps' },
      ...(may('admin', true) ? [{ title: t('Actions'), cell: (/** @type {Source} */ s) => this.#actions(s) }] : []),
    ],
  });

  build() {
    const create = may('admin', true) && primary(t('Create a source…'), () => this.#create());
    this.append(heading(t('Sources'), create, pauseButton()), this.errors, this.#body);
    this.watch(3, this.#body, async (signal) => {
      const { sources } = await get('sources', {}, signal);
      if (sources.length) {
        if (!this.#table.isConnected) this.#body.replaceChildren(this.#table);
        this.#table.rows = sources;
        return;
      }
      this.#body.replaceChildren(empty(
        t('There are no sources. A source creates a task for each message of Kafka, RabbitMQ, Redis, NATS or RocketMQ.'),
        t('Allow the host with broker.allow in the configuration of all nodes first. Then create a source here or from a terminal:'),
        command("autoglm source create orders kafka://kafka.internal/orders --prompt 'Classify: {text}'")));
    });
  }

  /** @param {Source} s */
  #actions(s) {
    const { name, tenant } = s;
    const [label, verb, done] = s.status === 'paused' || s.status === 'stopped'
      ? [t('Resume'), 'resume', t('{name} continues where it stopped.', { name })]
      : [t('Pause'), 'pause', t('{name} reads nothing until you resume it.', { name })];
    return [
      button(label, () => this.act(() => send('POST', `${at('sources', name)}/${verb}`, undefined, { tenant }), done), name),
      button(t('Delete…'), () => this.#delete(s), name),
    ];
  }

  /** @param {Source} s */
  async #delete({ name, url, tenant }) {
    const text = t('It stops reading {url}. Its tasks and its consumer group are kept. Open requests get no reply.', { url });
    await ask({ title: t('Delete the source {name}?', { name }), action: t('Delete'), danger: true, text, act: async () => {
      await send('DELETE', at('sources', name), undefined, { tenant });
      say(t('{name} is deleted.', { name }));
    } });
    this.reload();
  }

  async #create() {
    const details = h('details', {}, h('summary', {}, t('Password and other settings')), h('div', { class: 'pairs' }, more.map(field)));
    await ask({ title: t('Create a source'), action: t('Create'), text: [...basics.map(field), details], act: async (v) => {
      const task = v.prompt || v.model ? filled(v, ['prompt', 'model']) : undefined;
      await send('POST', 'sources', { ...filled(v, ['name', 'url', 'password_env', 'password_file', 'group', 'from', 'invalid', 'id_from']), task }, { tenant: v.tenant?.trim() });
      say(t('{name} is created.', { name: v.name }));
    } });
    this.reload();
  }
}

customElements.define('ag-page-sources', Sources);
