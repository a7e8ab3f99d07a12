// A schedule as the API has it, and as a form has it.

import { Problem, problemOf } from './api.js';
import { t } from './i18n.js';
import { filled } from './values.js';

/**
 * @typedef {{ recipe: string, input_file_id?: string, data_url?: string, callback_url?: string }}
 *   Job
 */
/**
 * @typedef {{ name: string, cron: string, zone?: string, task?: Record<string, unknown> | null,
 *   job?: Job, overlap?: string, catch_up?: string, catch_up_max?: number,
 *   start?: string, end?: string, jitter?: string }} Plan A plan with a job has no task.
 */

/** @type {[cron: string, text: string][]} expressions that people need most, and how they read */
export const usual = [
  ['*/5 * * * *', t('Every 5 minutes')],
  ['@hourly', t('Every hour')],
  ['0 9 * * *', t('Every day at 9:00')],
  ['0 9 * * 1-5', t('Monday to Friday at 9:00')],
  ['0 9 * * 1', t('Every Monday at 9:00')],
  ['0 9 1 * *', t('On the first day of each month at 9:00')],
];

/** @type {[value: string, text: string][]} */
export const overlaps = [['skip', t('Skip this run')], ['allow', t('Run both')], ['queue', t('Wait for its end')]];

const own = ['name', 'cron', 'zone', 'overlap', 'catch_up', 'catch_up_max', 'start', 'end', 'jitter'];

/**
 * @param {Record<string, string>} v values of the form, with a recipe, a task as JSON, or a prompt
 * @returns {Plan}
 */
export function planOf(v) {
  /** @type {Record<string, unknown>} */
  const plan = {};
  for (const name of own) if (v[name]?.trim()) plan[name] = name === 'catch_up_max' ? Number(v[name]) : v[name]?.trim();
  if (v.recipe) {
    plan.job = filled(v, ['recipe', 'input_file_id', 'data_url', 'callback_url']);
  } else if (v.task?.trim()) {
    try {
      plan.task = JSON.parse(v.task);
    } catch (err) {
      throw new Problem(t('The task is not valid JSON: {reason}', { reason: problemOf(err).message }), { field: 'task' });
    }
  } else {
    plan.task = { prompt: v.prompt ?? '', ...(v.model?.trim() ? { model: v.model.trim() } : {}) };
  }
  return /** @type {Plan} */ (plan);
}

/** Whether a task has nothing but what the simple form has. @param {Record<string, unknown>} task */
export const isPrompt = (task) => typeof task.prompt === 'string' && Object.keys(task).every((k) => k === 'prompt' || k === 'model');
