// Says why a task waits.

import { h, verbatim } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { serverText } from '../lib/server-text.js';

/** @typedef {{ code: string, text: string }} Why as /v1/tasks/{id}/explain has it */

/** @type {Record<string, string>} reasons that last until somebody repairs something */
const faults = {
  no_engine: t('No engine serves the model of this task.'),
  engine_down: t('The engine is down. The task continues when it is back.'),
  engine_paused: t('The engine accepts no requests at the moment.'),
  backoff: t('The latest attempt failed. The task will be tried again.'),
  attempt_lost: t('The node that ran the task is down. The task will be queued again.'),
};

/** @type {Record<string, string>} */
const delays = {
  not_before: t('The task waits for its start time.'),
  model_not_loaded: t('The task waits until its model is loaded.'),
  model_loading: t('The model is loading. The task continues when it is ready.'),
  engine_busy: t('All engines for this model are busy.'),
  queue: t('The task is about to start.'),
  quota: t('A quota or budget of the tenant is used up.'),
  attempt: t('The task is running.'),
  callback: t('The callback has not been delivered yet.'),
};

/** Returns the reason in one sentence, and the details of the server below it. @param {Why} why */
export function waitingNotice(why) {
  if (why.code === 'nothing') return null;
  const reason = faults[why.code] ?? delays[why.code];
  return h('div', { class: faults[why.code] ? 'notice bad' : 'notice' },
    reason && h('p', {}, reason), h('p', { class: 'faint' }, verbatim(serverText(why.text))));
}
