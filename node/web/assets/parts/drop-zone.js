// A place where files are dropped or chosen.

import { h } from '../lib/dom.js';
import { upload } from '../lib/api.js';
import { rich, t } from '../lib/i18n.js';
import { trouble } from './notice.js';

export const tableFormats = '.csv,.tsv,.txt,.xlsx,.xlsm,.parquet,.jsonl,.ndjson,.json,.gz,.bz2,.zst';

/**
 * @param {{ id: string, hint: string, accept: string, multiple?: boolean,
 *   take: (files: File[], progress: (file: File, part: number) => void) => Promise<void> }} o
 *   id is that of the file input. take sends the files; its error is shown in the zone.
 */
export function dropZone(o) {
  const status = h('div', { role: 'status' });
  const input = h('input', { type: 'file', class: 'off-screen', id: o.id, accept: o.accept, multiple: o.multiple });
  const choose = h('label', { for: o.id, class: 'link' }, t(o.multiple ? 'choose files' : 'choose a file'));
  const zone = h('div', { class: 'drop' },
    h('p', {}, rich(o.multiple ? 'Drop files here, or {choose}.' : 'Drop a file here, or {choose}.', { choose })),
    h('p', { class: 'faint' }, o.hint), input, status);
  /** @param {File} file @param {number} part */
  const progress = (file, part) => {
    const text = t('Sending {name}', { name: file.name });
    status.replaceChildren(`${text} `, h('progress', { max: 1, value: part, 'aria-label': text }));
  };
  /** @param {FileList | null | undefined} list */
  const take = async (list) => {
    const files = [...list ?? []];
    input.value = ''; // so that the same file can be chosen again
    if (!files[0]) return;
    try {
      if (files.length > 1 && !o.multiple) throw new Error(t('Drop one file at a time.'));
      progress(files[0], 0);
      await o.take(files, progress);
      status.replaceChildren();
    } catch (err) {
      status.replaceChildren(trouble(err));
    }
  };
  input.addEventListener('change', () => take(input.files));
  for (const type of ['dragenter', 'dragover', 'dragleave', 'drop']) {
    zone.addEventListener(type, (event) => {
      event.preventDefault();
      zone.classList.toggle('over', type === 'dragenter' || type === 'dragover');
    });
  }
  zone.addEventListener('drop', (event) => take(event.dataTransfer?.files));
  return zone;
}

/**
 * A zone that uploads one table.
 * @param {string} id of the file input
 * @param {(file: { id: string, filename: string }) => unknown} done
 */
export const tableDrop = (id, done) => dropZone({ id, accept: tableFormats, hint: t('Excel, CSV, Parquet or JSON Lines'),
  take: async (files, progress) => {
    for (const file of files) await done(await upload(file, (part) => progress(file, part)));
  } });
