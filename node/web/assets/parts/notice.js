// What a page shows in place of data: an error with its remedy, an empty state with the next step, loading.

import { h, svg } from '../lib/dom.js';
import { problemOf } from '../lib/api.js';
import { t } from '../lib/i18n.js';
import { sentences } from '../lib/server-text.js';

/** @typedef {import('../lib/dom.js').Child} Child */

/**
 * @param {unknown} err
 * @param {() => void} [again] offers another try
 */
export function trouble(err, again) {
  const p = problemOf(err);
  return h('div', { class: 'notice bad', role: 'alert' }, sentences(p).map((text, i) => h('p', { class: i > 0 && 'remedy' }, text)),
    p.requestID && p.status >= 500 && h('p', { class: 'faint' }, t('Request {id}', { id: p.requestID })),
    again && h('button', { type: 'button', onclick: again }, t('Try again')));
}

/**
 * @param {string} title
 * @param {...Child} next what to do
 */
export const empty = (title, ...next) => h('div', { class: 'notice' }, h('p', {}, title), ...next.map((n) => (n instanceof Node ? n : h('p', { class: 'faint' }, n))));

export const loading = () => h('div', { class: 'notice faint', role: 'status' }, t('Loading…'));

/** A command to copy. @param {string} text */
export const command = (text) => h('div', { class: 'command' }, h('code', { tabindex: 0 }, text),
  copyButton(text, t('Copy the command')));

const sheets = 'M5.5 5.5v-3h8v8h-3M2.5 5.5h8v8h-8z';
const tick = 'M3 8.5l3.5 3.5L13 4.5';

/** @param {string} path in a square of 16 */
const icon = (path) => svg('svg', { viewBox: '0 0 16 16', 'aria-hidden': 'true' }, svg('path', { d: path }));

/**
 * @param {string} text
 * @param {string} label
 */
export function copyButton(text, label) {
  const button = h('button', { type: 'button', class: 'copy', title: label, 'aria-label': label }, icon(sheets));
  button.addEventListener('click', async (event) => {
    event.preventDefault();
    event.stopPropagation();
    try {
      await navigator.clipboard.writeText(text);
    } catch { // only HTTPS and localhost have a clipboard
      const area = h('textarea', { value: text, class: 'off-screen' });
      (button.closest('dialog') ?? document.body).append(area); // beside an open dialog nothing can be selected
      area.select();
      document.execCommand('copy');
      area.remove();
    }
    button.replaceChildren(icon(tick));
    setTimeout(() => button.replaceChildren(icon(sheets)), 1200);
  });
  return button;
}
