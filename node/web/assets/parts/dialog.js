// Questions before something that cannot be undone, short forms, and messages that go by themselves.

import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { clearErrors, showError } from './form-error.js';

/** @typedef {import('../lib/dom.js').Child} Child */
/**
 * @typedef {{ name: string, label: string, type?: string, value?: string, required?: boolean,
 *   hint?: string, options?: [string, string][], rows?: number, placeholder?: string,
 *   example?: string }} Field options are pairs of value and text. example is a placeholder that
 *   is not translated, like a name or an address.
 */

/** @param {Field} f */
function control(f) {
  const common = { name: f.name, required: f.required, placeholder: f.placeholder ?? f.example, translate: f.example && 'no' };
  if (f.options) return h('select', common, f.options.map(([value, text]) => h('option', { value, selected: value === f.value }, text)));
  if (f.type === 'textarea') return h('textarea', { ...common, rows: f.rows ?? 4, value: f.value ?? '' });
  if (f.type === 'checkbox') return h('input', { name: f.name, type: 'checkbox', value: 'yes', checked: f.value === 'yes' });
  return h('input', { ...common, type: f.type ?? 'text', value: f.value ?? '', step: f.type === 'number' ? 'any' : undefined });
}

/** A field with its label. @param {Field} f */
export const field = (f) => h('label', { class: f.type === 'checkbox' ? 'check' : '' }, h('span', {}, f.label), control(f), f.hint && h('small', {}, f.hint));

/**
 * Asks once. The dialog stays open with the error if act fails.
 * @param {{ title: string, text?: Child | Child[], fields?: Field[], action: string,
 *   danger?: boolean, names?: Record<string, string>,
 *   act: (values: Record<string, string>) => Promise<unknown> }} o names is as for showError
 * @returns {Promise<boolean>} whether it was done
 */
export function ask(o) {
  return new Promise((resolve) => {
    let done = false;
    const errors = h('div');
    const go = h('button', { class: o.danger ? 'danger' : 'primary' }, o.action);
    const form = h('form', {}, h('h2', {}, o.title), o.text && h('div', { class: 'text' }, o.text),
      (o.fields ?? []).map(field), errors,
      h('div', { class: 'buttons' }, h('button', { type: 'button', onclick: () => dialog.close() }, t('Close')), go));
    const dialog = h('dialog', { 'aria-label': o.title }, form);
    form.addEventListener('submit', async (event) => {
      event.preventDefault();
      go.disabled = true;
      errors.replaceChildren();
      clearErrors(form);
      try {
        await o.act(Object.fromEntries([...new FormData(form)].map(([k, v]) => [k, String(v)])));
        done = true;
        dialog.close();
      } catch (err) {
        showError(form, errors, err, o.names);
      } finally {
        go.disabled = false;
      }
    });
    dialog.addEventListener('close', () => resolve(done));
    open(dialog);
  });
}

/**
 * Shows something in a wide dialog without a form.
 * @param {Child} title
 * @param {...Child} content
 */
export function view(title, ...content) {
  const dialog = h('dialog', { class: 'view', 'aria-labelledby': 'view-title' }, h('h2', { id: 'view-title' }, title), content,
    h('div', { class: 'buttons' }, h('button', { type: 'button', onclick: () => dialog.close() }, t('Close'))));
  open(dialog);
  return dialog;
}

/** @param {HTMLDialogElement} dialog */
function open(dialog) {
  const leave = () => dialog.close(); // it is about the page that was shown
  addEventListener('hashchange', leave);
  dialog.addEventListener('close', () => {
    removeEventListener('hashchange', leave);
    dialog.remove();
  });
  document.body.append(dialog);
  dialog.showModal();
}

/** Shows a message for some seconds. @param {string} text */
export function say(text) {
  const place = document.getElementById('messages');
  if (!place) return;
  const note = h('div', { class: 'toast' }, text);
  place.append(note);
  setTimeout(() => note.remove(), 5000);
}
