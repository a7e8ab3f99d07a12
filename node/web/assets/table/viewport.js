// The geometry of the grid: which rows and columns are visible at a scroll position.

export const rowHeight = 32;

// Browsers limit the height of an element to between 17 and 33 million pixels, and some divide that
// by the pixel ratio of the screen. A taller table gets a scaled scroll bar.
export const heightMax = 4_000_000;

/**
 * @param {number} rows
 * @param {number} visible pixels that are available for rows
 * @returns {{ height: number, topMax: number, scale: number }} the height of the scrolled element,
 *   the largest offset of the rows, and the pixels of rows for one pixel of scrolling
 */
export function extent(rows, visible) {
  const full = rows * rowHeight;
  const height = Math.min(full, heightMax);
  return { height, topMax: Math.max(0, full - visible), scale: full > height ? (full - visible) / (height - visible) : 1 };
}

/**
 * Returns the offset nearest to the current one at which a span is visible.
 * @param {number} offset
 * @param {number} visible
 * @param {number} start of the span
 * @param {number} size of the span
 */
export const reveal = (offset, visible, start, size) => Math.min(start, Math.max(offset, start + size - visible));

/**
 * @param {number[]} edges the left edge of each column, and the right edge of the last one
 * @param {number} from
 * @param {number} to
 * @returns {number[]} the columns that overlap the span
 */
export function columnsIn(edges, from, to) {
  const found = [];
  for (let i = 0; i + 1 < edges.length && (edges[i] ?? 0) < to; i++) {
    if ((edges[i + 1] ?? 0) > from) found.push(i);
  }
  return found;
}

/** @typedef {{ row: number, column: number }} Position both from 0; row -1 is the header */
/** @typedef {{ top: number, bottom: number, left: number, right: number }} Range inclusive */

/**
 * @param {Position} a
 * @param {Position} b
 * @returns {Range}
 */
export const rangeOf = (a, b) => ({
  top: Math.min(a.row, b.row), bottom: Math.max(a.row, b.row), left: Math.min(a.column, b.column), right: Math.max(a.column, b.column),
});

/**
 * Returns where a key moves to, or nothing if the key does not move.
 * @param {string} key
 * @param {boolean} far whether Ctrl or Command is pressed
 * @param {Position} from
 * @param {{ rows: number, columns: number, page: number }} size
 * @returns {Position | undefined}
 */
export function moved(key, far, { row, column }, size) {
  const [lastRow, lastColumn] = [size.rows - 1, size.columns - 1];
  /** @type {Record<string, [number, number]>} */
  const targets = {
    ArrowUp: [far ? 0 : row - 1, column],
    ArrowDown: [far ? lastRow : row + 1, column],
    ArrowLeft: [row, far ? 0 : column - 1],
    ArrowRight: [row, far ? lastColumn : column + 1],
    PageUp: [Math.max(0, row - size.page), column],
    PageDown: [row + size.page, column],
    Home: [far ? 0 : row, 0],
    End: [far ? lastRow : row, lastColumn],
  };
  const to = targets[key];
  return to && { row: Math.max(-1, Math.min(to[0], lastRow)), column: Math.max(0, Math.min(to[1], lastColumn)) };
}
