// Numbers, times and states as people read them. The command formats counts, costs and sizes in
// the same way; browser/formats.json has the cases that both are tested with.

import { h, verbatim } from './dom.js';
import { language, locale, t } from './i18n.js';

const whole = new Intl.NumberFormat(locale);
const short = new Intl.NumberFormat(locale, { notation: 'compact', maximumFractionDigits: 1 });
const fourDigits = new Intl.NumberFormat(locale, { maximumSignificantDigits: 4, useGrouping: false, roundingMode: 'halfEven' });

/** @param {number} n */
export const count = (n) => whole.format(n);

/** @param {number} n */
export const compact = (n) => (Math.abs(n) < 10_000 ? whole.format(Math.round(n * 100) / 100) : short.format(n));

/** @param {number} seconds */
export function duration(seconds) {
  if (!Number.isFinite(seconds)) return '–';
  if (seconds < 0.0995) return t('{n} ms', { n: (seconds * 1000).toFixed(seconds < 0.00995 ? 1 : 0) });
  if (seconds < 99.5) return t('{n} s', { n: seconds.toFixed(seconds < 9.95 ? 1 : 0) });
  const minutes = Math.round(seconds / 60);
  if (minutes < 100) return t('{n} min', { n: minutes });
  const hours = Math.round(seconds / 3600);
  return hours < 48 ? t('{n} h', { n: hours }) : t('{n} days', { n: Math.round(seconds / 86_400) });
}

/**
 * Returns how long a task took, or '' if it has not ended.
 * @param {{ created_at: string, ended_at?: string }} [task]
 */
export const took = (task) => (task?.ended_at ? duration((Date.parse(task.ended_at) - Date.parse(task.created_at)) / 1000) : '');

/** @param {number} bytes */
export function bytes(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let i = 0;
  for (; bytes >= 1024 && i < units.length - 1; i++) bytes /= 1024;
  return `${fourDigits.format(bytes)} ${units[i]}`;
}

/**
 * Returns an amount of money with two decimal places. A small amount gets as many more as it needs
 * for two significant digits.
 * @param {number} amount
 * @param {string} [currency]
 */
export function cost(amount, currency = '') {
  const nanos = Math.max(0, Math.round(amount * 1e9));
  let step = 1e7;
  while (step > 1 && nanos < 10 * step) step /= 10;
  const rounded = (Math.round(nanos / step) * step) / 1e9;
  return `${rounded.toLocaleString(locale, { minimumFractionDigits: 2, maximumFractionDigits: 9 })} ${currency}`.trim();
}

/** @param {number} input @param {number} output */
export const tokens = (input, output) => t('{input} tokens in, {output} out', { input, output });

/** An error without the engine's name in front, for a table. @param {string} message */
export const brief = (message) => message.replace(/^engine \S+: (the engine answered \d+: )?/, '');

/**
 * Returns text for a narrow cell. Its title has the whole text.
 * @param {string} text
 * @param {string} [title]
 */
export const excerpt = (text, title = text) => h('span', { translate: 'no', title }, text);

/**
 * Separates the items that are not empty with the comma of the language.
 * @param {(import('./dom.js').Child | import('./dom.js').Child[])[]} items
 */
export const commas = (items) => items.filter(Boolean).flatMap((item, i) => [i > 0 && (language === 'zh' ? '，' : ', '), item].flat());

/** Joins the whole sentences that are not empty. @param {...(string | false | undefined)} all */
export const sentences = (...all) => all.filter(Boolean).join(language === 'zh' ? '' : ' ');

/**
 * @param {number} part
 * @param {number} all
 */
export function percent(part, all) {
  const p = all ? (part / all) * 100 : 0;
  const n = part < all && p > 99 ? Math.floor(p * 10) / 10 : Math.round(p); // 100 % only when nothing is left
  return t('{n} %', { n });
}

/**
 * @param {Date} then
 * @param {Date} now
 */
