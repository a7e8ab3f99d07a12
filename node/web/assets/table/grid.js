// A grid that draws only its visible cells, with the selection and the keys of a spreadsheet.
//
// The focus is always in one text area, which lies over the active cell and is invisible until
// somebody types. An input method therefore composes its first character in the right place.

import { fill, h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { columnsIn, extent, moved, rangeOf, reveal, rowHeight } from './viewport.js';

/** @typedef {import('../lib/dom.js').Child} Child */
/** @typedef {import('./viewport.js').Position} Position */
/** @typedef {import('./viewport.js').Range} Range */
/**
 * @typedef {{ name: string, width: number, head: Child[], class: string, sort?: string,
 *   choices?: string[] }} GridColumn
 * @typedef {{ text: string, note?: string, mark?: string, label?: string, class?: string }}
 *   GridCell A note stands in place of an empty text. The label explains the mark.
 * @typedef {object} Source
 * @property {(from: number, to: number) => void} need announces the visible rows
 * @property {(row: number) => number | undefined} numberOf is undefined until the row is loaded
 * @property {(at: Position) => GridCell | undefined} cell
 * @property {(at: Position) => ((text: string) => void) | undefined} writer is undefined for a
 *   cell that cannot be changed. It stays bound to its row if the rows move.
 */

const widthMin = 64;
const narrow = 720; // Below this width, only the row numbers are fixed.
const addWidth = 48;

/**
 * Events: `select`, `open` (a column), `add`, `resize`, and `command` with a name (copy, paste,
 * clear, undo) for the selected range.
 */
export class Grid extends HTMLElement {
  #source;
  /** @type {GridColumn[]} */
  #columns = [];
  #count = 0;
  #canAdd = false;
  /** @type {number[]} */
  #edges = [0];
  /** @type {Position} */
  #active = { row: 0, column: 0 };
  /** @type {Position} the corner of the selection opposite to the active cell */
  #corner = this.#active;
  #top = 0; // offset of the rows in pixels, which the scroll bar only approximates
  #scrollTop = 0; // the position of the scroll bar that belongs to #top
  /** @type {((text: string) => void) | undefined} is set while a cell is edited */
  #write;
  #before = '';
  #typed = false; // The edit began with a character, so the arrow keys end it.
  #dragging = false;

  #head = h('div', { role: 'row', class: 'grid-head', 'aria-rowindex': 1 });
  #body = h('div', { role: 'rowgroup', class: 'grid-body' });
  #table = h('div', { role: 'grid', id: 'grid', 'aria-label': t('Table'), 'aria-multiselectable': 'true' }, this.#head, this.#body);
  #input = h('textarea', { class: 'grid-input', rows: 1, 'aria-label': t('Cell'), 'aria-controls': 'grid', spellcheck: 'false' });
  #choices = h('div', { class: 'grid-choices', translate: 'no', hidden: true });
  #add = h('button', { type: 'button', class: 'grid-add', tabindex: -1, title: t('Add column'), 'aria-label': t('Add column'),
    onclick: () => this.#emit('add') }, '+');
  #view = h('div', { class: 'grid-view' }, this.#table, this.#add, this.#input, this.#choices);
  #canvas = h('div', {}, this.#view);
  #scroller = h('div', { class: 'grid-scroller' }, this.#canvas);
  #observer = new ResizeObserver(() => this.draw());

  /** @param {Source} source */
  constructor(source) {
    super();
    this.#source = source;
    this.#scroller.addEventListener('scroll', () => this.draw());
    this.#scroller.addEventListener('wheel', (event) => this.#wheel(event), { passive: false });
    this.#listenToPointer();
    this.#listenToInput();
  }

  connectedCallback() {
    if (!this.firstChild) this.append(this.#scroller);
    this.#observer.observe(this.#scroller);
  }

  disconnectedCallback() {
    this.#observer.disconnect();
  }

  get active() {
    return this.#active;
  }

  get range() {
    return rangeOf(this.#active, this.#corner);
  }

  /**
   * @param {GridColumn[]} columns
   * @param {number} count of rows
   * @param {boolean} canAdd whether a button for a new column follows the header
   */
  show(columns, count, canAdd) {
    [this.#columns, this.#count, this.#canAdd] = [columns, count, canAdd];
    const inside = (/** @type {Position} */ p) => ({
      row: Math.min(p.row, Math.max(0, count - 1)), column: Math.max(0, Math.min(p.column, columns.length - 1)),
    });
    [this.#active, this.#corner] = [inside(this.#active), inside(this.#corner)];
    this.draw();
  }

  /**
   * Selects a cell, and scrolls to it.
   * @param {Position} at
   * @param {boolean} [extend] keeps the active cell, and selects the range up to the position
   */
  select(at, extend = false) {
    this.#finish(true);
    const ranged = extend && this.#active.row >= 0 && this.#count > 0;
    this.#corner = ranged ? { ...at, row: Math.max(0, at.row) } : at;
    if (!ranged) this.#active = at;
    if (at.row >= 0) this.#scrollTo(reveal(this.#top, this.#visible, at.row * rowHeight, rowHeight));
    if (at.column >= this.#fixed) {
      const covered = this.#edges[this.#fixed] ?? 0;
      const width = (this.#columns[at.column]?.width ?? 0) + (at.column === this.#columns.length - 1 ? addWidth : 0);
      const start = (this.#edges[at.column] ?? 0) - covered;
      this.#scroller.scrollLeft = reveal(this.#scroller.scrollLeft, this.#scroller.clientWidth - covered, start, width);
    }
    this.draw();
    this.#emit('select');
  }

  focus() {
    this.#input.focus({ preventScroll: true });
  }

  /** Begins to edit the active cell, with its text. */
  edit() {
    if (this.#write || !this.#begin(false)) return;
    this.#input.value = this.#before;
    this.#input.inputMode = 'text';
    this.focus();
  }

  get #visible() {
    return Math.max(rowHeight, this.#scroller.clientHeight - this.#head.offsetHeight);
  }

  /** The number of columns that do not scroll sideways. */
  get #fixed() {
    const width = this.#scroller.clientWidth;
    return width >= narrow && (this.#columns[0]?.width ?? width) < width / 3 ? 1 : 0;
  }

  /** @param {string} name @param {unknown} [detail] */
  #emit(name, detail) {
    this.dispatchEvent(new CustomEvent(name, { detail }));
  }

  /** @param {number} top */
  #scrollTo(top) {
    const { topMax, scale } = extent(this.#count, this.#visible);
    this.#top = Math.max(0, Math.min(top, topMax));
    this.#scroller.scrollTop = this.#top / scale;
    this.#scrollTop = this.#scroller.scrollTop;
  }

  /** With a scaled scroll bar, the wheel would skip rows. @param {WheelEvent} event */
  #wheel(event) {
    if (event.ctrlKey || event.shiftKey || extent(this.#count, this.#visible).scale === 1 || event.target === this.#input) return;
    event.preventDefault();
    const unit = [1, rowHeight, this.#visible][event.deltaMode] ?? 1;
    this.#scroller.scrollLeft += event.deltaX * unit;
    this.#scrollTo(this.#top + event.deltaY * unit);
    this.draw();
  }

  draw() {
    if (!this.isConnected) return;
    const s = this.#scroller;
    const numberWidth = Math.max(44, 20 + 8 * String(Math.max(this.#count, this.#source.numberOf(this.#active.row) ?? 0)).length);
    this.style.setProperty('--number-width', `${numberWidth}px`);
    let edge = numberWidth;
    this.#edges = [edge, ...this.#columns.map((c) => (edge += c.width))];
    const { height, topMax, scale } = extent(this.#count, this.#visible);
    this.#canvas.style.width = `${edge + (this.#canAdd ? addWidth : 0)}px`;
    this.#canvas.style.height = `${height + this.#head.offsetHeight}px`;
    this.#view.style.height = `${s.clientHeight}px`;
    if (s.scrollTop !== this.#scrollTop) {
      this.#scrollTop = s.scrollTop;
      this.#top = s.scrollTop >= s.scrollHeight - s.clientHeight - 1 ? topMax : s.scrollTop * scale;
    }
    this.#top = Math.min(this.#top, topMax);

    const first = Math.floor(this.#top / rowHeight);
    const end = Math.min(this.#count, Math.ceil((this.#top + this.#visible) / rowHeight));
    const scrolled = columnsIn(this.#edges, s.scrollLeft - s.clientWidth / 2, s.scrollLeft + s.clientWidth * 1.5);
    const columns = this.#fixed && scrolled[0] !== 0 ? [0, ...scrolled] : scrolled;
    this.#source.need(first, end);
    this.#table.setAttribute('aria-rowcount', String(this.#count + 1));
    this.#table.setAttribute('aria-colcount', String(this.#columns.length + 1));
    this.classList.toggle('more-right', s.scrollLeft + s.clientWidth < edge - 1);
    this.classList.toggle('more-left', s.scrollLeft > 0);
    this.#add.hidden = !this.#canAdd;
    this.#add.style.left = `${edge}px`;
    this.#body.style.translate = `0 ${Math.round(first * rowHeight - this.#top)}px`;
    this.#drawHead(columns);
    this.#drawBody(first, end, columns);
    this.#placeInput(first, end, columns);
  }

  /**
   * Gives a row one cell for each column after its number. Cells are reused, so that a double click
   * finds the element of its first click.
   * @param {Element} line
   * @param {number} row
   * @param {number[]} columns
   * @param {(cell: HTMLElement, column: number) => string} draw returns further classes
   */
  #drawLine(line, row, columns, draw) {
    resize(line, columns.length + 1, () => h('div'));
    const [range, fixed] = [this.range, this.#fixed];
    columns.forEach((column, i) => {
      const cell = /** @type {HTMLElement} */ (line.children[i + 1]);
      const active = row === this.#active.row && column === this.#active.column;
      const selected = row >= range.top && row <= range.bottom && column >= range.left && column <= range.right;
      Object.assign(cell, { id: `cell-${row + 1}-${column}`, role: row < 0 ? 'columnheader' : 'gridcell' });
      Object.assign(cell, { ariaColIndex: String(column + 2), ariaSelected: String(selected) });
      Object.assign(cell.dataset, { row, column });
      cell.className = [this.#columns[column]?.class, draw(cell, column), active && 'active', column < fixed && 'fixed']
        .filter(Boolean).join(' ');
      cell.style.width = `${this.#columns[column]?.width}px`;
      cell.style.marginLeft = `${(this.#edges[column] ?? 0) - (this.#edges[(columns[i - 1] ?? -1) + 1] ?? 0)}px`;
    });
  }

  /** @param {number[]} columns */
  #drawHead(columns) {
    if (!this.#head.firstChild) this.#head.append(h('div', { role: 'columnheader', class: 'grid-number' }, t('Row')));
    this.#drawLine(this.#head, -1, columns, (cell, column) => {
      const { head = [], sort = null } = this.#columns[column] ?? {};
      cell.ariaSort = sort;
      fill(cell, head.map((n) => (n instanceof Node ? n.cloneNode(true) : n)), h('span', { class: 'grid-resize' }));
      return '';
    });
  }

  /** @param {number} first @param {number} end @param {number[]} columns */
  #drawBody(first, end, columns) {
    resize(this.#body, end - first, () => h('div', { role: 'row' }, h('div', { role: 'rowheader', class: 'grid-number' })));
    [...this.#body.children].forEach((line, i) => {
      const row = first + i;
      line.ariaRowIndex = String(row + 2);
      fill(/** @type {Element} */ (line.firstChild), this.#source.numberOf(row) ?? '…');
      this.#drawLine(line, row, columns, (cell, column) => {
        const c = this.#source.cell({ row, column });
        fill(cell, c?.mark && h('span', { class: 'mark', role: 'img', 'aria-label': c.label, title: c.label }, c.mark),
          c && h('span', { translate: 'no', class: c.text || !c.note ? 'text' : undefined }, (c.text || c.note || '').slice(0, 500)));
        return c ? c.class ?? '' : 'loading';
      });
    });
  }

  /** @param {number} first @param {number} end @param {number[]} columns */
  #placeInput(first, end, columns) {
    const { row, column } = this.#active;
    const drawn = row < end && (row < 0 || row >= first) && columns.includes(column);
    if (drawn) this.#input.setAttribute('aria-activedescendant', `cell-${row + 1}-${column}`);
    else this.#input.removeAttribute('aria-activedescendant');
    const s = this.#scroller;
    const width = Math.min(this.#columns[column]?.width ?? widthMin, s.clientWidth);
    const x = (this.#edges[column] ?? 0) + (column < this.#fixed ? s.scrollLeft : 0);
    const left = `${Math.max(s.scrollLeft, Math.min(x, s.scrollLeft + s.clientWidth - width))}px`;
    const height = this.#input.offsetHeight;
    const top = Math.max(0, Math.min(this.#head.offsetHeight + row * rowHeight - this.#top, s.clientHeight - height));
    Object.assign(this.#input.style, { left, top: `${top}px`, width: `${width}px` });
    const list = this.#choices.offsetHeight;
    const listTop = top + height + list > s.clientHeight ? Math.max(0, top - list) : top + height;
    Object.assign(this.#choices.style, { left, top: `${listTop}px`, width: `${width}px` });
  }

  #listenToPointer() {
    /** @param {Event} event @returns {Position | undefined} */
    const positionOf = (event) => {
      const cell = /** @type {Element} */ (event.target).closest('[data-column]');
      return cell instanceof HTMLElement ? { row: Number(cell.dataset.row), column: Number(cell.dataset.column) } : undefined;
    };
    const onHandle = (/** @type {Event} */ event) => /** @type {Element} */ (event.target).matches('.grid-resize');
    this.#table.addEventListener('pointerdown', (event) => {
      this.#input.inputMode = event.pointerType === 'touch' ? 'none' : 'text'; // A tap must not open the keyboard.
      if (onHandle(event)) this.#resizeColumn(event, positionOf(event)?.column ?? 0);
    });
    this.#table.addEventListener('mousedown', (event) => {
      event.preventDefault(); // The focus stays in the text area.
      const at = positionOf(event);
      if (!at || event.button !== 0 || onHandle(event)) return;
      this.select(at, event.shiftKey);
      this.focus();
      this.#dragging = at.row >= 0;
      if (at.row < 0) this.#emit('open', at.column);
    });
    this.#table.addEventListener('mousemove', (event) => {
      this.#dragging &&= event.buttons === 1;
      const at = this.#dragging && positionOf(event);
      if (at && (at.row !== this.#corner.row || at.column !== this.#corner.column)) this.select(at, true);
    });
    this.#body.addEventListener('dblclick', () => this.edit());
    this.#choices.addEventListener('mousedown', (event) => event.preventDefault());
  }

  /** @param {PointerEvent} down @param {number} index */
  #resizeColumn(down, index) {
    const start = this.#columns[index]?.width ?? widthMin;
    const done = new AbortController();
    addEventListener('pointermove', (event) => {
      this.#emit('resize', { column: index, width: Math.max(widthMin, Math.round(start + event.clientX - down.clientX)) });
    }, { signal: done.signal });
    for (const type of ['pointerup', 'pointercancel']) addEventListener(type, () => done.abort(), { signal: done.signal });
  }

  #listenToInput() {
    const input = this.#input;
    input.addEventListener('keydown', (event) => {
      if (isComposing(event)) return;
      if (this.#write ? this.#editKey(event) : this.#key(event)) event.preventDefault();
    });
    input.addEventListener('compositionstart', () => this.#write || this.#begin(true));
    input.addEventListener('input', (event) => {
      if (this.#write) this.#offerChoices();
      else if (!isComposing(event) && !this.#begin(true)) input.value = '';
    });
    input.addEventListener('compositionend', () => {
      if (!this.#write) input.value = '';
    });
    input.addEventListener('blur', () => document.hasFocus() && this.#finish(true));
    for (const name of /** @type {const} */ (['copy', 'cut', 'paste'])) {
      input.addEventListener(name, (event) => {
        if (this.#write) return;
        event.preventDefault();
        this.#emit('command', { name: name === 'paste' ? name : 'copy', clipboard: event.clipboardData });
      });
    }
  }

  /** @param {KeyboardEvent} event @returns {boolean} whether the key was used */
  #key(event) {
    const { key, shiftKey } = event;
    const far = event.ctrlKey || event.metaKey;
    const size = { rows: this.#count, columns: this.#columns.length, page: Math.floor(this.#visible / rowHeight) };
    const to = moved(key, far, shiftKey ? this.#corner : this.#active, size);
    if (event.altKey) return false;
    if (to) this.select(to, shiftKey);
    else if (key === 'Tab') {
      const column = this.#active.column + (shiftKey ? -1 : 1);
      if (!this.#columns[column]) return false; // At the edge, Tab leaves the grid.
      this.select({ row: this.#active.row, column });
    } else if (key === 'Enter' && this.#active.row < 0) this.#emit('open', this.#active.column);
    else if (key === 'Enter' || key === 'F2') this.edit();
    else if (key === 'Delete' || key === 'Backspace') this.#emit('command', { name: 'clear' });
    else if (far && key === 'z') this.#emit('command', { name: 'undo' });
    else if (far && key === 'a') this.#selectRange({ top: 0, bottom: size.rows - 1, left: 0, right: size.columns - 1 });
    else if (far && key === ' ') this.#selectRange({ ...this.range, top: 0, bottom: size.rows - 1 });
    else return false;
    return true;
  }

  /** @param {Range} range */
  #selectRange(range) {
    [this.#active, this.#corner] = [{ row: range.top, column: range.left }, { row: range.bottom, column: range.right }];
    this.draw();
    this.#emit('select');
  }

  /** @param {KeyboardEvent} event @returns {boolean} whether the key was used */
  #editKey(event) {
    const { key, shiftKey } = event;
    const offered = [...this.#choices.children].map((c) => c.textContent ?? '');
    if (key === 'Escape') this.#finish(false);
    else if (key === 'Enter' && (shiftKey || event.altKey)) document.execCommand('insertText', false, '\n');
    else if (offered.length && !this.#typed && (key === 'ArrowDown' || key === 'ArrowUp')) {
      const at = offered.indexOf(this.#input.value);
      this.#input.value = offered.at((key === 'ArrowDown' ? at + 1 : Math.max(at, 0) - 1) % offered.length) ?? '';
      this.#offerChoices();
    } else if (key === 'Enter' || key === 'Tab' || (this.#typed && key.startsWith('Arrow'))) {
      if (this.#typed && offered.length === 1 && this.#input.value) this.#input.value = offered[0] ?? '';
      const step = { Enter: 'ArrowDown', Tab: shiftKey ? 'ArrowLeft' : 'ArrowRight' }[key] ?? key;
      this.select(moved(step, false, this.#active, { rows: this.#count, columns: this.#columns.length, page: 0 }) ?? this.#active);
    } else return false;
    return true;
  }

  /** @param {boolean} typed @returns {boolean} whether the active cell can be changed */
  #begin(typed) {
    if (this.#active.row < 0) return false;
    this.select(this.#active);
    this.#write = this.#source.writer(this.#active);
    if (!this.#write) return false;
    [this.#typed, this.#before] = [typed, this.#source.cell(this.#active)?.text ?? ''];
    this.#input.classList.add('editing');
    queueMicrotask(() => this.#offerChoices());
    return true;
  }

  /** Lists the values of a column with choices that begin with the typed text, or all of them. */
  #offerChoices() {
    const all = this.#write ? this.#columns[this.#active.column]?.choices ?? [] : [];
    const text = this.#input.value;
    const offered = !this.#typed && all.includes(text) ? all : all.filter((c) => c.toLowerCase().startsWith(text.toLowerCase()));
    const choose = (/** @type {string} */ value) => {
      this.#input.value = value;
      this.#finish(true);
    };
    this.#choices.hidden = !offered.length;
    this.#choices.replaceChildren(...offered.map((c) => h('button', {
      type: 'button', tabindex: -1, 'aria-current': c === text && 'true', onclick: () => choose(c),
    }, c)));
    this.draw();
  }

  /** @param {boolean} keep */
  #finish(keep) {
    const [write, text] = [this.#write, this.#input.value];
    if (!write) return;
    this.#write = undefined;
    this.#input.value = '';
    this.#input.classList.remove('editing');
    this.#offerChoices();
    if (keep && text !== this.#before) write(text);
  }
}
customElements.define('ag-table-grid', Grid);

/**
 * Reports whether an event belongs to an input method. Safari ends the composition before it sends
 * the key that confirms it, which then has the code 229.
 * @param {Event} event
 */
export const isComposing = (event) => Reflect.get(event, 'isComposing') === true || Reflect.get(event, 'keyCode') === 229;

/**
 * Adds or removes children at the end.
 * @param {Element} parent
 * @param {number} count
 * @param {() => Element} make
 */
function resize(parent, count, make) {
  while (parent.children.length > Math.max(0, count)) parent.lastChild?.remove();
  while (parent.children.length < count) parent.append(make());
}
