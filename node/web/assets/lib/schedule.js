// A schedule as the API has it, and as a form has it.

/**
 * @typedef {{ name: string, cron: string, zone?: string, task: Record<string, unknown>,
 *   job?: { recipe: string }, overlap?: string, catch_up?: string, catch_up_max?: number,
 *   start?: string, end?: string, jitter?: string }} Plan A plan with a job has no task.
 */

/** @type {[cron: string, text: string][]} expressions that people need most, and how they read */
export const usual = [['*/5 * * * *', 'Every 5 minutes'], ['@hourly', 'Every hour'], ['0 9 * * *', 'Every day at 9:00'], ['0 9 * * 1-5', 'Monday to Friday at 9:00'], ['0 9 * * 1', 'Every Monday at 9:00'], ['0 9 1 * *', 'On the first day of each month at 9:00']];

const own = ['name', 'cron', 'zone', 'overlap', 'catch_up', 'catch_up_max', 'start', 'end', 'jitter'];

/**
 * @param {Record<string, string>} v values of the form; task is JSON, and used instead of prompt and model when it is there
 * @returns {Plan}
 */
export function planOf(v) {
  /** @type {Record<string, unknown>} */
  const plan = {};
  for (const name of own) if (v[name]?.trim()) plan[name] = name === 'catch_up_max' ? Number(v[name]) : v[name]?.trim();
  if (v.task?.trim()) {
    try {
      plan.task = JSON.parse(v.task);
    } catch (err) {
      throw new Error(`The task is not valid JSON: ${err instanceof Error ? err.message : err}`, { cause: err });
    }
  } else {
    plan.task = { prompt: v.prompt ?? '', ...(v.model?.trim() ? { model: v.model.trim() } : {}) };
  }
  return /** @type {Plan} */ (plan);
}

/** Whether a task has nothing but what the simple form has. @param {Record<string, unknown>} task */
export const isPrompt = (task) => typeof task.prompt === 'string' && Object.keys(task).every((k) => k === 'prompt' || k === 'model');
