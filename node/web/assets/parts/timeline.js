// What a task did with its time: one bar for each wait and each attempt.

import { h } from '../lib/dom.js';
import { duration } from '../lib/format.js';
import { t } from '../lib/i18n.js';

/** @typedef {{ version: number, at: string, event: string, attempt?: number, place?: string, node?: string, engine?: string, queued_seconds?: number, fetched_seconds?: number, ran_seconds?: number, took_seconds?: number, prompt_tokens?: number, completion_tokens?: number, until?: string, error?: { kind: string, message: string }, reason?: string }} Step as /v1/tasks/{id}/explain has it */
/** @typedef {{ name: string, state: string, from: number, to: number, note: string }} Span times in milliseconds since 1970 */

const shownMax = 40; // bars; the history below has all
const waiting = t('timeline::Waiting');

/** @param {Step} claim */
const attemptName = (claim) => t('Attempt {n}, {engine}', { n: claim.attempt, engine: `${claim.node}/${claim.engine}` });

/**
 * @param {Step[]} steps
 * @param {number} now
 * @param {boolean} running
 * @returns {Span[]}
 */
export function spans(steps, now, running) {
  /** @type {Span[]} */
  const out = [];
  let free = steps[0] ? Date.parse(steps[0].at) : now; // since when no attempt has the task
  /** @type {Step | undefined} */
  let claim;
  for (const s of steps) {
    const at = Date.parse(s.at);
    if (s.event === 'claimed') {
      if (at > free) out.push({ name: waiting, state: 'pending', from: free, to: at, note: '' });
      claim = s;
    } else if (claim && s.took_seconds !== undefined && s.event !== 'progressed') {
      out.push({ name: attemptName(claim), state: s.error ? 'failed' : 'running', from: Date.parse(claim.at), to: at,
        note: s.error?.message ?? '' });
      claim = undefined;
      free = at;
    } else if (s.event.startsWith('callback')) {
      out.push({ name: t('Callback'), state: s.error ? 'failed' : 'completed', from: at, to: at, note: s.error?.message ?? '' });
    }
  }
  if (claim && running) out.push({ name: attemptName(claim), state: 'running', from: Date.parse(claim.at), to: now, note: '' });
  if (steps.length === 1 && steps[0]?.event === 'submitted') out.push({ name: waiting, state: 'pending', from: free, to: now, note: '' });
  return out;
}

/**
 * @param {Step[]} steps
 * @param {string} now
 * @param {boolean} running
 */
export function timeline(steps, now, running) {
  const all = spans(steps, Date.parse(now), running);
  const start = all[0]?.from ?? 0;
  const length = Math.max(1, (all.at(-1)?.to ?? 1) - start);
  return h('div', { class: 'timeline' }, all.slice(-shownMax).map((s) => {
    const bar = h('span', { class: `bar ${s.state}` });
    bar.style.marginLeft = `${((s.from - start) / length) * 100}%`;
    bar.style.width = `${((s.to - s.from) / length) * 100}%`;
    return h('div', { class: 'span' }, h('span', { class: 'name' }, s.name),
      h('span', { class: 'track', title: s.note, translate: 'no' }, bar),
      h('span', { class: 'number' }, s.to > s.from ? duration((s.to - s.from) / 1000) : ''));
  }));
}
