// The nodes of the cluster, the copies of its shards, and what its coordinator did.

import { AdminPage, button, tab } from '../lib/admin.js';
import { get, send } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { bytes, commas, sentences, state, when } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { heading, pauseButton, section } from '../lib/page.js';
import { to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { fold, shardState, verdict } from '../lib/shards.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { command, loading } from '../parts/notice.js';

/** @typedef {{ healthy: boolean, endpoints: string[] }} Engine */
/** @typedef {{ name: string, node: string, state: string, error?: string, http: string, zone?: string, version: string, started_at?: string, shards_owned: number, replicas: number, engines: Engine[], disk: { free_bytes: number, reserve_bytes: number, full: boolean } }} Node */
/** @typedef {import('../lib/shards.js').Replica} Replica */
/** @typedef {import('../lib/shards.js').Shard} Shard */
/**
 * @typedef {{ cluster: string, copies: number, coordinator: { node: string } | null,
 *   members: Node[], shards: Shard[], redundancy: import('../lib/shards.js').Redundancy }} Cluster
 */
/** @typedef {import('../lib/shards.js').Event} Event */
/** @typedef {import('../lib/shards.js').Line} Line */

const eventsMax = 1000; // that the API returns
const linesMax = 12; // until somebody asks for all

class ClusterPage extends AdminPage {
  /** @type {Cluster | undefined} */
  #now;
  #allEvents = false;
  #verdict = h('p', { class: 'verdict', role: 'status' });
  #body = h('div', {}, loading());
  #nodes = dataTable({
    label: t('Nodes'), key: (/** @type {Node & { leads: boolean }} */ n) => n.node, columns: [
      { title: t('Node'), cell: (n) => [verbatim(n.name), ' ',
        n.leads && h('span', { class: 'faint', title: t('It decides where the replicas of shards are placed.') }, t('coordinator'))] },
      { title: t('State'), cell: nodeState },
      { title: t('Leads'), cell: (n) => (known(n) ? n.shards_owned : '–'), class: 'number' },
      { title: t('Replicas'), cell: (n) => (known(n) ? n.replicas : '–'), class: 'number wide-only' },
      { title: t('Engines'), cell: (n) => (known(n) ? enginesOf(n) : '–') },
      { title: t('Free disk'), cell: (n) => (known(n) ? freeDisk(n.disk) : '–'), class: 'number' },
      { title: t('node::Started'), cell: (n) => when(n.started_at), class: 'wide-only' },
      { title: t('Version'), cell: (n) => n.version, class: 'id wide-only', verbatim: true },
      { title: t('Address'), class: 'wide-only',
        cell: (n) => [verbatim(n.http), ' ', n.zone && h('span', { class: 'faint' }, t('zone {zone}', { zone: n.zone }))] },
      { title: t('Actions'), cell: (n) => this.#offer(n) },
    ],
  });
  #shardTabs = h('div', { class: 'tabs' });
  #shards = dataTable({
    label: t('Shards'), key: (/** @type {Shard & { copies: number }} */ s) => String(s.shard), columns: [
      { title: t('Shard'), cell: (s) => s.shard, class: 'number' },
      { title: t('State'), cell: (s) => state(...shardState(s)) },
      { title: t('Leader'), cell: (s) => s.lead?.node ?? '–', verbatim: true },
      { title: t('Replicas'), cell: (s) => copiesOf(s) },
      { title: t('Leader since'), cell: (s) => when(s.lead?.since) },
    ],
  });
  #events = h('div', {}, loading());
  /** @type {ReturnType<typeof dataTable<Line>>} */
  #lines = dataTable({
    label: t('Events'), key: (/** @type {Line} */ l) => l.key, columns: [
      { title: t('Time'), cell: (l) => when(l.at) },
      { title: t('Event'), cell: eventOf, class: 'wraps' },
    ],
  });

  build() {
    this.append(heading(t('Nodes and shards'), pauseButton()), this.errors, this.#verdict, this.#body);
    this.watch(2, this.#body, (signal) => this.#load(signal));
  }

  changed() {
    if (this.#now) this.#draw(this.#now);
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    this.#now = /** @type {Cluster} */ (await get('cluster', {}, signal));
    this.#draw(this.#now);
  }

  /** @param {Cluster} c */
  #draw(c) {
    const r = c.redundancy;
    fill(this.#verdict, state(r.unowned ? 'failed' : r.whole && !r.fragile ? 'completed' : 'pending', verdict(r, c.shards.length)));
    if (!this.#nodes.isConnected) {
      const single = !c.cluster && h('div', { class: 'notice' },
        h('p', {}, t('This node runs alone. If its disk is lost, its tasks are lost. Three nodes survive the loss of any one of them.')),
        h('p', { class: 'faint' }, t('Try it on this machine:')), command('autoglm dev --nodes 3 --engine echo --http-port 9080'),
        h('p', { class: 'faint' }, t('On several machines, begin with the certificates:')), command('autoglm init --nodes a,b,c'));
      this.#body.replaceChildren(h('section', {}, this.#nodes), single || h('div', { class: 'columns' },
        section(t('Shards'), null, this.#shardTabs, this.#shards), section(t('Events'), null, this.#events)));
      if (!single) poll(this.#events, 3, (signal) => this.#follow(signal), this.stale);
    }
    this.#nodes.rows = c.members.map((n) => ({ ...n, leads: c.members.length > 1 && n.name === c.coordinator?.node }));
    const bad = c.shards.filter((s) => shardState({ ...s, copies: c.copies })[0] !== 'completed');
    const only = this.route.query.get('shards') === 'incomplete';
    fill(this.#shardTabs, tab(to('cluster'), !only, t('All'), ' ', h('b', {}, c.shards.length)),
      tab(to('cluster', '', { shards: 'incomplete' }), only, t('shards::Incomplete'), ' ', h('b', {}, bad.length)));
    this.#shards.rows = (only ? bad : c.shards).map((s) => ({ ...s, replicas: s.replicas.map((x) => ({ ...x, applied: x.voter ? 0 : percentOf(x, s) })), copies: c.copies }));
  }

  /** @param {AbortSignal} signal */
  async #follow(signal) {
    const { events } = await get('cluster/events', { limit: eventsMax }, signal);
    const lines = fold(events).reverse();
    const shown = this.#allEvents ? lines : lines.slice(0, linesMax);
    if (!this.#lines.isConnected) this.#events.replaceChildren(this.#lines, h('div', { class: 'more' }));
    this.#lines.rows = shown;
    const more = this.#events.lastElementChild;
    if (!more || more.firstChild || lines.length <= shown.length) return;
    more.replaceChildren(button(t('Show all events'), () => {
      this.#allEvents = true;
      more.remove();
      void this.#follow(signal);
    }));
  }

  /** @param {Node} n */
  #offer(n) {
    if (!may('admin', true) || !this.#now?.cluster || n.state === 'gone' || n.state === 'stopping') return null;
    const { name } = n;
    if (n.state !== 'leaving') return button(t('Drain…'), () => this.#drain(name), name);
    const undo = () => send('POST', 'cluster/drain', { node: name, undo: true });
    return button(t('Cancel drain'), () => this.act(undo, t('{name} is used again.', { name })), name);
  }

  /** @param {string} name of a node */
  async #drain(name) {
    const c = /** @type {Cluster} */ (this.#now);
    const n = c.members.find((m) => m.name === name);
    const stay = c.members.filter((m) => m.state === 'alive' && m.name !== name).length;
    const fewer = stay < c.copies;
    await ask({ title: t('Drain {name}?', { name }), action: fewer ? t('Drain with fewer copies') : t('Drain'), danger: fewer, text: [
      h('p', {}, sentences(
        t('{n} {n|replica moves|replicas move} from {name} to other nodes.', { n: n?.replicas ?? 0, name }),
        t('{n} {n|shard gets|shards get} another leader.', { n: n?.shards_owned ?? 0 }),
        t('{name} serves requests until you stop it.', { name }))),
      fewer && h('p', { class: 'state failed wraps' },
        t('Only {n} {n|node|nodes} would remain: each shard would have {n} {n|copy|copies} instead of {all}.', { n: stay, all: c.copies })),
      h('p', { class: 'faint' }, t('You can cancel a drain at any time.')),
    ], act: async () => {
      await send('POST', 'cluster/drain', { node: name, force: fewer || undefined });
      say(t('{name} is being drained.', { name }));
    } });
    this.reload();
  }
}

/** @param {Node} n */
const known = (n) => n.state !== 'gone' && !n.error;

/** @param {Node} n */
function nodeState(n) {
  if (n.state === 'gone') return state('down');
  if (n.error) return h('span', { title: n.error, translate: 'no' }, state('failed', t('does not answer')));
  if (n.state !== 'leaving') return state(n.state);
  return n.replicas ? state('running', t('draining, {n} {n|replica|replicas} left', { n: n.replicas }))
    : state('completed', t('drained: you can stop it'));
}

/** @param {Node['disk']} disk */
function freeDisk(disk) {
  if (!disk.full) return bytes(disk.free_bytes);
  const title = t('Less than {size} is free: the node refuses new tasks.', { size: bytes(disk.reserve_bytes) });
  return h('span', { class: 'state failed', title }, t('{size}, full', { size: bytes(disk.free_bytes) }));
}

/** @param {Line} line */
const eventOf = (line) => [
  line.more.length ? h('details', {}, h('summary', {}, line.text), h('ul', { translate: 'no' }, line.more.map((text) => h('li', {}, text))))
    : verbatim(line.text),
  line.problem && h('div', { class: 'state failed', translate: 'no' }, line.problem),
];

/** @param {Node} n */
function enginesOf(n) {
  const all = n.engines.filter((e) => e.endpoints.some((p) => p !== 'tool'));
  const good = all.filter((e) => e.healthy).length;
  const text = good < all.length ? t('{n} of {all} ready', { n: good, all: all.length }) : t('{n} ready', { n: good });
  return h('a', { href: to('engines', '', { node: n.name }), class: good < all.length && 'state failed' }, text);
}

/** @param {Replica} r @param {Shard} s */
const percentOf = (r, s) => Math.floor((100 * r.applied) / Math.max(1, ...s.replicas.map((x) => x.applied)));

/** @param {Shard} s applied is a percentage where a replica is being copied */
const copiesOf = (s) => commas(s.replicas.toSorted((a, b) => a.node.localeCompare(b.node)).map((r) => {
  if (!r.alive) return verbatim(state('failed', r.node));
  return r.voter ? verbatim(r.node) : state('running', t('{node} copying, {n} %', { node: r.node, n: r.applied }));
}));

customElements.define('ag-page-cluster', ClusterPage);
