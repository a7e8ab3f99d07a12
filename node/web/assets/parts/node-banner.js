// ag-node-banner names the nodes that are down. If the node of the page does not answer, it links
// to the dashboards of the other nodes.

import { problemOf, request } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { commas } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { to } from '../lib/route.js';

/** @typedef {{ name: string, url: string, state: string }} Member */

const interval = 3; // seconds
const timeout = 10_000; // milliseconds
const noAnswer = [0, 502, 504]; // A proxy in front of a dead node answers 502 or 504.

export class NodeBanner extends HTMLElement {
  /** @type {Member[]} from the latest answer; empty for a single node and for keys of tenants */
  #nodes = [];
  #own = '';
  #lost = false;

  connectedCallback() {
    this.setAttribute('role', 'alert');
    addEventListener('hashchange', this.#draw);
    poll(this, interval, (signal) => this.#load(signal));
  }

  disconnectedCallback() {
    removeEventListener('hashchange', this.#draw);
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    if (this.#own && !this.#nodes.length) return;
    try {
      const status = await (await request('GET', 'status', { signal, timeout })).json();
      [this.#own, this.#nodes, this.#lost] = [status.node, status.nodes ?? [], false];
    } catch (err) {
      if (signal.aborted) return;
      this.#lost = noAnswer.includes(problemOf(err).status);
    }
    this.#draw();
  }

  #draw = () => {
    const content = this.#lost ? this.#otherNodes() : this.#deadNodes();
    fill(this, content && h('div', { class: 'banner' }, content));
  };

  #deadNodes() {
    const dead = this.#nodes.filter((n) => n.state === 'gone').map((n) => n.name);
    if (!dead.length) return null;
    const names = h('b', { translate: 'no' }, commas(dead));
    const link = h('a', { href: to('cluster') }, t('Show nodes and shards'));
    return rich('{n|Node|Nodes} {names} {n|is|are} down. {link}', { n: dead.length, names, link });
  }

  #otherNodes() {
    const others = this.#nodes.filter((n) => n.name !== this.#own && n.state !== 'gone' && /^https?:\/\//.test(n.url));
    if (!others.length) return null;
    const links = h('span', { translate: 'no' }, commas(others.map((n) => h('a', { href: `${n.url}/${location.hash}` }, n.name))));
    return rich('This page comes from {name}, which does not answer. Continue on another node: {links}', { name: this.#own, links });
  }
}
customElements.define('ag-node-banner', NodeBanner);
