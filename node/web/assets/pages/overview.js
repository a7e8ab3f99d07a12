// How the cluster works now: counts, rates, times, queues, engines, failures.

import { fill, h, verbatim } from '../lib/dom.js';
import { get } from '../lib/api.js';
import { brief, compact, cost, count, duration, errorKind, excerpt, state, stateCount } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { heading, Page, pauseButton, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { lineChart } from '../parts/line-chart.js';
import { command, empty, loading } from '../parts/notice.js';
import { demandNote, demandState } from '../parts/on-demand.js';

/**
 * @typedef {{ model: string, priority: number, waiting: number, warning?: string,
 *   engines?: Process[] }} Queue engines are those that are known to serve its model
 */
/** @typedef {import('../lib/engines.js').Process} Process */
/** @typedef {{ name: string, state: string, error?: string, engines: Process[] }} Member */
/** @typedef {{ node?: string, engine?: Process }} EngineRow A node that is down has no engine. */
/** @typedef {{ kind: string, model: string, tenant?: string, count: number, message: string, example: string }} Group */
/** @typedef {(number | null)[]} Values */
/**
 * @typedef {{ start: string, step_seconds: number, submitted: Values, completed: Values,
 *   failed: Values, input_tokens: Values, output_tokens: Values, cost: Values, currency?: string,
 *   phases: Record<string, { p50: Values, p95: Values }> }} Stats
 */

const reasonsEvery = 20; // seconds: the node reads failed tasks for it
const spans = [['5m', t('Last 5 minutes')], ['15m', t('Last 15 minutes')], ['1h', t('Last hour')]];
const states = ['pending', 'running', 'completed', 'failed', 'cancelled'];

class Overview extends Page {
  #counts = h('div', { class: 'tabs' });
  #body = h('div', {}, loading());
  #tasks = lineChart(t('Tasks per second'), compact);
  #times = lineChart(t('Median time of a task'), duration);
  #tokens = lineChart(t('Tokens per second'), compact);
  #cost = lineChart(t('Cost per hour'), cost);
  #noneFailed = h('span', { class: 'faint' }, t('No task has failed.'));
  #reasons = dataTable({
    label: t('Failures'), key: (/** @type {Group} */ g) => `${g.kind} ${g.model} ${g.tenant ?? ''}`, columns: [
      { title: t('Error'),
        cell: (g) => h('a', { href: to('tasks', '', { state: 'failed', error: g.kind, model: g.model }) }, errorKind(g.kind)) },
      { title: t('Model'), cell: (g) => g.model, verbatim: true },
      { title: t('Tasks'), cell: (g) => count(g.count), class: 'number' },
      { title: t('Latest message'),
        cell: (g) => h('a', { href: to('tasks', g.example) }, excerpt(brief(g.message), g.message)), class: 'long' },
    ],
  });
  #queues = dataTable({
    label: t('Waiting tasks'), key: (/** @type {Queue} */ q) => `${q.model} ${q.priority}`, columns: [
      { title: t('Model'), cell: (q) => h('a', { href: to('tasks', '', { state: 'pending', model: q.model }) }, q.model), verbatim: true },
      { title: t('Priority'), cell: (q) => q.priority, class: 'number' },
      { title: t('Tasks'), cell: (q) => count(q.waiting), class: 'number' },
      { title: t('Remarks'), cell: queueNote, class: 'wraps' },
    ],
  });
  #engines = dataTable({
    label: t('Engines'), key: engineName, columns: [
      { title: t('Engine'), cell: engineName, verbatim: true },
      { title: t('State'), cell: (row) => engineState(row.engine) },
      { title: t('Requests'), cell: (row) => row.engine && requests(row.engine) },
      { title: t('Mean time'), cell: ({ engine }) => (engine?.mean_seconds ? duration(engine.mean_seconds) : '–'), class: 'number' },
      { title: t('Remarks'),
        cell: ({ engine }) => (engine?.healthy ? demandNote(engine.on_demand) : verbatim(engine?.reason)), class: 'wraps' },
    ],
  });
  /** @type {EngineRow[]} */
  #engineRows = [];
  /** @type {Queue[]} */
  #waiting = [];
  /** @type {string[]} without the nodes that were drained and then stopped */
  #expectedNodes = [];
  #capped = h('div');
  #noneWaits = h('span', { class: 'faint' }, t('No task waits.'));
  #queueSection = section(t('Waiting by model'), this.#noneWaits, this.#capped, this.#queues);
  #grouped = { failed: 0, at: 0 }; // what the reasons below were counted of
  #charts = h('div', { class: 'charts' }, this.#tasks, this.#times, this.#tokens, this.#cost);
  #span = h('select', { 'aria-label': t('Time of the charts'), onchange: () => go(to('overview', '', { since: this.#span.value })) },
    spans.map(([value, text]) => h('option', { value }, text)));
  /** @type {(() => void) | undefined} */
  #again;

  build() {
    this.append(heading(t('Overview'), this.#span, pauseButton()), this.#counts, this.#body, section(t('Engines'), null, this.#engines));
    this.#reasons.hidden = true;
    this.#span.value = this.#since;
    poll(this, 3, (signal) => this.#now(signal), this.stale);
    if (may('read', true)) poll(this, 4, (signal) => this.#all(signal));
    this.#again = poll(this, 5, (signal) => this.#history(signal));
  }

  changed() {
    this.#span.value = this.#since;
    this.#again?.();
  }

  get #since() {
    const since = this.route.query.get('since') ?? '';
    return spans.some(([value]) => value === since) ? since : '15m';
  }

  /** @param {AbortSignal} signal */
  async #now(signal) {
    const status = await get('status', {}, signal);
    const tasks = status.all_tasks ?? status.tasks;
    fill(this.#counts, states.map((s) => h('a', { href: to('tasks', '', { state: s }) }, stateCount(s, tasks[s] ?? 0))));
    this.#expectedNodes = status.nodes?.map((/** @type {Member} */ node) => node.name) ?? [];
    if (!may('read', true)) this.#showEngines(status.engines.map((/** @type {Process} */ engine) => ({ engine })));
    if (!states.some((s) => tasks[s])) {
      fill(this.#body, empty(t('There are no tasks yet.'), t('Submit one from a terminal:'),
        command("autoglm submit --prompt 'Normalise the amount: $1,234.56' --wait"),
        h('p', { class: 'more' }, h('a', { href: to('playground') }, t('Write a prompt')),
          h('a', { href: to('home') }, t('Clean a table')))));
      return;
    }
    if (!this.#charts.isConnected) {
      this.#body.replaceChildren(this.#charts, this.#queueSection,
        section(t('Failed in the last 24 hours'), this.#noneFailed, this.#reasons));
    }
    fill(this.#capped, status.capped && h('div', { class: 'notice bad' },
      rich('Tasks wait because of a budget. {link}', { link: h('a', { href: to('usage') }, t('Usage and budgets')) })));
    this.#noneWaits.hidden = status.queues.length > 0;
    this.#queues.hidden = !status.queues.length;
    this.#waiting = status.queues;
    this.#showEngines(this.#engineRows);
    const seen = this.#grouped;
    if (tasks.failed === seen.failed || Date.now() < seen.at + reasonsEvery * 1000) return;
    this.#grouped = { failed: tasks.failed, at: Date.now() };
    const { groups } = await get('dead/summary', { since: '24h' }, signal);
    this.#noneFailed.hidden = groups.length > 0;
    this.#reasons.hidden = !groups.length;
    this.#reasons.rows = groups;
  }

  /** The engines of all nodes, for the operator. @param {AbortSignal} signal */
  async #all(signal) {
    /** @type {{ members: Member[] }} */
    const { members } = await get('cluster', {}, signal);
    this.#showEngines(members.flatMap((m) => {
      if (m.state === 'gone' && !this.#expectedNodes.includes(m.name)) return [];
      if (m.state === 'gone' || m.error) return [{ node: m.name }];
      const engines = m.engines.filter((e) => e.endpoints.some((path) => path !== 'tool'));
      return engines.map((engine) => ({ engine, node: members.length > 1 ? m.name : '' }));
    }));
  }

  /** Shows the engines, and beside each queue what its engines do. @param {EngineRow[]} rows */
  #showEngines(rows) {
    this.#engineRows = rows;
    this.#engines.rows = rows;
    const engines = rows.flatMap((row) => row.engine ?? []);
    this.#queues.rows = this.#waiting.map((q) => ({ ...q, engines: engines.filter((e) => e.models.includes(q.model)) }));
  }

  /** @param {AbortSignal} signal */
  async #history(signal) {
    /** @type {Stats} */
    const s = await get('stats', { since: this.#since }, signal);
    const start = Date.parse(s.start);
    const rate = (/** @type {Values} */ v, factor = 1) => v.slice(0, -1).map((n) => (n === null ? null : (n * factor) / s.step_seconds)); // the last step is not over
    const times = (/** @type {Values | undefined} */ v) => v?.slice(0, -1) ?? [];
    const failed = rate(s.failed);
    this.#tasks.show([{ name: t('state::completed'), color: 'c-green', values: rate(s.completed) },
      { name: t('event::submitted'), color: 'c-blue', values: rate(s.submitted) },
      ...(failed.some(Boolean) ? [{ name: t('state::failed'), color: 'c-red', values: failed }] : [])], start, s.step_seconds);
    this.#times.show([{ name: t('time::waiting'), color: 'c-gold', values: times(s.phases.queue?.p50) },
      { name: t('time::engine'), color: 'c-blue', values: times(s.phases.run?.p50) },
      { name: t('total (p95)'), color: 'c-gray', values: times(s.phases.total?.p95) }], start, s.step_seconds);
    this.#tokens.show([{ name: t('tokens::input'), color: 'c-blue', values: rate(s.input_tokens) },
      { name: t('tokens::output'), color: 'c-green', values: rate(s.output_tokens) }], start, s.step_seconds);
    this.#cost.hidden = !s.cost.some(Boolean);
    this.#charts.classList.toggle('four', !this.#cost.hidden);
    this.#cost.format = (n) => cost(n, s.currency);
    this.#cost.show([{ name: t('all engines'), color: 'c-gold', values: rate(s.cost, 3600) }], start, s.step_seconds);
  }
}

