// Links that download a file from the API.

import { address, at, get, problemOf, request } from '../lib/api.js';
import { isTemporary } from '../lib/credentials.js';
import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { explain } from '../lib/server-text.js';
import { caller } from '../lib/session.js';
import { say } from './dialog.js';

/** @typedef {import('../lib/api.js').Query} Query */

const hour = 3_600_000;

/**
 * @param {string} text
 * @param {string[]} path its parts below /v1/
 * @param {Query} query
 */
export function downloadLink(text, path, query) {
  /** @param {Event} event */
  const onclick = (event) => {
    if (caller().open) return; // The node requires no key, so the plain link works.
    event.preventDefault();
    (isTemporary() ? saveWithKey : saveWithTicket)(path, query)
      .catch((err) => say(t('The download failed: {reason}', { reason: explain(problemOf(err)) })));
  };
  return h('a', { class: 'button', href: address(at(...path), query), download: '', onclick }, text);
}

/**
 * A link cannot send the session's proof. With a ticket, the browser streams the file to disk.
 * @param {string[]} path
 * @param {Query} query
 */
async function saveWithTicket(path, query) {
  const { ticket } = await get('session/ticket', { path: `/v1/${path.join('/')}` });
  h('a', { href: address(at(...path), { ...query, ticket }), download: '' }).click();
}

/**
 * Without a session there is no ticket, so the page loads the whole file first.
 * @param {string[]} path
 * @param {Query} query
 */
async function saveWithKey(path, query) {
  const answer = await request('GET', at(...path), { query, timeout: hour });
  const name = /filename="?([^";]+)/.exec(answer.headers.get('Content-Disposition') ?? '')?.[1] ?? '';
  const href = URL.createObjectURL(await answer.blob());
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
