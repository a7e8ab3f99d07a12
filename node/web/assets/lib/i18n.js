// Translation. Texts are written in English, and the catalogues in zh/ map them to Chinese.

/** @typedef {'en' | 'zh'} Language */
/** @typedef {import('./dom.js').Child} Child */

const storageKey = 'autoglm.language';

/**
 * Returns the first language of the list that the dashboard has, or English.
 * @param {readonly (string | null)[]} preferred tags like zh-CN
 * @returns {Language}
 */
export function chooseLanguage(preferred) {
  return preferred.map((tag) => tag?.toLowerCase().split('-')[0]).find((tag) => tag === 'zh' || tag === 'en') ?? 'en';
}

function remembered() {
  try {
    return localStorage.getItem(storageKey);
  } catch {
    return null; // The browser blocks storage.
  }
}

/** The language does not change while the page is loaded, so a constant may hold a translation. */
export const language = globalThis.document
  ? chooseLanguage([new URLSearchParams(location.search).get('lang'), remembered(), ...navigator.languages]) : 'en';

/** The locale for Intl and for the attribute lang. */
export const locale = language === 'zh' ? 'zh-CN' : 'en-US';

const catalogues = language === 'zh'
  ? await Promise.all([import('../zh/frame.js'), import('../zh/workspace.js'), import('../zh/operator.js')]) : [];
/** @type {Map<string, string>} */
const translations = new Map(catalogues.flatMap((c) => Object.entries(c.default)));
const numbers = new Intl.NumberFormat(locale);

/** Remembers the language, and loads the page again in it. @param {Language} next */
export function switchLanguage(next) {
  const url = new URL(location.href);
  url.searchParams.delete('lang');
  try {
    localStorage.setItem(storageKey, next);
  } catch {
    url.searchParams.set('lang', next); // The browser blocks storage, so the address keeps it.
  }
  history.replaceState(history.state, '', url);
  location.reload();
}

/**
 * Like t, but values may be elements. Pass the result to h as children.
 * @param {string} text
 * @param {Record<string, Child>} [values]
 * @returns {Child[]}
 */
export function rich(text, values = {}) {
  const template = translations.get(text) ?? text.replace(/^\w+::/, '');
  return template.split(/(\{\w+(?:\|[^{}|]*\|[^{}|]*)?\})/).map((part, i) => {
    const [name = '', one, many] = part.slice(1, -1).split('|');
    if (i % 2 === 0 || !Object.hasOwn(values, name)) return part;
    const value = values[name];
    if (many !== undefined) return value === 1 || value === '1' ? one : many;
    return typeof value === 'number' ? numbers.format(value) : value;
  });
}

/**
 * Translates a text, which must be a string literal so that the test of the catalogues finds it.
 *
 *   t('Delete {name}?', { name })
 *   t('{n} {n|row|rows} failed', { n })   numbers get separators; the Chinese entry has only {n}
 *   t('verb::Open')                       a prefix separates two meanings of one English text
 *
 * Braces without a value stay as they are.
 * @param {string} text
 * @param {Record<string, string | number | undefined>} [values]
 */
export const t = (text, values) => rich(text, values).join('');
