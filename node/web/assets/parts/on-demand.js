// Engines that are loaded on demand: what waits for which model, and for about how long.

import { verbatim } from '../lib/dom.js';
import { commas, duration, state } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';

/** @typedef {import('../lib/engines.js').OnDemand} OnDemand */

/** Returns the state of an engine that is not loaded, or else null. @param {OnDemand} [demand] */
export function demandState(demand) {
  return demand && demand.state !== 'loaded' ? state(demand.state) : null;
}

/** Returns when an engine will be loaded, or nothing if it is loaded. @param {OnDemand} [demand] */
export function demandNote(demand) {
  if (!demand || demand.state === 'loaded') return [];
  const { waiting = 0, wait_seconds: seconds, behind = [] } = demand;
  if (demand.state !== 'loading' && !waiting && !behind.length && seconds === undefined) return [t('It is loaded when a task needs it.')];
  return commas([
    waiting > 0 && t('{n} {n|task waits|tasks wait}', { n: waiting }),
    behind.length > 0 && rich('loads after {models}', { models: verbatim(behind.join(', ')) }),
    seconds === undefined ? t('loading time not yet known') : t('ready in about {length}', { length: duration(Math.max(1, seconds)) }),
  ]);
}
