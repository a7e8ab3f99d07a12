// The `table` object of a job as the new columns that people see and edit.

import { Problem } from '../lib/api.js';
import { t } from '../lib/i18n.js';

/**
 * @typedef {{ question: string, column?: string, columns?: string, when?: string, model?: string,
 *   schema?: { properties?: Record<string, { enum?: unknown[] }> }, reasoning_effort?: string,
 *   accuracy?: number, first_model?: string }} Question Other fields are kept as they are.
 * @typedef {{ sheet?: string, encoding?: string, header_row?: number, no_header?: boolean }}
 *   ReadOptions
 * @typedef {ReadOptions & { questions?: Question[], merge_similar?: string[], match?: object,
 *   confidence?: boolean }} Recipe
 * @typedef {{ name: string, type: string, choices?: string[] }} Declared a column of a question
 * @typedef {{ key: string, columns: Declared[], index?: number, question?: Question,
 *   merges?: string }} Filler a question or a merge. Its key changes with its definition.
 */

/** Returns JSON that does not depend on the order of keys. @param {unknown} value */
export const canonical = (value) => JSON.stringify(value, (_, v) => (v && typeof v === 'object' && !Array.isArray(v)
  ? Object.fromEntries(Object.entries(v).sort(([a], [b]) => (a < b ? -1 : 1))) : v));

/** Removes what applies to one run only. @param {Recipe} table @returns {Recipe} */
export const reusable = (table) => Object.fromEntries(Object.entries(table)
  .filter(([key]) => !['rows', 'sample', 'row_numbers', 'fresh', 'evaluate', 'reuse'].includes(key)));

/** @param {Recipe} table @returns {ReadOptions} */
export const readOptions = ({ sheet, encoding, header_row: row, no_header: none }) => (
  { sheet, encoding, header_row: row, no_header: none });

/** @param {Question} q @returns {Declared[]} */
function declared(q) {
  if (q.column) return [{ name: q.column, type: 'text' }];
  if (q.schema) {
    return Object.entries(q.schema.properties ?? {})
      .map(([name, p]) => ({ name, type: p.enum ? 'choice' : 'other', choices: p.enum?.map(String) }));
  }
  return (q.columns ?? '').split(';').filter((item) => item.trim()).map((item) => {
    const [name = '', ...rest] = item.split(':');
    const type = rest.join(':').trim();
    const choices = type.split(/[|｜]/).map((c) => c.trim());
    if (choices.length > 1) return { name: name.trim(), type: 'choice', choices };
    return { name: name.trim(), type: ['number', 'date', 'boolean'].includes(type) ? type : 'other',
      choices: type === 'boolean' ? ['true', 'false'] : undefined };
  });
}

/** @param {Recipe} [table] @returns {Filler[]} */
export const fillersOf = (table) => [
  ...(table?.questions ?? []).map((question, index) => ({ key: canonical(question), columns: declared(question), index, question })),
  ...(table?.merge_similar ?? []).map((merges) => ({ key: merges, merges,
    columns: ['group', 'merged', 'decided_by'].map((suffix) => ({ name: `${merges}_${suffix}`, type: 'text' })) })),
];

const separators = /[,，、|｜\n]/;

/**
 * Returns the values of the form for a question. A question that the simple types cannot express
 * has the type "other".
 * @param {Question} q
 * @returns {Record<string, string>}
 */
export function formOf(q) {
  const [first = { name: '', type: 'text' }, ...more] = declared(q);
  const simple = !q.schema && !more.length && !first.choices?.some((c) => separators.test(c));
  return { column: first.name, type: simple ? first.type : 'other', choices: first.type === 'choice' && first.choices?.join(', ') || '',
    columns: q.columns ?? '', question: q.question, model: q.model ?? '', reasoning_effort: q.reasoning_effort ?? '',
    when: q.when ?? '', accuracy: String(q.accuracy ?? ''), first_model: q.first_model ?? '' };
}

/**
 * @param {Record<string, string>} form
 * @param {Question} [old] gives the fields that the form does not have
 * @returns {Question}
 */
export function questionOf(form, old) {
  const { type = 'text', question = '' } = form;
  const name = form.column?.trim() ?? '';
  const choices = [...new Set(form.choices?.split(separators).map((c) => c.trim()).filter(Boolean))];
  if (type !== 'other' && !name) throw new Problem(t('Give the column a name.'), { field: 'column' });
  if (!['text', 'other'].includes(type) && /[:;]/.test(name)) {
    throw new Problem(t('Remove the colon or semicolon.'), { field: 'column' });
  }
  if (!question.trim()) throw new Problem(t('Write a question.'), { field: 'question' });
  if (type === 'choice' && (choices.length < 2 || choices.some((c) => c.includes(';')))) {
    throw new Problem(t('List at least two choices, with commas between them.'), { field: 'choices' });
  }
  const typed = type === 'other' ? form.columns : `${name}: ${type === 'choice' ? choices.join('|') : type}`;
  const accuracy = type === 'text' ? 0 : Number(form.accuracy);
  return { ...old, question, column: type === 'text' ? name : undefined, columns: type === 'text' ? undefined : typed || undefined,
    schema: type === 'other' && !typed ? old?.schema : undefined, model: form.model || undefined,
    reasoning_effort: form.reasoning_effort || undefined, when: form.when?.trim() || undefined,
    accuracy: accuracy || undefined, first_model: (accuracy && form.first_model) || undefined };
}

/**
 * Puts a question at a position. If its column gets another name, the other questions follow.
 * @param {Recipe} table
 * @param {number} index
 * @param {Question} question
 * @param {string[]} inputs the columns of the file, whose names keep their meaning
 * @returns {Recipe}
 */
export function withQuestion(table, index, question, inputs) {
  const old = table.questions?.[index];
  const [before, after] = [old ? declared(old) : [], declared(question)];
  const from = before.length === 1 && after.length === 1 ? before[0]?.name : undefined;
  const rename = (/** @type {string} */ text) => (from && !inputs.includes(from)
    ? text.replaceAll(`{${from}}`, () => `{${after[0]?.name}}`) : text);
  const questions = (table.questions ?? []).map((q) => ({ ...q, question: rename(q.question), ...(q.when && { when: rename(q.when) }) }));
  questions[index] = question;
  return { ...table, questions };
}

/** @param {Recipe} table @param {Filler} filler @returns {Recipe} */
export function without(table, filler) {
  const merges = table.merge_similar?.filter((name) => name !== filler.merges);
  return { ...table, questions: table.questions?.filter((_, i) => i !== filler.index), merge_similar: merges?.length ? merges : undefined };
}

/**
 * Finds the columns whose name has been begun before the cursor. Chinese input methods type a
 * full-width brace or a corner bracket for the key of the brace.
 * @param {string} before the text before the cursor
 * @param {string[]} names
 * @returns {{ start: number, names: string[] } | undefined} start is the position of the brace
 */
export function completions(before, names) {
  const open = /(?<!\{)[{｛「]([^{}｛｝「」\n]*)$/.exec(before);
  const typed = open?.[1]?.toLowerCase() ?? '';
  const rank = (/** @type {string} */ name) => name.toLowerCase().indexOf(typed);
  const found = names.filter((name) => rank(name) >= 0).sort((a, b) => rank(a) - rank(b));
  return open && found.length ? { start: open.index, names: found } : undefined;
}
