// The rows of a table job, in the form in which the page of a batch shows results.

import { at, get } from './api.js';

/**
 * @typedef {{ row: number, state: string, cells: string[],
 *   answers: { values?: string[], error?: string, warning?: string }[] }} Row
 */

export const rowStates = [['', 'All rows'], ['answered', 'Answered'], ['warning', 'With a warning'], ['pending', 'Pending'],
  ['failed', 'Failed']];

/**
 * @param {string} batch
 * @param {{ after: number, limit: number, state?: string, search?: string }} query
 */
export async function jobRows(batch, query) {
  /** @type {{ data: Row[], answer_columns: string[][], last: number, has_more: boolean }} */
  const page = await get(`${at('batches', batch)}/rows`, query);
  const rows = page.data.map((r) => ({
    task_id: String(r.row),
    state: r.state === 'pending' || r.state === 'failed' ? r.state : 'completed',
    prompt: r.cells.join(', '),
    warning: r.answers.find((a) => a.warning)?.warning,
    answer: r.answers.flatMap((a, i) => (a.error ? [a.error] : a.values ?? [])
      .map((text, n) => `${page.answer_columns[i]?.[n]}: ${text}`)).join('; '),
  }));
  return { rows, last: page.last, more: page.has_more };
}
