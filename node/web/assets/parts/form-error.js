// Shows the error of a form at the field that caused it.

import { problemOf } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { explain } from '../lib/server-text.js';
import { trouble } from './notice.js';

let lastID = 0;

/** Removes the marks and messages that showError has put on fields. @param {Element} form */
export function clearErrors(form) {
  for (const message of form.querySelectorAll('.field-error')) {
    const control = form.querySelector(`[aria-describedby="${message.id}"]`);
    control?.removeAttribute('aria-invalid');
    control?.removeAttribute('aria-describedby');
    message.remove();
  }
}

/**
 * Marks and focuses the control that the error names, and puts the message below it. The control
 * for the field table.questions[0].column has that name, or else the name column. An error that
 * names no control is shown in place.
 * @param {Element} form
 * @param {Element} place
 * @param {unknown} err
 * @param {Record<string, string>} [names] maps fields of the API to controls with other names
 */
export function showError(form, place, err, names = {}) {
  clearErrors(form);
  place.replaceChildren();
  const problem = problemOf(err);
  const candidates = [problem.field, ...problem.field.replace(/\[\d+\]/g, '').split('.').reverse()].filter(Boolean);
  const control = candidates.map((name) => form.querySelector(`[name="${CSS.escape(names[name] ?? name)}"]`)).find(Boolean);
  if (!(control instanceof HTMLElement) || control.closest('[hidden]')) {
    place.append(trouble(problem));
    return;
  }
  const message = h('div', { class: 'field-error', role: 'alert', id: `field-error-${++lastID}` }, explain(problem));
  (control.closest('label') ?? control).after(message);
  control.setAttribute('aria-invalid', 'true');
  control.setAttribute('aria-describedby', message.id);
  control.addEventListener('input', () => clearErrors(form), { once: true });
  control.closest('details')?.setAttribute('open', '');
  control.focus();
}