/** @param {EngineRow} row */
function engineName(row) {
  return [row.node, row.engine?.name].filter(Boolean).join('/');
}

/** @param {Process} [e] */
function engineState(e) {
  if (!e) return state('failed', t('node is down'));
  if (!e.healthy) return state('down');
  if (e.refuses || e.circuit === 'open') return state('pending', t('state::paused'));
  return demandState(e.on_demand) ?? state('ready');
}

/** @param {Process} e */
const requests = (e) => [h('progress', { value: e.in_flight, max: e.limit || 1, 'aria-label': t('Requests') }), ' ',
  t('{used} of {limit}', { used: e.in_flight, limit: e.limit })];

/** Returns why a queue does not move, if that is known. @param {Queue} q */
function queueNote({ warning, engines = [] }) {
  if (warning) return state('failed', t('No engine is known to serve this model.'));
  const healthy = engines.filter((e) => e.healthy);
  if (!healthy.length) return engines.length > 0 && state('failed', t('All engines of this model are down.'));
  if (healthy.some((e) => !demandState(e.on_demand))) return null;
  const never = Number.MAX_VALUE;
  const [first] = healthy.map((e) => e.on_demand).toSorted((a, b) => (a?.wait_seconds ?? never) - (b?.wait_seconds ?? never));
  return [demandState(first), ' ', ...demandNote(first)];
}

customElements.define('ag-page-overview', Overview);
