// Round values for the axes of charts.

export const day = 86_400; // seconds
const ticksMax = 5;
const tickSteps = [60, 120, 300, 600, 900, 1800, 3600, 6 * 3600, ...[1, 2, 7, 14, 30, 91, 365].map((n) => n * day)];

/**
 * Returns a few round times for the axis, each with its position from 0 to 1.
 * @param {number} start milliseconds since 1970
 * @param {number} length seconds
 * @param {number} step seconds between two values; ticks are not closer than that
 */
export function ticks(start, length, step) {
  const every = 1000 * (tickSteps.find((s) => s >= step && length / s < ticksMax) ?? Math.ceil(length / ticksMax / day) * day);
  const all = [];
  for (let time = step >= day ? start : Math.ceil(start / every) * every; time <= start + length * 1000; time += every) {
    all.push({ time, part: (time - start) / (length * 1000) });
  }
  return all;
}

/** The next of 1, 2, 5, 10, 20… @param {number} v */
export function roundUp(v) {
  if (v <= 0) return 0;
  const base = 10 ** Math.floor(Math.log10(v));
  return (([1, 2, 5].find((m) => m * base >= v * 0.9999)) ?? 10) * base;
}
