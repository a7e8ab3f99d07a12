// Who is signed in, and what their key allows. The node checks it again; pages only leave out what it would refuse.

import { get, problemOf, send } from './api.js';
import { keep } from './credentials.js';

/** @typedef {{ open?: boolean, key?: string, name?: string, tenant: string, role: string }} Caller */

const ranks = ['read', 'submit', 'admin'];

/** @type {Caller} */
let who = { tenant: '', role: '' };

export const caller = () => who;

/**
 * Exchanges a key for a session. If the cluster cannot store one, the page uses the key until it is
 * reloaded: the operator needs the dashboard most during an outage or an upgrade.
 * @param {string} key
 */
export async function openSession(key) {
  try {
    const { proof } = await send('POST', 'session', { key });
    if (keep({ proof })) return;
  } catch (err) {
    const { status } = problemOf(err);
    if (status !== 409 && status < 500) throw err;
  }
  keep({ key: key.trim() });
}

/** Ends the session. The proof is deleted even if the node cannot be reached. */
export async function closeSession() {
  try {
    await send('DELETE', 'session');
  } finally {
    keep({});
  }
}

export async function refresh() {
  who = await get('whoami');
}

/**
 * @param {'read' | 'submit' | 'admin'} role
 * @param {boolean} [operator] of the cluster, whose keys are of the tenant default
 */
export const may = (role, operator = false) => ranks.indexOf(who.role) >= ranks.indexOf(role) && (!operator || who.tenant === 'default');
