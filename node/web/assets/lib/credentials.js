// What the page sends with the session's cookie. Browsers send a cookie to every port of a host,
// so the node also requires a proof, which only this origin can read.

/** The name of the proof in localStorage. A proxy may serve several clusters below one origin. */
export const proofName = () => `autoglm.proof ${location.pathname}`;

/** An API key, only while the cluster cannot store a session. It ends with the page. */
let temporaryKey = '';

export const isTemporary = () => temporaryKey !== '';

/** @returns {string} */
export function proof() {
  try {
    return localStorage.getItem(proofName()) ?? '';
  } catch {
    return ''; // The browser blocks storage.
  }
}

/**
 * Replaces the credentials. An empty object removes them.
 * @param {{ proof?: string, key?: string }} credentials
 * @returns {boolean} false if the browser blocks storage
 */
export function keep(credentials) {
  temporaryKey = credentials.key ?? '';
  try {
    if (credentials.proof) localStorage.setItem(proofName(), credentials.proof);
    else localStorage.removeItem(proofName());
    return true;
  } catch {
    return false;
  }
}

/** @returns {Record<string, string>} */
export function credentialHeaders() {
  if (temporaryKey) return { Authorization: `Bearer ${temporaryKey}` };
  const value = proof();
  return value ? { 'Autoglm-Session': value } : {};
}
