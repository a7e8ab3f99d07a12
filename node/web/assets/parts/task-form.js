// A form that submits a task. Its values survive a reload, and an error marks its field.

import { get, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { readDraft, writeDraft } from '../lib/draft.js';
import { rich, t } from '../lib/i18n.js';
import { to } from '../lib/route.js';
import { clearErrors, showError } from './form-error.js';

/** @typedef {import('../lib/dom.js').Child} Child */

/**
 * @param {{ draft: string, action: string, fields: (values: Record<string, string>) => Child[],
 *   task: (values: Record<string, string>) => object, done: (id: string) => void }} o
 */
export function taskForm(o) {
  const errors = h('div');
  const button = h('button', { class: 'primary' }, o.action);
  const form = h('form', { class: 'task-form' }, shippedHint(), o.fields(readDraft(o.draft) ?? {}), errors, button);
  const values = () => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  form.addEventListener('input', () => writeDraft(o.draft, values()));
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    if (button.disabled) return;
    button.disabled = true;
    errors.replaceChildren();
    clearErrors(form);
    try {
      const task = await send('POST', 'tasks', o.task(values()));
      writeDraft(o.draft);
      o.done(task.task_id);
    } catch (err) {
      showError(form, errors, err);
    } finally {
      button.disabled = false;
    }
  });
  return form;
}

function shippedHint() {
  const hint = h('p', { class: 'notice caution', hidden: true },
    rich('Only the shipped model is loaded, which cannot write text or read documents. {link}',
      { link: h('a', { href: to('home') }, t('Load a real model')) }));
  get('status').then((status) => { hint.hidden = !status.shipped_only; }, () => {}); // The form reports a node that is down.
  return hint;
}
