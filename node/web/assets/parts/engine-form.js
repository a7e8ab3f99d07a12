// The settings of an engine as a form, and the questions before its model is changed.

import { plural } from '../lib/admin.js';
import { at, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { onlyHere, source, specOf } from '../lib/engines.js';
import { ask, field, say } from './dialog.js';

/** @typedef {import('./dialog.js').Field} Field */
/** @typedef {import('../lib/engines.js').Engine} Engine */

/** @type {Record<string, { title: string, fields: Field[] }>} what an engine is made of */
const kinds = {
  url: { title: 'A server with an OpenAI-compatible API', fields: [
    { name: 'url', label: 'URL', required: true, placeholder: 'http://gpu:8000/v1' },
    { name: 'api_key_env', label: 'Environment variable with its API key', placeholder: 'ENGINE_KEY', hint: 'A variable of the node. Its name must start with ENGINE_.' },
  ] },
  path: { title: 'A GGUF file of a GLM model', fields: [{ name: 'path', label: 'File on the machine of the node', required: true, placeholder: '/models/glm-9b.gguf' }] },
  preset: { title: 'A server that the node starts', fields: [
    { name: 'preset', label: 'Server', options: [['vllm', 'vLLM'], ['sglang', 'SGLang'], ['llama-server', 'llama-server']], hint: 'model.allowed_commands in the configuration of the node must permit it.' },
    { name: 'path', label: 'Model file or folder on the machine of the node', required: true, placeholder: '/models/glm-32b' },
    { name: 'gpu', label: 'GPUs (CUDA_VISIBLE_DEVICES)', placeholder: '0,1' },
  ] },
};

/** @type {Field[]} */
const more = [
  { name: 'models', label: 'Model names', placeholder: 'glm-9b', hint: 'What tasks call it. Empty: the name of the engine, or what the server lists. Separate several with commas.' },
  { name: 'aliases', label: 'Other names for the first model', placeholder: 'fast, small' },
  { name: 'default', label: 'Tasks without a model', options: [['', 'Only if no other engine of the node takes them'], ['yes', 'This engine takes them'], ['no', 'This engine does not take them']] },
  { name: 'slots', label: 'Parallel requests of each process', type: 'number' },
  { name: 'ctx', label: 'Context size in tokens', type: 'number' },
  { name: 'concurrency', label: 'Maximum parallel requests', type: 'number' },
  { name: 'input', label: 'Price of a million input tokens', type: 'number' },
  { name: 'output', label: 'Price of a million output tokens', type: 'number' },
  { name: 'currency', label: 'Currency of the prices', placeholder: 'USD' },
];

const options = () => h('details', {}, h('summary', {}, 'More settings'), h('div', { class: 'pairs' }, more.map(field)));

/**
 * @param {string[]} nodes names
 * @param {string} [chosen]
 */
const nodeField = (nodes, chosen = 'all') => (nodes.length > 1 ? [field({ name: 'node', label: 'Node', value: chosen, options: [['all', `All ${nodes.length} nodes`], ...nodes.map((n) => /** @type {[string, string]} */ ([n, n]))] })] : []);

/** @param {string[]} nodes names */
export async function load(nodes) {
  const fields = h('div');
  const draw = (/** @type {string} */ kind) => fields.replaceChildren(...(kinds[kind]?.fields ?? []).map(field));
  const kind = field({ name: 'kind', label: 'Engine', options: Object.entries(kinds).map(([k, v]) => [k, v.title]) });
  kind.addEventListener('change', (event) => draw(/** @type {HTMLSelectElement} */ (event.target).value));
  draw('url');
  return ask({ title: 'Load an engine', action: 'Load', text: [
    field({ name: 'name', label: 'Name', required: true, placeholder: 'glm-9b' }), kind, fields, ...nodeField(nodes), options(),
    h('p', { class: 'faint' }, 'It takes tasks after it has answered a test request. It is loaded again when the node restarts.'),
  ], act: async (v) => {
    await send('POST', 'engines', { name: v.name?.trim(), node: v.node, spec: specOf(v) });
    say(`${v.name} is loading.`);
  } });
}

/**
 * Asks for another model in an engine's place, or beside it.
 * @param {Engine} e
 * @param {string[]} nodes that have the engine
 * @param {boolean} canary
 */
export async function swap(e, nodes, canary) {
  const from = e.spec.url ? { name: 'url', label: 'URL of the new model', value: e.spec.url } : { name: 'path', label: 'New model file on the machine of the node', value: e.spec.path };
  return ask({ title: canary ? `Try a new model for ${e.name}` : `Replace the model of ${e.name}`, action: canary ? 'Start the canary' : 'Replace', fields: [], text: [
    h('p', {}, canary ? 'The new model runs beside the old one and gets a part of the tasks, until you promote it or roll back.'
      : 'The new model starts beside the old one, so both need memory. It takes over after it has answered a test request. Running requests end on the old model. If the new one does not start, nothing changes.'),
    field({ ...from, required: true }), field({ name: 'models', label: 'Model names', value: e.spec.models?.join(', '), hint: canary ? 'It must serve a model of the old one.' : 'Empty: unchanged.' }),
    ...(canary ? [field({ name: 'canary', label: 'At most this percentage of the tasks', type: 'number', value: '10', required: true })] : []), ...nodeField(nodes, nodes.length > 1 ? 'all' : e.node),
  ], act: async (v) => {
    await send('POST', `${at('engines', e.name)}/swap`, { node: v.node ?? e.node, canary: canary ? Number(v.canary) : undefined, spec: specOf(v) });
    say(`${e.name}: the new model is starting.`);
  } });
}

/** @param {Engine} e @param {string[]} nodes with this canary */
export async function promote(e, nodes) {
  return ask({ title: `Promote version ${e.canary?.version} of ${e.name}`, action: 'Promote', text: [
    h('p', {}, `It gets at most ${e.canary?.percent} % of the tasks now. With all tasks, it replaces version ${e.version}, which can return at once for ten minutes.`),
    field({ name: 'percent', label: 'Part of the tasks', options: [['0', 'All: replace the old model'], ...[5, 10, 25, 50, 75, 90].map((p) => /** @type {[string, string]} */ ([String(p), `At most ${p} %`]))] }), ...nodeField(nodes),
  ], act: async (v) => {
    await send('POST', `${at('engines', e.name)}/promote`, { node: v.node ?? e.node, percent: Number(v.percent) || undefined });
    say(`${e.name}: changed.`);
  } });
}

/** @param {Engine} e @param {string[]} nodes that can go back */
export async function rollback(e, nodes) {
  const text = e.canary ? `Version ${e.canary.version} stops, and version ${e.version} gets all tasks again.`
    : `Version ${e.former?.version} (${source(e.former?.spec)}) replaces version ${e.version}${e.former?.loaded ? ' at once, since it is still loaded' : ' after it is loaded again'}. A second rollback reverses this one.`;
  return ask({ title: e.canary ? `End the canary of ${e.name}?` : `Roll ${e.name} back?`, action: e.canary ? 'End the canary' : 'Roll back', text: [h('p', {}, text), ...nodeField(nodes)], act: async (v) => {
    await send('POST', `${at('engines', e.name)}/rollback`, { node: v.node ?? e.node });
    say(`${e.name}: the former model returns.`);
  } });
}

/**
 * @param {Engine} e
 * @param {Engine[]} all of the cluster
 */
export async function unload(e, all) {
  const nodes = all.filter((x) => x.name === e.name).map((x) => x.node);
  const lost = onlyHere(e, all);
  return ask({ title: `Unload ${e.name}?`, action: 'Unload', danger: true, text: [
    h('p', {}, `${e.in_flight ? `${plural(e.in_flight, 'running request')} end first. ` : ''}Tasks that wait for it go to other engines.`),
    lost.length > 0 && h('p', { class: 'state failed' }, `No other engine serves ${lost.join(', ')}: tasks for it will wait.`),
    e.source === 'configuration' && h('p', { class: 'faint' }, 'It is in the configuration file, so the node loads it again when it restarts.'), ...nodeField(nodes, e.node),
  ], act: async (v) => {
    await send('DELETE', at('engines', e.name), undefined, { node: v.node ?? e.node });
    say(`${e.name} is being unloaded.`);
  } });
}
