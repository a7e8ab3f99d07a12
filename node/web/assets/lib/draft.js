// What somebody has typed or seen in this tab, kept over a reload.

/** @param {string} key @returns {any} undefined if there is none */
export function readDraft(key) {
  try {
    return JSON.parse(sessionStorage.getItem(`autoglm.draft ${key}`) ?? '');
  } catch {
    return undefined; // There is none, or the browser blocks storage.
  }
}

/** @param {string} key @param {unknown} [value] undefined deletes the draft */
export function writeDraft(key, value) {
  try {
    if (value === undefined) sessionStorage.removeItem(`autoglm.draft ${key}`);
    else sessionStorage.setItem(`autoglm.draft ${key}`, JSON.stringify(value));
  } catch {
    // The browser blocks storage, or it is full. The page works without drafts.
  }
}
