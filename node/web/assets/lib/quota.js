// A quota as the API has it, and as a form has it.

import { Problem } from './api.js';
import { t } from './i18n.js';

/**
 * @typedef {{ running?: number, tokens_per_minute?: number, requests_per_minute?: number,
 *   queued?: number, bytes?: number | string, tokens_per_day?: number, tokens_per_month?: number,
 *   cost_per_day?: string, cost_per_month?: string }} Limits
 */
/** @typedef {{ priorities: string, running?: number, tokens_per_minute?: number }} Class */
/** @typedef {{ tenant: string, weight?: number, hard?: Limits, classes?: Class[], over?: string }} Terms */
/**
 * @typedef {{ name: string, limit: number, used: number, currency?: string, until: string }} Cap
 */
/**
 * @typedef {Terms & { used: { running: number, waiting: number, tokens: number, requests: number,
 *   bytes: number, caps?: Cap[], capped?: string } }} Quota
 */

/** @type {[unit: string, bytes: number][]} */
const units = [['TB', 1e12], ['GB', 1e9], ['MB', 1e6], ['KB', 1e3]];

/** A number of bytes as people write it, without loss. @param {number | string | undefined} n */
export function sizeText(n) {
  if (!n) return '';
  const unit = units.find(([, size]) => Number(n) % size === 0);
  return unit ? `${Number(n) / unit[1]}${unit[0]}` : String(n);
}

/** Returns a size in the decimal units in which quotas are set. @param {number} n */
export function roundedSize(n) {
  const [unit, size] = units.find(([, bytes]) => n >= bytes) ?? ['B', 1];
  return `${Number((n / size).toPrecision(3))} ${unit}`;
}

/** @param {Class[]} [classes] */
export const classText = (classes = []) => classes.map((c) => [c.priorities, c.running && `running=${c.running}`, c.tokens_per_minute && `tokens_per_minute=${c.tokens_per_minute}`].filter(Boolean).join(' ')).join('\n');

export const classExample = '0-2 running=4 tokens_per_minute=1000';

/** @param {string} text one class in a line, like: 0-2 running=4 @returns {Class[]} */
export function classesOf(text) {
  return text.split('\n').map((l) => l.trim()).filter(Boolean).map((line) => {
    const [priorities = '', ...limits] = line.split(/\s+/);
    /** @type {Record<string, number>} */
    const out = {};
    for (const limit of limits) {
      const [name = '', value = ''] = limit.split('=');
      if (!['running', 'tokens_per_minute'].includes(name) || !/^\d+$/.test(value)) {
        throw new Problem(t('“{line}” is not valid. Write it like this: {example}', { line, example: classExample }), { field: 'classes' });
      }
      out[name] = Number(value);
    }
    return { priorities, ...out };
  });
}

/**
 * Returns a quota with the values of a form. The API replaces the whole quota, so everything that
 * the form has no field for is kept. An empty field removes its limit.
 * @param {string} tenant
 * @param {Record<string, string>} v
 * @param {Terms} [old]
 * @returns {Terms}
 */
export function termsOf(tenant, v, old) {
  /** @type {Record<string, string | number | undefined>} */
  const hard = { ...old?.hard };
  const numbers = ['running', 'tokens_per_minute', 'requests_per_minute', 'queued', 'tokens_per_day', 'tokens_per_month'];
  for (const name of [...numbers, 'bytes', 'cost_per_day', 'cost_per_month']) {
    const text = v[name]?.trim();
    if (text) hard[name] = numbers.includes(name) ? Number(text) : text;
    else if (text === '') delete hard[name];
  }
  const weight = Number(v.weight ?? old?.weight);
  const classes = v.classes === undefined ? old?.classes : classesOf(v.classes);
  const over = v.over ?? old?.over;
  return { tenant, hard, ...(weight ? { weight } : {}), ...(classes?.length ? { classes } : {}), ...(over ? { over } : {}) };
}
