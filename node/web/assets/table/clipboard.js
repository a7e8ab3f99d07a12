// Cells as the tab-separated text that spreadsheets exchange through the clipboard.

/** @param {string[][]} rows */
export const toText = (rows) => rows.map((cells) => cells.map(quoted).join('\t')).join('\n');

/** @param {string} cell */
const quoted = (cell) => (/[\t\r\n]|^"/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell);

/**
 * @param {string} text
 * @returns {string[][]}
 */
export function fromText(text) {
  const cell = /(?:"((?:[^"]|"")*)"|([^\t\n]*))(\t|\n|$)/y;
  const body = text.replace(/\r\n?/g, '\n').replace(/\n$/, '');
  /** @type {string[][]} */
  const rows = [[]];
  for (let match = cell.exec(body); match; match = match[3] ? cell.exec(body) : null) {
    rows.at(-1)?.push(match[1]?.replaceAll('""', '"') ?? match[2] ?? '');
    if (match[3] === '\n') rows.push([]);
  }
  return rows;
}
