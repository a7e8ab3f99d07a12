// The answer to a question about documents, with citations that open at their passages.

import { at, get } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { serverText } from '../lib/server-text.js';

/** @typedef {{ id: string, title: string, source: string, page: number, text: string }} Citation */

/** Marks each place where a text has the answer. @param {string} text @param {string} answer */
function highlighted(text, answer) {
  const words = answer.trim().replace(/[.。]$/, '');
  return words.length < 2 ? [text] : text.split(words).flatMap((part, i) => (i ? [h('mark', {}, words), part] : [part]));
}

/** @param {Citation} c @param {string} answer @param {string} collection */
function citation(c, answer, collection) {
  const passage = h('blockquote', { translate: 'no' }, highlighted(c.text, answer));
  const details = h('details', {}, h('summary', {}, verbatim(c.title), ' ',
    h('span', { class: 'faint' }, verbatim(c.source), c.page > 0 && ` · ${t('page {n}', { n: c.page })}`)), passage);
  // A citation has the sentences that the model read. A search for them finds the whole passage,
  // unless its file has changed. The excerpt then stays.
  const complete = async () => {
    const { passages } = await get(`${at('collections', collection)}/search`, { query: c.text.slice(0, 400), limit: 20 });
    const whole = passages.find((/** @type {Citation} */ p) => p.id === c.id);
    if (whole) passage.replaceChildren(...highlighted(whole.text, answer));
  };
  if (c.text.includes('…')) details.addEventListener('toggle', () => complete().catch(() => {}), { once: true });
  return h('li', {}, details);
}

/**
 * @param {{ answer?: string, warning?: string, collection: string, citations?: Citation[] }} task
 */
export function answerView({ answer = '', warning, collection, citations = [] }) {
  return h('div', {}, h('p', { class: 'answer', translate: 'no' }, answer),
    warning && h('p', { class: 'notice caution' }, serverText(warning)),
    citations.length > 0 && [h('h3', {}, t('Citations')),
      h('ol', { class: 'citations' }, citations.map((c) => citation(c, answer, collection))),
      h('p', { class: 'faint' }, t('A model can draw wrong conclusions. Open the citations to check the answer.'))]);
}
