// ag-chart draws lines over time, with labels on both axes. The legend shows the newest value of
// each line, or the value under the pointer.

import { day, roundUp, ticks } from '../lib/axis.js';
import { h, svg } from '../lib/dom.js';
import { locale } from '../lib/i18n.js';

/** @typedef {{ name: string, color: string, values: (number | null)[] }} Line color is a class of app.css */

const width = 600;
const height = 120;

export class LineChart extends HTMLElement {
  label = '';
  /** @type {(n: number) => string} */
  format = String;
  /** @type {Line[]} */
  #lines = [];
  #start = 0;
  #step = 1;
  /** @type {number | undefined} */
  #at;
  #legend = h('div', { class: 'legend' });
  #plot = svg('svg', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', role: 'img' });
  #values = h('div', { class: 'values', 'aria-hidden': 'true' });
  #times = h('div', { class: 'times', 'aria-hidden': 'true' });

  connectedCallback() {
    if (this.firstChild) return;
    this.append(h('div', { class: 'head' }, h('h2', {}, this.label), this.#legend),
      h('div', { class: 'plot' }, this.#values, this.#plot, this.#times));
    this.#plot.addEventListener('pointermove', (event) => {
      const box = this.#plot.getBoundingClientRect();
      this.#at = Math.round(((event.clientX - box.left) / box.width) * (this.#length - 1));
      this.#draw();
    });
    this.#plot.addEventListener('pointerleave', () => {
      this.#at = undefined;
      this.#draw();
    });
  }

  get #length() {
    return Math.max(2, ...this.#lines.map((l) => l.values.length));
  }

  /**
   * @param {Line[]} lines
   * @param {number} start of the first value, milliseconds since 1970
   * @param {number} step seconds; steps of a day are labelled with dates in UTC
   */
  show(lines, start, step) {
    this.#lines = lines;
    this.#start = start;
    this.#step = step;
    this.#draw();
  }

  #draw() {
    const all = this.#lines.flatMap((l) => l.values).filter((v) => v !== null);
    const top = roundUp(Math.max(0, ...all));
    const x = (/** @type {number} */ i) => (i / (this.#length - 1)) * width;
    const y = (/** @type {number} */ v) => height - 1 - (v / (top || 1)) * (height - 2);
    const at = this.#at;
    const marks = ticks(this.#start, (this.#length - 1) * this.#step, this.#step);
    const grid = [...[1, height / 2, height - 1].map((v) => `M0 ${v}H${width}`), ...marks.map((m) => `M${m.part * width} 0V${height}`)];
    this.#plot.replaceChildren(svg('path', { class: 'grid', d: grid.join('') }),
      ...this.#lines.map((l) => svg('path', { class: `line ${l.color}`, d: pathOf(l.values, x, y) })),
      ...(at === undefined ? [] : [svg('path', { class: 'pointer', d: `M${x(at)} 0V${height}` })]));
    this.#legend.replaceChildren(...this.#lines.map((l) => {
      const v = at === undefined ? l.values.findLast((n) => n !== null) : l.values[at];
      return h('span', { class: `key ${l.color}` }, `${l.name} `, h('b', {}, v === null || v === undefined ? '–' : this.format(v)));
    }));
    if (at !== undefined) this.#legend.append(h('span', {}, this.#timeText(this.#start + at * this.#step * 1000, 'medium')));
    this.#values.replaceChildren(...[top, top / 2].map((v) => h('span', {}, v ? this.format(v) : '')), h('span', {}, '0'));
    this.#times.replaceChildren(...marks.map((m) => {
      const label = h('span', {}, this.#timeText(m.time, 'short'));
      label.style.left = `${m.part * 100}%`;
      return label;
    }));
    this.#plot.setAttribute('aria-label', `${this.label}: ${[...this.#legend.children].map((key) => key.textContent).join(', ')}`);
  }

  /** @param {number} time milliseconds since 1970 @param {'short' | 'medium'} timeStyle */
  #timeText(time, timeStyle) {
    return new Date(time).toLocaleString(locale,
      this.#step >= day ? { month: 'short', day: 'numeric', timeZone: 'UTC' } : { timeStyle, hourCycle: 'h23' });
  }
}
customElements.define('ag-chart', LineChart);

/**
 * @param {(number | null)[]} values null leaves a gap
 * @param {(i: number) => number} x
 * @param {(v: number) => number} y
 */
function pathOf(values, x, y) {
  let d = '';
  let on = false;
  values.forEach((v, i) => {
    if (v !== null) {
      const alone = !on && (values[i + 1] ?? null) === null; // a point without neighbours is a short line
      d += `${on ? 'L' : 'M'}${x(i).toFixed(1)} ${y(v).toFixed(1)}${alone ? 'h2' : ''}`;
    }
    on = v !== null;
  });
  return d;
}

/**
 * @param {string} label
 * @param {(n: number) => string} format
 */
export function lineChart(label, format) {
  return Object.assign(/** @type {LineChart} */ (document.createElement('ag-chart')), { label, format });
}
