// Text of users and models: as it is, or rendered where it is JSON or Markdown.

import { h } from '../lib/dom.js';
import { isMarkdown, markdown } from '../lib/markdown.js';
import { copyButton } from './notice.js';
import { t } from '../lib/i18n.js';
import { section } from '../lib/page.js';

const shownMax = 20_000; // characters, until somebody asks for all

/**
 * @param {string} text
 * @returns {string | null} with indentation; null where it is no JSON
 */
export function prettyJSON(text) {
  if (!/^\s*[[{]/.test(text)) return null;
  try {
    return JSON.stringify(JSON.parse(text), null, 2);
  } catch {
    return null;
  }
}

/**
 * @param {string} title
 * @param {string} text
 * @param {{ render?: boolean }} [o] render: JSON is indented, and Markdown shown as it reads
 */
export function textView(title, text, o = {}) {
  const json = o.render ? prettyJSON(text) : null;
  const rich = o.render && json === null && isMarkdown(text) && text.length <= shownMax;
  let raw = !rich;
  let whole = text.length <= shownMax;
  const body = h('div', { class: 'text-view' });
  const draw = () => {
    const s = raw ? (json ?? text) : text;
    const content = raw ? h('pre', { tabindex: 0, role: 'region', 'aria-label': title }, whole ? s : `${s.slice(0, shownMax)}…`)
      : markdown(text);
    const showAll = () => {
      whole = true;
      draw();
    };
    body.replaceChildren(h('div', { translate: 'no' }, content));
    if (!whole) body.append(h('button', { type: 'button', onclick: showAll }, t('Show all {n} characters', { n: text.length })));
  };
  const toggle = rich && h('button', { type: 'button', class: 'quiet', onclick: (/** @type {Event} */ e) => {
    raw = !raw;
    const button = /** @type {HTMLElement} */ (e.target);
    button.textContent = raw ? t('Show formatted') : t('Show as text');
    draw();
  } }, t('Show as text'));
  draw();
  return section(title, [toggle, copyButton(text, t('Copy: {title}', { title }))], body);
}
