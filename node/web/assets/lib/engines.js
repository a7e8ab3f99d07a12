// Engines as the API has them, and what follows from that.

import { t } from './i18n.js';
import { filled } from './values.js';

/**
 * @typedef {{
 *   path?: string, preset?: string, command?: string[], url?: string, models?: string[],
 *   aliases?: string[], gpu?: string, workers?: number, slots?: number, ctx?: number,
 *   concurrency?: number, api_key_env?: string, temperature?: string,
 *   on_demand?: boolean, memory?: string,
 *   limits?: Record<string, string | number>,
 *   cost?: { input?: number, output?: number, currency?: string },
 * }} Spec
 */
/**
 * @typedef {{ state: string, waiting?: number, wait_seconds?: number, behind?: string[],
 *   loads?: number, load_seconds?: number, memory_bytes?: number }} OnDemand
 */
/**
 * @typedef {{ name: string, models: string[], endpoints: string[], healthy: boolean,
 *   reason?: string, limit: number, in_flight: number, claimed_ahead: number,
 *   paused_until?: string, restarts: number, answered: number, failed: number,
 *   mean_seconds: number, limits?: string, circuit?: string, refuses?: boolean,
 *   on_demand?: OnDemand }} Process
 */
/** @typedef {{ answered: number, failed: number, mean_seconds: number }} Tally */
/** @typedef {{ node: string, name: string, source: string, state: string, reason?: string, version: number, spec: Spec, models: string[], default?: boolean, engines: Process[], in_flight: number, tokens_per_second: number, canary?: { version: number, percent: number, spec: Spec, since: string, engines: Process[], beside?: Tally }, former?: { version: number, spec: Spec, loaded: boolean, until?: string }, change?: { what: string, state: string, error?: string, at: string, ended?: string, lost?: string[] } }} Engine one engine of one node */

/** @param {string} text */
const list = (text) => text.split(',').map((s) => s.trim()).filter(Boolean);

/**
 * @param {Record<string, string>} v values of the form
 * @returns {Record<string, unknown>} as the API wants it, without what is empty
 */
export function specOf(v) {
  /** @type {Record<string, unknown>} */
  const spec = filled(v, ['url', 'path', 'preset', 'gpu', 'api_key_env', 'memory']);
  for (const name of ['models', 'aliases']) if (v[name]?.trim()) spec[name] = list(v[name]);
  for (const name of ['slots', 'ctx', 'concurrency']) if (v[name]) spec[name] = Number(v[name]);
  if (v.on_demand) spec.on_demand = true;
  if (v.default) spec.default = v.default === 'yes';
  if (v.input || v.output) spec.cost = { input: Number(v.input ?? 0), output: Number(v.output ?? 0) };
  if (v.currency?.trim()) spec.cost = Object.assign(spec.cost ?? {}, { currency: v.currency.trim().toUpperCase() });
  return spec;
}

/**
 * The models that nothing but engines of this name serves.
 * @param {Engine} e
 * @param {Engine[]} all
 */
export function onlyHere(e, all) {
  const others = new Set(all.filter((x) => x.name !== e.name && ['ready', 'unloaded'].includes(x.state)).flatMap((x) => x.models));
  return others.has('*') ? [] : e.models.filter((m) => !others.has(m)).map((m) => (m === '*' ? t('any model') : m));
}

/** What an engine is made of, in a few words. @param {Spec} [s] */
export function source(s = {}) {
  const program = s.preset ?? s.command?.[0]?.split('/').at(-1);
  return [program, s.path ?? (program ? '' : s.url)].filter(Boolean).join(' ') || t('the same file');
}

/** @template T @param {T[]} all @param {(one: T) => number} of */
export const sum = (all, of) => all.reduce((n, one) => n + of(one), 0);

/** @param {Process[]} ps @returns {Tally} */
export function tally(ps) {
  const answered = sum(ps, (p) => p.answered);
  return { answered, failed: sum(ps, (p) => p.failed), mean_seconds: answered ? sum(ps, (p) => p.mean_seconds * p.answered) / answered : 0 };
}
