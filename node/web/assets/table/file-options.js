// The guesses about a file, as controls that change them.

import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';

const encodings = ['utf-8', 'gb18030', 'big5', 'shift_jis', 'euc-kr', 'windows-1250', 'windows-1251', 'windows-1252',
  'utf-16le', 'utf-16be'];

/**
 * @param {import('./rows.js').FileInfo | undefined} info is missing if the file cannot be read
 * @param {import('./recipe.js').ReadOptions} chosen
 * @param {(change: import('./recipe.js').ReadOptions) => void} change
 */
export function fileOptions(info, chosen, change) {
  /**
   * @param {string} label
   * @param {string} value
   * @param {[string, string][]} options
   * @param {(value: string) => import('./recipe.js').ReadOptions} read
   * @param {boolean} [names] whether the options are names, which are not translated
   */
  const select = (label, value, options, read, names = true) => h('label', { class: 'inline' }, h('span', { class: 'faint' }, label),
    h('select', { translate: names && 'no', onchange: (/** @type {any} */ event) => change(read(event.target.value)) },
      options.map(([v, text]) => h('option', { value: v, selected: v === value }, text))));
  const format = info?.format ?? '';
  const sheets = info?.sheets ?? [];
  const row = chosen.no_header ? 0 : chosen.header_row ?? info?.header_row ?? 1;
  const encoding = (chosen.encoding ?? info?.encoding ?? '').toLowerCase();
  const rows = Array.from({ length: Math.max(30, row + 10) }, (_, n) => n);
  return [
    sheets.length > 0 && select(t('Sheet'), chosen.sheet ?? info?.sheet ?? '', sheets.map((s) => [s, s]),
      (sheet) => ({ sheet, header_row: undefined, no_header: undefined })),
    !['json', 'jsonl', 'parquet'].includes(format) && select(t('Header'), String(row),
      rows.map((n) => [String(n), n ? t('Row {n}', { n }) : t('No header')]),
      (n) => ({ header_row: Number(n) || undefined, no_header: n === '0' || undefined }), false),
    !['xlsx', 'parquet'].includes(format) && select(t('Character set'), encoding,
      [...new Set([encoding, ...encodings])].map((e) => [e, e.toUpperCase() || 'Unicode']), (value) => ({ encoding: value || undefined })),
  ];
}
