// What can be done with tasks, one by one.

import { at, problemOf, send } from './api.js';
import { t } from './i18n.js';

/**
 * @typedef {{ button: string, confirm: string, states: string[], one: string,
 *   question: (n: number) => string, atLeast: (n: number) => string, done: (n: number) => string
 * }} Action states are those of the tasks that allow the action
 */

/** @type {Record<string, Action>} */
export const actions = {
  cancel: {
    button: t('tasks::Cancel…'), confirm: t('tasks::Cancel'), states: ['pending', 'running'], one: t('Cancel this task?'),
    question: (n) => t('Cancel {n} {n|task|tasks}?', { n }),
    atLeast: (n) => t('Cancel at least {n} {n|task|tasks}?', { n }),
    done: (n) => t('{n} cancelled.', { n }),
  },
  retry: {
    button: t('Retry…'), confirm: t('Retry'), states: ['failed'], one: t('Retry this task?'),
    question: (n) => t('Retry {n} {n|task|tasks}?', { n }),
    atLeast: (n) => t('Retry at least {n} {n|task|tasks}?', { n }),
    done: (n) => t('{n} retried.', { n }),
  },
  delete: {
    button: t('Delete…'), confirm: t('Delete'), states: ['completed', 'failed', 'cancelled'], one: t('Delete this task?'),
    question: (n) => t('Delete {n} {n|task|tasks}?', { n }),
    atLeast: (n) => t('Delete at least {n} {n|task|tasks}?', { n }),
    done: (n) => t('{n} deleted.', { n }),
  },
};

/** Returns what the dialogs of an action share. @param {string} name @param {Action} action */
export const confirmation = (name, action) => ({
  action: action.confirm, danger: name !== 'retry', fields: name === 'cancel' ? [{ name: 'reason', label: t('Reason') }] : [],
});

/**
 * @param {string} name of the action
 * @param {string[]} ids
 * @param {string} reason
 * @returns {Promise<{ done: number, problems: string[] }>}
 */
export async function perform(name, ids, reason) {
  if (name === 'retry') {
    const { results } = await send('POST', 'dead/retry', { task_ids: ids });
    const bad = results.filter((/** @type {{ error?: unknown }} */ r) => r.error);
    return { done: results.length - bad.length, problems: bad.map((/** @type {{ error: { detail: string } }} */ r) => r.error.detail) };
  }
  /** @type {string[]} */
  const problems = [];
  await Promise.all(ids.map(async (id) => {
    try {
      const path = at('tasks', id);
      await (name === 'cancel' ? send('POST', `${path}/cancel`, reason ? { reason } : {}) : send('DELETE', path));
    } catch (err) {
      problems.push(problemOf(err).message);
    }
  }));
  return { done: ids.length - problems.length, problems };
}
