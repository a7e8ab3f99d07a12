// The chart of a report. It has no scale: it shows the computed values themselves.

import { h, svg } from '../lib/dom.js';

/** @typedef {{ label: string, value: number, text: string, partial?: boolean }} Point */
/** @typedef {{ kind: string, title: string, fact: string, points: Point[] }} Chart */

// Sizes in pixels.
const height = 220;
const letterWidth = 7;
const lineHeight = 16;

/** @param {string} text */
const widthOf = (text) => letterWidth * text.replace(/\p{Script=Han}/gu, 'xx').length;

/** @param {Point} p */
const labelOf = (p) => (p.partial ? p.label.replace(/\*?$/, '*') : p.label);

/** @param {Point} p */
const markOf = (p) => (p.partial ? 'mark partial' : 'mark');

/** Returns a function that maps zero and all values into 0 to 1. @param {Point[]} points */
function scaleOf(points) {
  const values = [0, ...points.map((p) => p.value)];
  const [low, high] = [Math.min(...values), Math.max(...values)];
  return (/** @type {number} */ value) => (value - low) / (high - low || 1);
}

/** Horizontal bars. Their labels are HTML, so that long ones wrap. @param {Point[]} points */
function ranking(points) {
  const scale = scaleOf(points);
  return h('div', { class: 'ranking' }, points.flatMap((p) => [h('span', {}, labelOf(p)),
    svg('svg', { 'aria-hidden': 'true' }, svg('rect', { class: markOf(p), y: 3, height: 16,
      x: `${100 * Math.min(scale(0), scale(p.value))}%`, width: `${100 * Math.abs(scale(p.value) - scale(0))}%` })),
    h('span', { class: 'number' }, p.text)]));
}

/**
 * Columns or a line. If the values do not fit side by side, only the extremes have labels.
 * @param {Chart} chart
 * @param {number} width
 */
function periods({ kind, title, points }, width) {
  const sorted = points.toSorted((a, b) => a.value - b.value);
  const widest = Math.max(...points.map((p) => widthOf(p.text))) + letterWidth;
  const labelled = widest * points.length <= width;
  const left = labelled ? 0 : Math.min(widest, width / 3);
  const slot = (width - left) / points.length;
  const bottom = height - 26 - (labelled && points.some((p) => p.value < 0) ? lineHeight : 0);
  const scale = scaleOf(points);
  const x = (/** @type {number} */ i) => left + (i + 0.5) * slot;
  const y = (/** @type {number} */ value) => bottom - scale(value) * (bottom - 22);
  const isLine = kind === 'line' && points.length > 1;
  const bar = Math.min(0.7 * slot, 64);

  const extremes = labelled ? [] : [...sorted.slice(-1), ...sorted.slice(0, 1)]
    .filter((p, i, [top]) => i === 0 || y(p.value) - y(top?.value ?? 0) >= lineHeight);
  const guides = extremes.flatMap((p) => [svg('path', { class: 'guide', d: `M${left} ${y(p.value)}H${width}` }),
    svg('text', { x: left - 5, y: y(p.value) + 4, 'text-anchor': 'end' }, p.text)]);
  const marks = points.map((p, i) => svg('g', {}, svg('title', {}, `${p.label}: ${p.text}`),
    isLine ? svg('circle', { class: markOf(p), cx: x(i), cy: y(p.value), r: Math.min(3.5, slot / 3) })
      : svg('rect', { class: markOf(p), x: x(i) - bar / 2, y: Math.min(y(p.value), y(0)),
        width: bar, height: Math.abs(y(p.value) - y(0)) }),
    labelled && svg('text', { class: 'value', x: x(i), y: y(p.value) + (p.value < 0 ? lineHeight : -7),
      'text-anchor': 'middle' }, p.text)));
  const half = Math.max(...points.map((p) => widthOf(labelOf(p)))) / 2;
  const step = Math.ceil((2 * half + Math.max(0, half - slot / 2) + letterWidth) / slot);
  const labels = points.map((p, i) => (points.length - 1 - i) % step === 0
    && svg('text', { x: Math.max(half, Math.min(x(i), width - half)), y: height - 6, 'text-anchor': 'middle' }, labelOf(p)));
  return svg('svg', { viewBox: `0 0 ${width} ${height}`, role: 'img', 'aria-label': title }, guides,
    svg('path', { class: 'axis', d: `M${left} ${y(0)}H${width}` }),
    isLine && svg('polyline', { class: 'line', points: points.map((p, i) => `${x(i)},${y(p.value)}`).join(' ') }), marks, labels);
}

/** @param {Chart} chart */
export function reportChart(chart) {
  if (chart.kind === 'bars') return ranking(chart.points);
  const place = h('div', { class: 'periods' });
  new ResizeObserver(() => place.clientWidth && place.replaceChildren(periods(chart, place.clientWidth))).observe(place);
  return place;
}