export function ago(then, now) {
  const s = (now.getTime() - then.getTime()) / 1000;
  if (Math.abs(s) < 5) return t('time::now');
  const length = Math.abs(s) < 10 ? t('{n} s', { n: Math.round(Math.abs(s)) }) : duration(Math.abs(s));
  return s > 0 ? t('{length} ago', { length }) : t('in {length}', { length });
}

/**
 * A moment: relative, with the exact time as its title.
 * @param {string | number | Date | null | undefined} time ISO text, seconds since 1970, or a Date
 */
export function when(time) {
  if (time === null || time === undefined || time === '') return h('span', { class: 'faint' }, '–');
  const at = typeof time === 'number' ? new Date(time * 1000) : new Date(time);
  const title = at.toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'medium', hourCycle: 'h23' });
  return h('time', { datetime: at.toISOString(), title }, ago(at, new Date()));
}

/** Keeps relative times right. @param {ParentNode} root */
export function refreshTimes(root) {
  const now = new Date();
  for (const time of root.querySelectorAll('time')) {
    const text = ago(new Date(time.dateTime), now);
    if (time.textContent !== text) time.textContent = text;
  }
}

/** @type {Record<string, string>} */
const icons = { pending: '◷', running: '▸', completed: '✓', failed: '✕', cancelled: '⊘' };

/** @type {Record<string, [look: string, text: string]>} Each state looks like one of a task. */
const states = {
  pending: ['pending', t('state::pending')],
  waiting: ['pending', t('state::waiting')],
  validating: ['pending', t('state::validating')],
  running: ['running', t('state::running')],
  in_progress: ['running', t('state::in progress')],
  finalizing: ['running', t('state::finalizing')],
  loading: ['running', t('state::loading')],
  draining: ['running', t('state::draining')],
  unloading: ['running', t('state::unloading')],
  stopping: ['running', t('state::stopping')],
  completed: ['completed', t('state::completed')],
  alive: ['completed', t('state::alive')],
  ready: ['completed', t('state::ready')],
  active: ['completed', t('state::active')],
  delivered: ['completed', t('state::delivered')],
  failed: ['failed', t('state::failed')],
  failing: ['failed', t('state::failing')],
  expired: ['failed', t('state::expired')],
  expiring: ['failed', t('state::expiring')],
  stopped: ['failed', t('state::stopped')],
  down: ['failed', t('state::down')],
  'gave up': ['failed', t('state::gave up')],
  cancelled: ['cancelled', t('state::cancelled')],
  cancelling: ['cancelled', t('state::cancelling')],
  unloaded: ['cancelled', t('state::not loaded')],
  paused: ['cancelled', t('state::paused')],
};

/** Returns the word for a state of the API. @param {string} name */
export const stateName = (name) => states[name]?.[1] ?? name.replaceAll('_', ' ');

/**
 * @param {string} name of a state
 * @param {string} [text] a translated text; default: the word for the state
 */
export function state(name, text = stateName(name)) {
  const look = states[name]?.[0] ?? 'pending';
  return h('span', { class: `state ${look}` }, h('span', { 'aria-hidden': 'true' }, icons[look]), ` ${text}`);
}

/**
 * Returns a state with a number of tasks. It has its colour only if there are some.
 * @param {string} name
 * @param {number} n
 */
export const stateCount = (name, n) => h('span', { class: n ? undefined : 'none' }, state(name), ' ', h('b', {}, count(n)));

/** @type {Record<string, string>} the kinds of errors of tasks */
export const errorKinds = {
  unavailable: t('error::unavailable'),
  timeout: t('error::timeout'),
  overloaded: t('error::overloaded'),
  malformed: t('error::malformed'),
  invalid: t('error::invalid'),
  too_large: t('error::too large'),
  refused: t('error::refused'),
  not_found: t('error::not found'),
  conflict: t('error::conflict'),
  corrupt: t('error::corrupt'),
  no_space: t('error::no space'),
  unknown: t('error::unknown'),
};

/** @param {string} kind */
export const errorKind = (kind) => errorKinds[kind] ?? verbatim(kind.replaceAll('_', ' '));
