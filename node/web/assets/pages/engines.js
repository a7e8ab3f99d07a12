// The engines of all nodes: what they serve, how busy they are, and why one gets no tasks. With an id NODE/NAME: one engine.

import { AdminPage, primary } from '../lib/admin.js';
import { get } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { source, sum, tally } from '../lib/engines.js';
import { bytes, commas, compact, count, duration, percent, state, stateName, when } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';
import { facts, heading, pauseButton, section } from '../lib/page.js';
import { to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { load, promote, rollback, swap, unload } from '../parts/engine-form.js';
import { command, empty, loading } from '../parts/notice.js';
import { demandNote, demandState } from '../parts/on-demand.js';

/** @typedef {import('../lib/engines.js').Engine} Engine */
/** @typedef {import('../lib/engines.js').Process} Process */
/** @typedef {import('../lib/engines.js').Tally} Tally */

/** @type {Record<string, string>} */
const changes = {
  load: t('change::load'), swap: t('change::swap'), canary: t('change::canary'), promote: t('change::promotion'),
  rollback: t('change::rollback'), unload: t('change::unload'),
};

class Engines extends AdminPage {
  /** @type {Engine[]} */
  #all = [];
  #silent = h('div', { role: 'status' });
  #body = h('div', {}, loading());
  #actions = h('div', { class: 'right' });
  #about = h('dl', { class: 'facts' });
  #trial = h('section');
  #table = dataTable({
    label: t('Engines'), key: (/** @type {Engine} */ e) => `${e.node}/${e.name}`, link: (e) => ['engines', `${e.node}/${e.name}`],
    columns: [
      { title: t('Engine'), cell: (e) => e.name, verbatim: true },
      { title: t('Node'), cell: (e) => e.node, class: 'id', verbatim: true },
      { title: t('State'), cell: (e) => stateOf(e) },
      { title: t('Models'), cell: (e) => names(e.models) },
      { title: t('Requests'), cell: (e) => requests(e.in_flight, sum(e.engines, (p) => p.limit)), class: 'number' },
      { title: t('Queued'), cell: (e) => count(sum(e.engines, (p) => p.claimed_ahead)), class: 'number' },
      { title: t('Tokens/s'), cell: (e) => compact(Math.round(e.tokens_per_second)), class: 'number' },
      { title: t('Mean time'), cell: (e) => timeOf(tally(e.engines)), class: 'number wide-only' },
      { title: t('engine::Answers'), cell: (e) => count(tally(e.engines).answered), class: 'number wide-only' },
      { title: t('engine::Errors'), cell: (e) => errorsOf(tally(e.engines)), class: 'number' },
      { title: t('Remarks'), cell: remark, class: 'wraps' },
    ],
  });
  #processes = dataTable({
    label: t('Processes'), key: (/** @type {Process} */ p) => p.name, columns: [
      { title: t('Process'), cell: (p) => p.name, verbatim: true },
      { title: t('State'), cell: circuit },
      { title: t('Requests'), cell: (p) => requests(p.in_flight, p.limit), class: 'number' },
      { title: t('Queued'), cell: (p) => count(p.claimed_ahead), class: 'number' },
      { title: t('Mean time'), cell: timeOf, class: 'number' },
      { title: t('engine::Answers'), cell: (p) => count(p.answered), class: 'number' },
      { title: t('engine::Errors'), cell: errorsOf, class: 'number' },
      { title: t('Restarts'), cell: (p) => count(p.restarts), class: 'number' },
      { title: t('Latest problem'), cell: (p) => p.reason ?? '', class: 'wraps', verbatim: true },
    ],
  });
  #versions = dataTable({
    label: t('Comparison of the canary'), key: (/** @type {Tally & { version: string, from: string }} */ v) => v.version, columns: [
      { title: t('Version'), cell: (v) => v.version },
      { title: t('Origin'), cell: (v) => v.from, verbatim: true },
      { title: t('engine::Answers'), cell: (v) => count(v.answered), class: 'number' },
      { title: t('engine::Errors'), cell: errorsOf, class: 'number' },
      { title: t('Mean time'), cell: timeOf, class: 'number' },
    ],
  });

  build() {
    const id = this.route.id;
    if (id) {
      const cut = id.indexOf('/');
      const title = heading(rich('{engine} on {node}', { engine: verbatim(id.slice(cut + 1)), node: verbatim(id.slice(0, cut)) }));
      title.lastElementChild?.replaceWith(this.#actions);
      this.append(h('a', { href: to('engines') }, t('← All engines')), title);
    } else {
      const add = async () => {
        if (await load(await this.#nodes())) this.reload();
      };
      this.append(heading(t('Engines'), may('admin', true) && primary(t('Load an engine…'), add), pauseButton()));
    }
    this.append(this.errors, this.#silent, this.#body);
    this.watch(2, this.#body, (signal) => this.#load(signal));
  }

  changed() {
    this.#draw();
  }

  async #nodes() {
    const { members } = await get('cluster');
    return members.filter((/** @type {{ state: string }} */ m) => m.state !== 'gone').map((/** @type {{ name: string }} */ m) => m.name);
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const { engines, silent } = await get('engines', {}, signal);
    this.#all = engines;
    fill(this.#silent, Object.entries(silent ?? {}).map(([node, why]) =>
      h('p', { class: 'state failed wraps' }, rich('{node} did not answer: {reason}', { node: verbatim(node), reason: verbatim(why) }))));
    this.#draw();
  }

  #draw() {
    if (this.route.id) {
      this.#one(this.#all.find((e) => `${e.node}/${e.name}` === this.route.id));
      return;
    }
    const node = this.route.query.get('node');
    const rows = this.#all.filter((e) => !node || e.node === node);
    if (!rows.length) {
      this.#body.replaceChildren(empty(node ? t('{node} has no engines.', { node }) : t('There are no engines, so tasks wait.'),
        may('admin', true) ? t('Load one here, or from a terminal:') : t('Ask the operator to load one:'),
        command('autoglm model load glm-9b --path /models/glm-9b.gguf')));
      return;
    }
    if (!this.#table.isConnected) this.#body.replaceChildren(h('p', { hidden: true }), this.#table);
    const note = /** @type {HTMLElement} */ (this.#body.firstElementChild);
    note.hidden = !node;
    if (node) fill(note, t('Only the engines of {node} are shown.', { node }), ' ', allEngines());
    this.#table.rows = rows;
  }

  /** @param {Engine | undefined} e */
  #one(e) {
    if (!e) {
      this.#actions.replaceChildren();
      fill(this.#body, empty(t('This engine does not exist any more, or its node does not answer.'), h('p', {}, allEngines())));
      return;
    }
    if (!this.#processes.isConnected) this.#body.replaceChildren(this.#about, this.#trial, section(t('Processes'), null, this.#processes));
    this.#offer(e);
    fill(this.#about, factsOf(e));
    this.#processes.rows = e.engines;
    const canary = e.canary;
    this.#trial.hidden = !canary;
    if (!canary) return;
    if (!this.#versions.isConnected) {
      this.#trial.append(h('div', { class: 'section-head' }, h('h2', {}, t('Canary')), h('span', { class: 'faint' })), this.#versions);
    }
    fill(/** @type {Element} */ (this.#trial.querySelector('span')),
      rich('Version {version} gets at most {n} % of the tasks (began {time}).',
        { version: canary.version, n: canary.percent, time: when(canary.since) }));
    this.#versions.rows = [
      { version: t('{version}, current', { version: e.version }), from: source(e.spec), ...(canary.beside ?? tally(e.engines)) },
      { version: t('{version}, canary', { version: canary.version }), from: source({ ...e.spec, ...canary.spec }),
        ...tally(canary.engines) },
    ];
  }

  /** @param {Engine} e */
  #offer(e) {
    const key = JSON.stringify([e.state, e.canary?.version, e.former?.version, e.change?.state]);
    if (!may('admin', true) || this.#actions.dataset.shown === key) return;
    this.#actions.dataset.shown = key;
    const now = () => /** @type {Engine} */ (this.#all.find((x) => x.node === e.node && x.name === e.name) ?? e);
    const nodes = (/** @type {(x: Engine) => unknown} */ fits = () => true) => this.#all.filter((x) => x.name === e.name && fits(x)).map((x) => x.node);
    const offer = (/** @type {string} */ text, /** @type {() => Promise<boolean>} */ go) => h('button', { type: 'button', onclick: async () => { if (await go()) this.reload(); } }, text);
    const offers = e.canary ? [
      offer(t('Promote…'), () => promote(now(), nodes((x) => x.canary))),
      offer(t('End the canary…'), () => rollback(now(), nodes((x) => x.canary))),
    ] : [
      e.state !== 'failed' && offer(t('Replace the model…'), () => swap(now(), nodes(), false)),
      e.state !== 'failed' && !e.spec.on_demand && offer(t('Try a canary…'), () => swap(now(), nodes(), true)),
      e.former && offer(t('Roll back…'), () => rollback(now(), nodes((x) => x.former))),
    ];
    this.#actions.replaceChildren(...(e.change?.state === 'running' ? [] : offers.filter((x) => x instanceof Node)),
      offer(t('Unload…'), () => unload(now(), this.#all)), pauseButton());
  }
}

const allEngines = () => h('a', { href: to('engines') }, t('Show all engines'));

/** @param {Engine} e */
function factsOf(e) {
  const { gpu, workers, slots, ctx, concurrency, temperature, memory, cost: price } = e.spec;
  const settings = Object.entries({ gpu, workers, slots, ctx, concurrency, temperature, memory }).filter(([, value]) => value);
  const demand = e.engines[0]?.on_demand;
  const limits = e.engines[0]?.limits;
  return facts([
    [t('State'), stateOf(e)],
    [t('Remarks'), e.reason ? verbatim(e.reason) : demand?.state !== 'loaded' && demand && demandNote(demand)],
    [t('On demand'), demand && commas([t('loaded {n} {n|time|times}', { n: demand.loads ?? 0 }),
      demand.load_seconds && t('{length} for each load', { length: duration(demand.load_seconds) }),
      demand.memory_bytes && t('{size} of memory', { size: bytes(demand.memory_bytes) })])],
    [t('Latest change'), e.change && commas([changeOf(e.change), when(e.change.ended ?? e.change.at)])],
    [t('No longer served'),
      e.change?.lost && commas(e.change.lost.map((m) => (m === 'default' ? t('Tasks without a model') : verbatim(m))))],
    [t('Models'), names(e.models)],
    [t('Tasks without a model'), e.default === false ? t('This engine does not take them') : t('This engine takes them')],
    [t('Origin'), commas([verbatim(source(e.spec)), e.source === 'loaded' ? t('loaded at run time') : t('in the configuration file')])],
    [t('Version'), e.version],
    [t('Speed'), t('{n} tokens per second', { n: compact(Math.round(e.tokens_per_second)) })],
    [t('Settings'), settings.length > 0 && verbatim(settings.map((pair) => pair.join(' ')).join(', '))],
    [t('Price'), price && t('{input} for a million input tokens, {output} for a million output tokens',
      { input: exactPrice(price.input, price.currency), output: exactPrice(price.output, price.currency) })],
    [t('Resource limits'), limits && verbatim(limits)],
    [t('Rollback'), e.former && rollbackOf(e.former)],
  ]);
}

/**
 * A price is shown as it was set, without rounding.
 * @param {number} [amount]
 * @param {string} [currency]
 */
const exactPrice = (amount = 0, currency = '') => `${amount} ${currency}`.trim();

/** @param {NonNullable<Engine['change']>} c */
function changeOf(c) {
  const change = changes[c.what] ?? verbatim(c.what);
  if (c.state === 'running') return rich('{change} in progress', { change });
  if (c.state !== 'failed') return change;
  return h('span', { class: 'state failed wraps' }, rich('{change} failed: {error}', { change, error: verbatim(c.error) }));
}

/** @param {NonNullable<Engine['former']>} former */
function rollbackOf(former) {
  const values = { version: former.version, source: verbatim(source(former.spec)), time: when(former.until) };
  return former.loaded ? rich('to version {version} ({source}), at once; it is unloaded {time}', values)
    : rich('to version {version} ({source}), which is loaded again first', values);
}

/** @param {string[]} models */
const names = (models) => (models.length ? commas(models.map((m) => (m === '*' ? t('any model') : verbatim(m)))) : '–');

/** @param {number} used @param {number} limit */
const requests = (used, limit) => t('{used} of {limit}', { used, limit });

/** @param {Tally} counts */
const timeOf = (counts) => (counts.answered ? duration(counts.mean_seconds) : '–');

/** @param {Tally} counts */
const errorsOf = ({ failed, answered }) =>
  (failed ? h('span', { class: 'state failed' }, `${count(failed)} (${percent(failed, failed + answered)})`) : '0');

/** Why a process gets no tasks, or that it does. @param {Process} p */
function circuit(p) {
  if (p.circuit === 'open') {
    const next = Date.parse(p.paused_until ?? '') > Date.now() && rich('next try {time}', { time: when(p.paused_until) });
    return commas([state('failed', t('circuit open')), next]);
  }
  if (p.circuit === 'half-open') return state('pending', t('circuit half-open: one test task'));
  if (p.refuses) return state('pending', t('refuses requests'));
  return p.healthy ? demandState(p.on_demand) ?? state('ready') : state('down');
}

/** @param {Engine} e */
function stateOf(e) {
  if (e.change?.state === 'running') {
    return state('running', { load: stateName('loading'), unload: stateName('unloading') }[e.change.what] ?? t('state::changing'));
  }
  const open = e.engines.filter((p) => p.circuit === 'open').length;
  if (e.state !== 'ready' && !open) return state(e.state);
  const all = e.engines.length;
  if (open) return state('failed', open < all ? t('circuit open for {n} of {all}', { n: open, all }) : t('circuit open'));
  if (e.engines.some((p) => p.refuses || p.circuit === 'half-open')) return state('pending', t('refuses requests'));
  return e.canary ? state('running', t('ready, canary {n} %', { n: e.canary.percent })) : state('ready');
}

/** What an operator should know of an engine, in a line. @param {Engine} e */
function remark(e) {
  if (e.change?.state === 'failed') return changeOf(e.change);
  const first = e.engines[0];
  if (first?.on_demand && first.healthy) return demandNote(first.on_demand);
  return verbatim(e.reason || (e.state !== 'ready' && e.engines.find((p) => p.reason)?.reason));
}

customElements.define('ag-page-engines', Engines);
