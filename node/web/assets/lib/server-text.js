// Messages of the server as the dashboard shows them. The server writes in English, for the command
// and the API. Common messages are reworded here and translated; browser/messages.test.js provokes
// them, so that a change of their English text is noticed.

import { t } from './i18n.js';

/** @type {[RegExp, (...groups: string[]) => string][]} A new text includes the remedy. */
export const knownMessages = [
  // Questions of a table
  [/names the column "(.*?)", which .*[Dd]id you mean [{"](.*)[}"]\?/,
    (name, closest) => t('There is no column “{name}”. Did you mean “{closest}”?', { name, closest })],
  [/names the column "(.*?)", which .*?[Uu]se one of:? (.*?)(?:; if the names.*)?\.?$/,
    (name, names) => t('There is no column “{name}”. The columns are: {names}.', { name, names })],
  [/names no column, so all rows/, () => t('The question names no column. Write a column in braces, like {Name}.')],
  [/has a \{ without a \}/, () => t('A brace is not closed. Put the name of a column in braces, or write {{ for a brace.')],
  [/\.question' is missing/, () => t('Write a question.')],
  [/\.column' is missing/, () => t('Give the column a name.')],
  [/needs its own answer: (.*)\. Remove/,
    (cycle) => t('These columns depend on each other: {cycle}. Remove one of them from its question.', { cycle })],
  [/is "(.*)", which another question fills/, (name) => t('Another question fills the column “{name}”. Use another name.', { name })],
  [/has the comparison "(.*)", which cannot be read/,
    (text) => t('The condition “{text}” cannot be read. Write it like {topic} = billing or {amount} > 100.', { text })],
  [/is "(.*)", but no engine serves this model/, (name) => t('No engine serves the model {name}. Choose another one.', { name })],
  [/is "(.*)", which the column "(.*?)" cannot have/,
    (value, name) => t('“{value}” does not fit the type of the column “{name}”.', { value, name })],
  [/^name is ".*": use 1 to 63 of a-z/,
    () => t('Use 1 to 63 small letters (a-z), digits, hyphens and underscores. Start with a letter or digit.')],

  // Cells
  [/^not asked, because the column "(.*)" has no answer$/, (name) => t('Not asked, because the column “{name}” has no answer.', { name })],
  [/^the answer was cut off at the length limit[^;]*$/, () => t('The answer was cut off. Allow longer answers, or ask for a shorter one.')],
  [/^the answer began with "(.*)"$/, (text) => t('It began with “{text}”.', { text })],
  [/^the answer is empty$/, () => t('The answer is empty.')],
  [/^(?:engine \S+: )?the engine answered (\d+): (.*)/s,
    (status, reason) => t('The engine refused the request ({status}): {reason}', { status, reason })],
  [/^the shipped model \S+ knows only[^;]*$/, () => t('The shipped model does not know this kind of question. Load a real model.')],

  // Files
  [/not valid UTF-8: line (\d+) has the byte \S+ while/,
    (line) => t('Line {line} has a damaged character. Correct it, or export the file again.', { line })],
  [/^[Tt]he data is not valid UTF-8/, () => t('The character set of the file is unknown. Choose it, or save the file as UTF-8.')],
  [/is not a text, because it has many zero bytes/, () => t('This file is not a table. Use Excel, CSV, Parquet or JSON Lines.')],
  [/it is not a table, but a PDF/, () => t('This is a PDF document, not a table. Add it on the page Documents.')],
  [/because it is a zip archive/, () => t('This is a zip archive. Unpack it first.')],
  [/Excel or Word file of the old format/, () => t('This file has an old format. Save it as .xlsx, .csv or .docx.')],
  [/[Rr]ow (\d+) cannot be the header, because it is empty/, (row) => t('Row {row} is empty. Choose another row as the header.', { row })],
  [/^[Tt]he table is empty/, () => t('The table is empty. It needs a header and at least one row.')],
  [/^row (\d+) is taken as the header, and the rows above/,
    (row) => t('Row {row} is taken as the header. The rows above it are not data.', { row })],
  [/^the character set is guessed as (\S+), in which the file contains (.*); if that/,
    (name, text) => t('The character set is guessed as {name}. Check that this text is right: {text}', { name, text })],
  [/^the name "(.*)" occurs more than once: column (\d+) is called "(.*)"/,
    (name, n, other) => t('The name “{name}” occurs more than once, so column {n} is called “{other}”.', { name, n, other })],
  [/^the (PDF|image) is damaged/, () => t('The file is damaged. Get a new copy, or open it and save it again.')],
  [/^a (\S+) file cannot be read as a document/,
    (type) => t('A {type} file cannot be read. Convert it to PDF, DOCX, HTML or text.', { type })],
  [/^the table has no rows with the column "text"/, () => t('The table has no text to search. Name the column with the text “text”.')],

  // Reports and documents
  [/^report\.to is before report\.from/, () => t('The last day is before the first day.')],
  [/^the cited passages do not state the answer[^;]*$/,
    () => t('The passages do not have the answer in these words. The model has computed or translated it.')],
  [/^the model proposed an answer that the passages do not support; the subtasks have it$/,
    () => t('The model proposed an answer that the passages do not support.')],

  // Others
  [/^No such (?:file|batch): |: no such (?:task|recipe|collection)$|^collection is ".*", which does not exist/,
    () => t('This does not exist. It may have been deleted.')],
  [/^invalid API key/, () => t('Invalid API key. Check that you have copied all of it.')],
];

/** @param {string} text */
function reworded(text) {
  for (const [pattern, reword] of knownMessages) {
    const match = pattern.exec(text);
    if (match) return reword(...match.slice(1));
  }
  return undefined;
}

/** Shortens the path of a field, and removes advice about the API. @param {string} text */
function plain(text) {
  const short = text.replace(/^'?(?:\w+(?:\[\d+\])?\.)+(\w+)(?:\[\d+\])?'?(?= )/,
    (path, name) => (/^'?(table|report|cells|spec|task|job)[.[]/.test(path) ? name.replaceAll('_', ' ') : path))
    .replace(/ \(in the API: [^)]*\)/g, '')
    .split(/(?<=\.) (?=[A-Z])/).filter((sentence, i) => i === 0 || !namesRoute(sentence)).join(' ');
  return short.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase());
}

/** @param {string} text */
const namesRoute = (text) => /\b(GET|POST|PUT|DELETE) \/v1\//.test(text);

/**
 * Returns an error, a note, or warnings that semicolons separate, in the words of the dashboard.
 * @param {string} text
 * @returns {string}
 */
export function serverText(text) {
  const whole = reworded(text);
  if (whole) return whole;
  const parts = text.split(/; (?!the subtasks)/);
  return parts.some(reworded) ? parts.map((part) => reworded(part) ?? plain(part)).join(' ') : plain(text);
}

/**
 * Returns the message of an error, and its remedy if that adds something.
 * @param {{ message: string, remedy?: string }} problem
 */
export function sentences({ message, remedy }) {
  return [serverText(message), ...(remedy && !reworded(message) && !namesRoute(remedy) ? [plain(remedy)] : [])];
}

/** Joins an error and its remedy. @param {{ message: string, remedy?: string }} problem */
export const explain = (problem) => sentences(problem)
  .map((s, i, all) => (i < all.length - 1 ? s.replace(/(?<![.?!。])$/, '.') : s)).join(' ');
