// Builds elements. Text is inserted as text, never as markup.

/** @typedef {Node | string | number | false | null | undefined} Child */

/**
 * @param {Element} element
 * @param {Record<string, unknown>} props Names that begin with "on" are listeners. false, null and undefined leave a prop out.
 */
function set(element, props) {
  for (const [name, value] of Object.entries(props)) {
    if (value === false || value === null || value === undefined) continue;
    if (name.startsWith('on') && typeof value === 'function') element.addEventListener(name.slice(2), /** @type {EventListener} */ (value));
    else if (name === 'value' || name === 'checked' || name === 'disabled' || name === 'selected' || name === 'open') Reflect.set(element, name, value);
    else element.setAttribute(name, value === true ? '' : String(value));
  }
}

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Record<string, unknown>} [props]
 * @param {...(Child | Child[])} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, props = {}, ...children) {
  const element = document.createElement(tag);
  set(element, props);
  element.append(...nodes(children));
  return element;
}

/** Marks text of users or models, which is never translated. @param {...Child} text */
export const verbatim = (...text) => h('span', { translate: 'no' }, text);

/**
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Record<string, unknown>} [props]
 * @param {...(Child | Child[])} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function svg(tag, props = {}, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  set(element, props);
  element.append(...nodes(children));
  return element;
}

/**
 * @param {(Child | Child[])[]} children
 * @returns {(Node | string)[]}
 */
export function nodes(children) {
  return children.flat().filter((c) => c !== false && c !== null && c !== undefined).map((c) => (c instanceof Node ? c : String(c)));
}

/**
 * Replaces the content of an element, unless it would be the same: so a selection of text and the focus stay.
 * @param {Element} element
 * @param {...(Child | Child[])} children
 */
export function fill(element, ...children) {
  const next = document.createElement('div');
  next.append(...nodes(children));
  if (element.childNodes.length === next.childNodes.length && [...element.childNodes].every((c, i) => c.isEqualNode(next.childNodes[i] ?? null))) return;
  element.replaceChildren(...next.childNodes);
}
