// ag-table: rows that are updated in place. It does not move what somebody reads.

import { fill, h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { to } from '../lib/route.js';

/** @typedef {import('../lib/dom.js').Child} Child */
/**
 * Classes of columns are in app.css: number, long, narrow, wide-only.
 * @template R
 * @typedef {{ title: string, cell: (row: R) => Child | Child[], class?: string,
 *   verbatim?: boolean }} Column verbatim marks names and text of users, which are not translated
 */

/** @template R */
export class DataTable extends HTMLElement {
  /** @type {Column<R>[]} */
  columns = [];
  /** @type {(row: R) => string} */
  key = () => '';
  /** @type {((row: R) => [page: string, id: string]) | undefined} what Enter and a click open */
  link;
  label = '';
  selectable = false;
  /** @type {Set<string>} keys */
  selected = new Set();
  /** @type {Map<string, { tr: HTMLTableRowElement, seen: string }>} */
  #rows = new Map();
  /** @type {HTMLTableSectionElement | undefined} */
  #body;

  /** @param {R[]} rows */
  set rows(rows) {
    if (!this.#body) this.#build();
    const keep = new Set(rows.map((r) => this.key(r)));
    for (const [key, { tr }] of this.#rows) {
      if (keep.has(key)) continue;
      tr.remove();
      this.#rows.delete(key);
      this.selected.delete(key);
    }
    /** @type {Element | null} */
    let before = null;
    for (const row of rows) {
      const tr = this.#update(row);
      /** @type {Element | null} */
      const place = before ? before.nextElementSibling : (this.#body?.firstElementChild ?? null);
      if (tr !== place) this.#body?.insertBefore(tr, place);
      before = tr;
    }
  }

  #build() {
    this.#body = h('tbody');
    const all = h('input', { type: 'checkbox', 'aria-label': t('Select all rows on this page') });
    all.addEventListener('change', () => {
      for (const box of this.querySelectorAll('tbody input[type=checkbox]')) {
        if (box instanceof HTMLInputElement && box.checked !== all.checked) box.click();
      }
    });
    this.replaceChildren(h('table', { 'aria-label': this.label }, h('thead', {}, h('tr', {}, this.selectable && h('th', { class: 'narrow' }, all),
      this.columns.map((c) => h('th', { class: c.class, scope: 'col' }, c.title)))), this.#body));
    this.addEventListener('keydown', (event) => this.#keys(event));
    if (!this.link) { // nothing else may take the focus in it, and a wide table scrolls with the keys
      this.tabIndex = 0;
      this.setAttribute('role', 'group');
      this.setAttribute('aria-label', this.label);
    }
  }

  /** @param {R} row */
  #update(row) {
    const key = this.key(row);
    const text = JSON.stringify(row);
    const old = this.#rows.get(key);
    if (old?.seen === text) return old.tr;
    const cells = this.columns.map((c, i) => {
      const content = c.cell(row);
      const [page, id] = this.link?.(row) ?? ['', ''];
      const props = { class: c.class, scope: i === 0 && 'row', translate: c.verbatim && 'no' };
      return h(i === 0 ? 'th' : 'td', props, i === 0 && this.link ? h('a', { href: to(page, id) }, content) : content);
    });
    if (old) {
      const from = this.selectable ? 1 : 0;
      cells.forEach((cell, i) => fill(old.tr.cells[i + from] ?? cell, ...cell.childNodes));
      old.seen = text;
      return old.tr;
    }
    const tr = h('tr', {}, this.selectable && h('td', { class: 'narrow' }, this.#box(key)), cells);
    if (this.link) {
      tr.classList.add('opens');
      tr.addEventListener('click', (event) => {
        const on = event.target;
        if (on instanceof Element && !on.closest('a, button, input') && !getSelection()?.toString()) tr.querySelector('a')?.click();
      });
    }
    this.#rows.set(key, { tr, seen: text });
    return tr;
  }

  /** @param {string} key */
  #box(key) {
    const box = h('input', { type: 'checkbox', 'aria-label': t('Select {row}', { row: key }) });
    box.addEventListener('change', () => {
      if (box.checked) this.selected.add(key);
      else this.selected.delete(key);
      this.dispatchEvent(new Event('select'));
    });
    return box;
  }

  clearSelection() {
    for (const box of this.querySelectorAll('input[type=checkbox]')) if (box instanceof HTMLInputElement) box.checked = false;
    this.selected.clear();
    this.dispatchEvent(new Event('select'));
  }

  /** Arrow keys move between rows; Enter is the link's. @param {KeyboardEvent} event */
  #keys(event) {
    if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return;
    const tr = event.target instanceof Element ? event.target.closest('tbody tr') : null;
    const next = event.key === 'ArrowDown' ? tr?.nextElementSibling : tr?.previousElementSibling;
    const link = next?.querySelector('a');
    if (link) {
      event.preventDefault();
      link.focus();
    }
  }
}
customElements.define('ag-table', DataTable);

/**
 * @template R
 * @param {{ label: string, columns: Column<R>[], key: (row: R) => string, link?: (row: R) => [string, string], selectable?: boolean }} o
 * @returns {DataTable<R>}
 */
export function dataTable(o) {
  return Object.assign(/** @type {DataTable<R>} */ (document.createElement('ag-table')), o);
}
