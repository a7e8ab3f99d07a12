// The address of a view: #/tasks/ID?state=failed. It always reproduces what is shown.

/** @typedef {{ page: string, id: string, query: URLSearchParams }} Route */

/**
 * @param {string} hash
 * @returns {Route}
 */
export function parse(hash) {
  const text = hash.replace(/^#\/?/, '');
  const cut = text.indexOf('?');
  const [page = '', ...rest] = (cut < 0 ? text : text.slice(0, cut)).split('/');
  return { page: page || 'home', id: decode(rest.join('/')), query: new URLSearchParams(cut < 0 ? '' : text.slice(cut + 1)) };
}

/** @param {string} text */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // somebody typed a percent sign
  }
}

/**
 * @param {string} page
 * @param {string} [id]
 * @param {Record<string, string | number | undefined> | URLSearchParams} [query] Empty values are left out.
 */
export function to(page, id = '', query = {}) {
  const pairs = query instanceof URLSearchParams ? [...query] : Object.entries(query).map(([k, v]) => [k, String(v ?? '')]);
  const text = new URLSearchParams(pairs.filter(([, v]) => v !== '')).toString();
  return `#/${page}${id ? `/${encodeURIComponent(id)}` : ''}${text ? `?${text}` : ''}`;
}

/** @param {string} hash */
export function go(hash) {
  location.hash = hash;
}

/**
 * Changes the address without a new entry in the browser's history, as for each letter of a filter.
 * @param {string} hash
 */
export function replace(hash) {
  history.replaceState(history.state, '', hash);
}
