// The name, the state and the progress of a table job or another batch.

import { h } from '../lib/dom.js';
import { state } from '../lib/format.js';
import { t } from '../lib/i18n.js';

/**
 * @typedef {{ total: number, answered: number, warning: number, pending: number,
 *   failed: number }} RowCounts
 * @typedef {{
 *   id: string, status: string, paused?: boolean, endpoint: string, model?: string | null,
 *   name?: string, filename?: string, row_counts?: RowCounts,
 *   why?: { code: string, text: string, params?: Record<string, string> },
 *   input_file_id: string, created_at: number, in_progress_at?: number | null,
 *   completed_at?: number | null, expires_at?: number | null,
 *   request_counts: { total: number, completed: number, failed: number },
 *   usage: { input_tokens: number, output_tokens: number, cost?: number },
 *   metadata?: Record<string, string> | null,
 *   errors?: { data: { message: string, line?: number | null }[] } | null, retry_of?: string,
 *   priority?: number, warnings?: number, table?: object, budget?: string, waiting?: string,
 *   pause_reason?: string, job?: { id: string, plan?: { rows: number } },
 * }} Batch
 */

/** @param {Batch} b */
export const ended = (b) => ['completed', 'failed', 'expired', 'cancelled'].includes(b.status);

/** @param {Batch} b */
export const nameOf = (b) => b.name || (b.metadata?.name || b.metadata?.table || b.filename || b.id).replace(/^.*[\\/]/, '');

/** Returns the id that stays the same in all runs of a job. @param {Batch} b */
export const jobID = (b) => b.job?.id ?? b.id;

/** Whether somebody only tried questions on a few rows. @param {Batch} b */
export const isTrial = (b) => Boolean(b.metadata?.preview);

/**
 * Returns the rows of a table, or the requests of another batch.
 * @param {Batch} b
 * @returns {RowCounts | undefined} undefined while the rows are being counted
 */
function countsOf(b) {
  if (b.table) return b.row_counts;
  const { total, completed, failed } = b.request_counts;
  const warning = b.warnings ?? 0;
  return { total, answered: completed - warning, warning, failed, pending: total - completed - failed };
}

/** @type {Record<string, string>} by the code of the reason why a batch makes no progress */
const obstacles = {
  no_engine: t('job::no engine'), engine_down: t('job::engine down'), engine_paused: t('job::engine paused'),
  model_loading: t('job::model loading'), budget: t('job::budget used up'), quota: t('job::quota used up'),
};

/**
 * Returns the kind of a state, which chooses its colour, and its text. A job is completed only if
 * every row has its answers.
 * @param {Batch} b
 * @returns {[kind: string, text?: string]}
 */
export function outcomeOf(b) {
  const obstacle = obstacles[b.why?.code ?? ''];
  if (!ended(b)) return obstacle ? ['pending', obstacle] : [b.paused ? 'paused' : b.status];
  if (b.status !== 'completed') return [b.status];
  const c = countsOf(b);
  if (!c) return ['cancelled', t('job::ended')];
  if (c.failed + c.pending > 0) return ['failed', t('{n} incomplete', { n: c.failed + c.pending })];
  return c.warning > 0 ? ['pending', t('{n} with {n|a warning|warnings}', { n: c.warning })] : ['completed'];
}

/** @param {Batch} b */
export const jobState = (b) => state(...outcomeOf(b));

/** Counts the rows that have all their answers. @param {Batch} b */
export function progressOf(b) {
  const c = countsOf(b);
  if (!c) return [];
  const values = { done: c.answered + c.warning, n: c.total };
  return [h('progress', { class: 'wide-only', value: values.done, max: c.total || 1, 'aria-label': t('Progress') }), ' ',
    b.table ? t('{done} of {n} {n|row|rows}', values) : t('{done} of {n} {n|request|requests}', values)];
}
