// What somebody has typed or seen in this tab, kept over a reload.

const prefix = 'autoglm.draft ';

/** @param {string} key @returns {any} undefined if there is none */
export function readDraft(key) {
  try {
    return JSON.parse(sessionStorage.getItem(prefix + key) ?? '');
  } catch {
    return undefined; // There is none, or the browser blocks storage.
  }
}

/** @param {string} key @param {unknown} [value] undefined deletes the draft */
export function writeDraft(key, value) {
  try {
    if (value === undefined) sessionStorage.removeItem(prefix + key);
    else sessionStorage.setItem(prefix + key, JSON.stringify(value));
  } catch {
    // The browser blocks storage, or it is full. The page works without drafts.
  }
}

/** Deletes all drafts, so that the next person who signs in does not see them. */
export function clearDrafts() {
  try {
    for (const key of Object.keys(sessionStorage)) if (key.startsWith(prefix)) sessionStorage.removeItem(key);
  } catch {
    // The browser blocks storage.
  }
}
