// The settings of an engine as a form, and the questions before its model is changed.

import { at, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { onlyHere, source, specOf } from '../lib/engines.js';
import { sentences } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { ask, field, say } from './dialog.js';

/** @typedef {import('./dialog.js').Field} Field */
/** @typedef {import('../lib/engines.js').Engine} Engine */

/** @type {Field} */
const onDemand = { name: 'on_demand', type: 'checkbox', label: t('Load on demand: only while tasks need it, in turn with other models') };

/** @type {Record<string, { title: string, fields: Field[] }>} what an engine is made of */
const kinds = {
  url: { title: t('A server with an OpenAI-compatible API'), fields: [
    { name: 'url', label: 'URL', required: true, example: 'http://gpu:8000/v1' },
    { name: 'api_key_env', label: t('Environment variable with its API key'), example: 'ENGINE_KEY',
      hint: t('A variable of the node. Its name must start with ENGINE_.') },
  ] },
  path: { title: t('A GGUF file, or a model of a hub'), fields: [
    { name: 'path', label: t('File on the machine of the node, or OWNER/REPO'), required: true, example: '/models/glm-9b.gguf' }, onDemand,
  ] },
  preset: { title: t('A server that the node starts'), fields: [
    { name: 'preset', label: t('Server'), options: [['vllm', 'vLLM'], ['sglang', 'SGLang'], ['llama-server', 'llama-server']],
      hint: t('model.allowed_commands in the configuration of the node must permit it.') },
    { name: 'path', label: t('Model file or folder on the machine of the node'), required: true, example: '/models/glm-32b' },
    { name: 'gpu', label: t('GPUs (CUDA_VISIBLE_DEVICES)'), example: '0,1' }, onDemand,
    { name: 'memory', label: t('Memory that it needs, if it is loaded on demand'), example: '8GiB' },
  ] },
};

/** @type {Field[]} */
const more = [
  { name: 'models', label: t('Model names'), example: 'glm-9b',
    hint: t('What tasks call it. Empty: the name of the engine, or what the server lists. Separate several with commas.') },
  { name: 'aliases', label: t('Other names for the first model'), example: 'fast, small' },
  { name: 'default', label: t('Tasks without a model'), options: [['', t('Only if no other engine of the node takes them')],
    ['yes', t('This engine takes them')], ['no', t('This engine does not take them')]] },
  { name: 'slots', label: t('Parallel requests of each process'), type: 'number' },
  { name: 'ctx', label: t('Context size in tokens'), type: 'number' },
  { name: 'concurrency', label: t('Maximum parallel requests'), type: 'number' },
  { name: 'input', label: t('Price of a million input tokens'), type: 'number' },
  { name: 'output', label: t('Price of a million output tokens'), type: 'number' },
  { name: 'currency', label: t('Currency of the prices'), example: 'USD' },
];

const options = () => h('details', {}, h('summary', {}, t('More settings')), h('div', { class: 'pairs' }, more.map(field)));

/**
 * @param {string[]} nodes names
 * @param {string} [chosen]
 */
function nodeField(nodes, chosen = 'all') {
  if (nodes.length < 2) return [];
  const each = nodes.map((n) => /** @type {[string, string]} */ ([n, n]));
  return [field({ name: 'node', label: t('Node'), value: chosen, options: [['all', t('All {n} nodes', { n: nodes.length })], ...each] })];
}

/** @param {string[]} nodes names */
export async function load(nodes) {
  const fields = h('div');
  const draw = (/** @type {string} */ kind) => fields.replaceChildren(...(kinds[kind]?.fields ?? []).map(field));
  const kind = field({ name: 'kind', label: t('Engine'), options: Object.entries(kinds).map(([k, v]) => [k, v.title]) });
  kind.addEventListener('change', (event) => draw(/** @type {HTMLSelectElement} */ (event.target).value));
  draw('url');
  return ask({ title: t('Load an engine'), action: t('engine::Load'), text: [
    field({ name: 'name', label: t('Name'), required: true, example: 'glm-9b' }), kind, fields, ...nodeField(nodes), options(),
    h('p', { class: 'faint' }, t('It takes tasks after it has answered a test request. It is loaded again when the node restarts.')),
  ], act: async (v) => {
    await send('POST', 'engines', { name: v.name?.trim(), node: v.node, spec: specOf(v) });
    say(v.on_demand ? t('{name} is created.', { name: v.name }) : t('{name} is loading.', { name: v.name }));
  } });
}

/**
 * Asks for another model in an engine's place, or beside it.
 * @param {Engine} e
 * @param {string[]} nodes that have the engine
 * @param {boolean} canary
 */
export async function swap(e, nodes, canary) {
  const { name, spec } = e;
  const from = spec.url ? { name: 'url', label: t('URL of the new model'), value: spec.url }
    : { name: 'path', label: t('New model file on the machine of the node'), value: spec.path };
  const title = canary ? t('Try a new model for {name}', { name }) : t('Replace the model of {name}', { name });
  return ask({ title, action: canary ? t('Start the canary') : t('model::Replace'), text: [
    h('p', {}, canary ? t('The new model runs beside the old one and gets a part of the tasks, until you promote it or roll back.')
      : sentences(t('The new model starts beside the old one, so both need memory. It takes over after it has answered a test request.'),
        t('Running requests end on the old model. If the new one does not start, nothing changes.'))),
    field({ ...from, required: true }),
    field({ name: 'models', label: t('Model names'), value: spec.models?.join(', '),
      hint: canary ? t('It must serve a model of the old one.') : t('Empty: unchanged.') }),
    canary && field({ name: 'canary', label: t('At most this percentage of the tasks'), type: 'number', value: '10', required: true }),
    ...nodeField(nodes),
  ], act: async (v) => {
    await send('POST', `${at('engines', e.name)}/swap`, { node: v.node ?? e.node, canary: canary ? Number(v.canary) : undefined, spec: specOf(v) });
    say(t('The new model of {name} is starting.', { name }));
  } });
}

/** @param {Engine} e @param {string[]} nodes with this canary */
export async function promote(e, nodes) {
  const values = { name: e.name, next: e.canary?.version, n: e.canary?.percent, version: e.version };
  const parts = [5, 10, 25, 50, 75, 90].map((n) => /** @type {[string, string]} */ ([String(n), t('At most {n} %', { n })]));
  return ask({ title: t('Promote version {next} of {name}', values), action: t('Promote'), text: [
    h('p', {}, sentences(t('It gets at most {n} % of the tasks now.', values),
      t('With all tasks, it replaces version {version}, which can return at once for ten minutes.', values))),
    field({ name: 'percent', label: t('Part of the tasks'), options: [['0', t('All: replace the old model')], ...parts] }),
    ...nodeField(nodes),
  ], act: async (v) => {
    await send('POST', `${at('engines', e.name)}/promote`, { node: v.node ?? e.node, percent: Number(v.percent) || undefined });
    say(t('{name} is changed.', values));
  } });
}

/** @param {Engine} e @param {string[]} nodes that can go back */
export async function rollback(e, nodes) {
  const values = { name: e.name, version: e.version, next: e.canary?.version, former: e.former?.version, source: source(e.former?.spec) };
  const back = e.former?.loaded ? t('Version {former} ({source}) replaces version {version} at once, since it is still loaded.', values)
    : t('Version {former} ({source}) replaces version {version} after it is loaded again.', values);
  const [title, action, text] = e.canary
    ? [t('End the canary of {name}?', values), t('End the canary'),
      t('Version {next} stops, and version {version} gets all tasks again.', values)]
    : [t('Roll {name} back?', values), t('Roll back'), sentences(back, t('A second rollback reverses this one.'))];
  return ask({ title, action, text: [h('p', {}, text), ...nodeField(nodes)], act: async (v) => {
    await send('POST', `${at('engines', e.name)}/rollback`, { node: v.node ?? e.node });
    say(t('{name} returns to its former model.', values));
  } });
}

/**
 * @param {Engine} e
 * @param {Engine[]} all of the cluster
 */
export async function unload(e, all) {
  const nodes = all.filter((x) => x.name === e.name).map((x) => x.node);
  const lost = onlyHere(e, all);
  return ask({ title: t('Unload {name}?', { name: e.name }), action: t('Unload'), danger: true, text: [
    h('p', {}, sentences(e.in_flight > 0 && t('{n} running {n|request ends|requests end} first.', { n: e.in_flight }),
      t('Tasks that wait for it go to other engines.'))),
    lost.length > 0 && h('p', { class: 'state failed wraps' },
      t('No other engine serves {models}: tasks for it will wait.', { models: lost.join(', ') })),
    e.source === 'configuration'
      && h('p', { class: 'faint' }, t('It is in the configuration file, so the node loads it again when it restarts.')),
    ...nodeField(nodes, e.node),
  ], act: async (v) => {
    await send('DELETE', at('engines', e.name), undefined, { node: v.node ?? e.node });
    say(t('{name} is being unloaded.', { name: e.name }));
  } });
}
