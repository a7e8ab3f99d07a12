// Adds dropped files to a collection, and remembers those that could not be read.

import { at, get, Problem, problemOf, sendFile } from '../lib/api.js';
import { readDraft, writeDraft } from '../lib/draft.js';
import { t } from '../lib/i18n.js';
import { go, to } from '../lib/route.js';
import { explain } from '../lib/server-text.js';
import { dropZone, tableFormats } from './drop-zone.js';

/** @typedef {{ source: string, message: string, remedy?: string }} Refusal */

/**
 * The server keeps nothing of these files, so the tab does.
 * @param {string} name of the collection
 * @returns {Refusal[]}
 */
export const refusedFiles = (name) => readDraft(`refused ${name}`) ?? [];

/** @param {string} name @param {Refusal[]} refusals */
export const setRefusedFiles = (name, refusals) => writeDraft(`refused ${name}`, refusals);

/**
 * Returns a free name for a collection whose first file has this name.
 * @param {string} filename
 * @param {string[]} taken
 */
export function collectionName(filename, taken) {
  const words = filename.replace(/\.[^.]*$/, '').normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase().match(/[a-z0-9]+/g);
  const stem = words?.join('-').slice(0, 50) ?? 'documents';
  let name = stem;
  for (let n = 2; taken.includes(name); n++) name = `${stem}-${n}`;
  return name;
}

/**
 * Sends each file by itself, because the limit of a request is also that of a file.
 * @param {string} name
 * @param {File[]} files
 * @param {(file: File, part: number) => void} progress
 * @returns {Promise<Refusal[]>}
 */
async function addFiles(name, files, progress) {
  /** @type {Refusal[]} */
  const refused = [];
  for (const file of files) {
    progress(file, 0);
    try {
      const { error } = (await sendFile(`${at('collections', name)}/files`, file, (part) => progress(file, part))).files[0];
      if (error) refused.push({ source: file.name, message: error.detail, remedy: error.remedy });
    } catch (err) {
      const { message, remedy, field } = problemOf(err);
      if (field === 'name') throw err;
      refused.push({ source: file.name, message, remedy });
    }
  }
  setRefusedFiles(name, [...refusedFiles(name).filter((r) => !files.some((f) => f.name === r.source)), ...refused]);
  return refused;
}

/** @param {Parameters<typeof dropZone>[0]['take']} take */
const zone = (take) => dropZone({ id: 'document-files', multiple: true, take, hint: t('PDF, Word, HTML, Markdown, text or tables'),
  accept: `.pdf,.docx,.html,.htm,.md,.markdown,${tableFormats}` });

/** A zone that adds to a collection. @param {string} name @param {() => void} done */
export const addDrop = (name, done) => zone(async (files, progress) => {
  await addFiles(name, files, progress);
  done();
});

/**
 * A zone that creates a collection and opens it.
 * @param {() => string} [chosenName] Without a name, the collection is named after the first file.
 * @param {(err: unknown) => void} [badName] shows the error of a chosen name
 */
export const createDrop = (chosenName, badName) => zone(async (files, progress) => {
  const taken = (await get('collections')).collections.map((/** @type {{ name: string }} */ c) => c.name);
  const name = chosenName?.() || collectionName(files[0]?.name ?? '', taken);
  try {
    if (taken.includes(name)) throw new Problem(t('A collection with this name exists. Open it to add files.'), { field: 'name' });
    setRefusedFiles(name, []);
    const refused = await addFiles(name, files, progress);
    if (refused[0] && refused.length === files.length) throw new Problem(`${refused[0].source}: ${explain(refused[0])}`);
    go(to('documents', name));
  } catch (err) {
    if (!badName || problemOf(err).field !== 'name') throw err;
    badName(err);
  }
});
