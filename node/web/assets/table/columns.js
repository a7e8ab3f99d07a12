// Combines the file, the job, the last try and the unsaved recipe into the columns and cells shown.

import { fillersOf } from './recipe.js';

/** @typedef {import('./recipe.js').Recipe} Recipe */
/** @typedef {import('./rows.js').Row} Row */
/**
 * @typedef {import('./recipe.js').Declared & { input?: number, from?: 'job' | 'trial' | 'none',
 *   filler?: import('./recipe.js').Filler, computed?: boolean }} Column
 *   input is its position in the file. from is set for a new column, and says who has its answers.
 * @typedef {import('./rows.js').Answer & { text: string }} Cell
 * @typedef {{ table?: Recipe, names?: string[][] }} Run
 */

/**
 * A new column replaces a column of the file that has its name, as it does in the download.
 * @param {string[]} inputs
 * @param {Recipe} recipe
 * @param {Run} job
 * @param {Run} trial
 * @returns {Column[]}
 */
export function columnsOf(inputs, recipe, job, trial) {
  const [inJob, inTrial] = [job, trial].map((run) => new Set(fillersOf(run.table).map((f) => f.key)));
  const fillers = fillersOf(recipe);
  /** @type {Column[]} */
  const added = fillers.flatMap((filler) => {
    const from = inJob?.has(filler.key) ? 'job' : inTrial?.has(filler.key) ? 'trial' : 'none';
    const known = from === 'none' ? [] : { job, trial }[from].names?.find((names) => names[0] === filler.columns[0]?.name) ?? [];
    const computed = known.filter((name) => !filler.columns.some((c) => c.name === name))
      .map((name) => ({ name, type: 'number', computed: true }));
    return [...filler.columns, ...computed].map((c) => ({ ...c, filler, from }));
  });
  const matched = (job.table?.match && job.names?.find((names) => names[0] === 'match_row')) || [];
  added.push(...matched.map((name) => ({ name, type: 'text', from: /** @type {const} */ ('job') })));
  /** @type {Column[]} */
  const columns = inputs.map((name, input) => ({ name, type: 'text', input }));
  for (const column of added) {
    const input = inputs.indexOf(column.name);
    if (input < 0) columns.push(column);
    else columns[input] = { ...column, input };
  }
  return columns;
}

/**
 * @param {Column} column
 * @param {Row} row
 * @param {Row | undefined} tried the same row in the last try, if the try has it
 * @returns {Cell} The state is "input" for a cell of the file, and "unasked" before any run.
 */
export function cellOf(column, row, tried) {
  const original = row.cells[column.input ?? -1] ?? '';
  if (!column.from) return { state: 'input', text: original };
  const source = { job: row, trial: tried, none: undefined }[column.from];
  if (!source) return { state: 'unasked', text: original };
  const question = source.names.findIndex((names) => names.includes(column.name));
  const answer = source.answers?.[question] ?? { state: 'pending' };
  return { ...answer, text: answer.values?.[source.names[question]?.indexOf(column.name) ?? -1] ?? original };
}
