// Follows a report or a question until it ends, and says why it waits.

import { at, get, Problem, send } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { duration, state } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { ask } from './dialog.js';
import { loading, trouble } from './notice.js';
import { waitingNotice } from './waiting.js';

/** These reasons for a wait are part of normal work. */
const ordinary = ['attempt', 'queue', 'engine_busy', 'nothing'];

/** @type {[RegExp, string][]} The explanation of a task names its stage. */
const stages = [
  [/subtasks\. Description of the tables/, t('Reading the table…')],
  [/subtasks\. Facts/, t('Computing the numbers…')],
  [/subtasks\. Summary/, t('Writing the summary…')],
  [/subtasks\. Turn \d+: search/, t('Searching the documents…')],
  [/subtasks\. Turn \d+: /, t('Reading the passages…')],
];

/** @param {{ code: string, text: string }} why */
function activity(why) {
  if (!ordinary.includes(why.code)) return waitingNotice(why);
  return h('p', {}, state('running', stages.find(([pattern]) => pattern.test(why.text))?.[1] ?? t('Working…')));
}

/** Returns the reason why a task that has ended has no result. @param {any} task */
export const failureOf = (task) => (task.state === 'cancelled' ? h('p', { class: 'notice' }, t('This was cancelled.'))
  : trouble(new Problem(task.error.message, { remedy: task.error.remedy })));

/**
 * @param {string} id
 * @param {{ loaded?: (task: any) => void, ended: (task: any) => Promise<Node> | Node }} o
 *   The result of ended replaces the progress.
 */
export function taskProgress(id, o) {
  const status = h('div', { role: 'status' }, loading());
  const elapsed = h('span', { class: 'faint', 'aria-live': 'off' });
  const cancel = () => ask({ title: t('Stop this work?'), action: t('Stop'), danger: true,
    act: () => send('POST', `${at('tasks', id)}/cancel`, {}) });
  const actions = h('div', { class: 'more', hidden: true }, may('submit') && h('button', { type: 'button', onclick: cancel }, t('Stop')),
    h('a', { href: to('tasks', id) }, t('Details')), elapsed);
  const progress = h('div', {}, status, actions);
  poll(progress, 1, async (signal) => {
    const task = await get(at('tasks', id), {}, signal);
    o.loaded?.(task);
    if (!['pending', 'running'].includes(task.state)) {
      progress.replaceWith(await o.ended(task));
      return;
    }
    const story = await get(`${at('tasks', id)}/explain`, {}, signal);
    fill(status, activity(story.why));
    elapsed.textContent = duration((Date.parse(story.now) - Date.parse(story.created_at)) / 1000);
    actions.hidden = false;
  }, (problem) => { if (problem) fill(status, trouble(problem)); });
  return progress;
}
