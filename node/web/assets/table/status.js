// What the workspace says about a job: its progress, why it waits, and what a run would take.

import { h } from '../lib/dom.js';
import { cost, duration, state } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { serverText } from '../lib/server-text.js';
import { ended } from '../parts/job-status.js';

/** @typedef {import('./model.js').Job} Job */

/**
 * Green means that every row is complete.
 * @param {Job} job
 * @param {number} rate rows per second; 0 if unknown
 * @returns {import('../lib/dom.js').Child[]}
 */
export function progress(job, rate) {
  const { total = 0, pending = 0, failed = 0 } = job.row_counts ?? {};
  const round = job.job?.round;
  const spent = job.usage.cost ? h('span', { class: 'faint' }, cost(job.usage.cost)) : null;
  if (job.status === 'failed') return [state('failed')];
  if (!job.row_counts && round) {
    return [h('progress', { value: round.ended, max: round.lines || 1, 'aria-label': t('Progress') }), t('Learning from the rows…'), spent];
  }
  if (!job.row_counts) return [ended(job) && !job.job?.plan ? state(job.status) : state('running', t('Reading the table…'))];
  const done = t('{done} of {n} {n|row|rows} complete', { done: total - pending - failed, n: total });
  if (ended(job)) return [state(failed || pending ? 'failed' : 'completed', done), job.status === 'cancelled' && state('cancelled'), spent];
  return [h('progress', { value: total - pending, max: total || 1, 'aria-label': t('Progress') }), h('span', {}, done),
    job.paused ? state('paused') : rate > 0 && pending > 0 && !job.why
      && h('span', { class: 'faint' }, t('about {time} left', { time: duration(pending / rate) })), spent];
}

/**
 * Returns why a batch makes no progress or has failed, if that is so.
 * @param {import('../parts/job-status.js').Batch
 *   & { why?: { params?: Record<string, string> } }} job
 */
export function obstacle(job) {
  const error = job.errors?.data[0];
  if (error) return serverText(error.message);
  if (ended(job) || !job.why || job.why.code === 'paused') return undefined;
  const { code, text, params = {} } = job.why;
  const model = params.model ? `“${params.model}”` : '';
  /** @type {Record<string, string>} */
  const texts = {
    failing: t('Paused, because almost all questions fail: {reason}', { reason: serverText(params.reason ?? '') }),
    budget: t('The budget of {budget} is used up. Raise it to continue.', { budget: params.budget }),
    quota: t('Your quota is used up. The rows wait until it is renewed or raised.'),
    no_engine: t('The model {model} is not available. The rows wait until an operator loads it.', { model }),
    engine_down: t('The model {model} does not answer. The rows continue when it is back.', { model }),
    engine_paused: t('An operator has paused the model {model}. The rows wait.', { model }),
    model_loading: t('The model {model} is loading. The rows start when it is ready.', { model }),
  };
  return texts[code] ?? serverText(text);
}

/** @param {import('./model.js').Estimate | undefined} e */
export function estimateText(e) {
  if (!e) return t('Estimating…');
  if (!e.new) return t('Nothing new to ask: all answers are known.');
  return [t('{n} {n|question|questions} to ask', { n: e.new }),
    e.seconds !== null && (e.seconds < 10 ? t('a few seconds') : t('about {time}', { time: duration(e.seconds) })),
    e.cost ? t('costs about {cost}', { cost: cost(e.cost) }) : t('{n} tokens', { n: e.prompt_tokens + e.completion_tokens }),
    e.guessed && t('try some rows for a better estimate')].filter(Boolean).join(' · ');
}
