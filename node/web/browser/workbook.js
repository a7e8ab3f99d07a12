// Writes a minimal XLSX file of texts, for tests.

/** @param {Buffer} data */
function crc32(data) {
  let crc = -1;
  for (const byte of data) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}

/** Encodes little-endian numbers of 32 bits. @param {...number} numbers */
const words = (...numbers) => Buffer.from(Uint32Array.from(numbers).buffer);

/** Returns a ZIP archive without compression. @param {Record<string, string>} files */
function zip(files) {
  const [entries, directory] = [[], []];
  let offset = 0;
  for (const [name, text] of Object.entries(files)) {
    const data = Buffer.from(text);
    const header = Buffer.concat([Buffer.from([20, 0]), words(0, 0x210000, crc32(data), data.length, data.length, name.length)]);
    const entry = Buffer.concat([words(0x04034b50), header, Buffer.from(name), data]);
    directory.push(Buffer.concat([words(0x02014b50), Buffer.from([20, 0]), header, Buffer.alloc(10), words(offset), Buffer.from(name)]));
    entries.push(entry);
    offset += entry.length;
  }
  const list = Buffer.concat(directory);
  return Buffer.concat([...entries, list, words(0x06054b50, 0, entries.length * 0x10001, list.length, offset), Buffer.alloc(2)]);
}

/** @param {Record<string, string[][]>} sheets the rows of each sheet, with up to 26 columns */
export function workbook(sheets) {
  const base = 'http://schemas.openxmlformats.org';
  const [main, relation] = [`${base}/spreadsheetml/2006/main`, `${base}/officeDocument/2006/relationships`];
  const names = Object.keys(sheets);
  const links = (/** @type {string[][]} */ targets) => `<Relationships xmlns="${base}/package/2006/relationships">${targets
    .map(([type, target], i) => `<Relationship Id="r${i}" Type="${relation}/${type}" Target="${target}"/>`).join('')}</Relationships>`;
  const cell = (/** @type {string} */ text, /** @type {string} */ at) => (
    `<c r="${at}" t="inlineStr"><is><t>${text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</t></is></c>`);
  const sheet = (/** @type {string[][]} */ rows) => `<worksheet xmlns="${main}"><sheetData>${rows.map((row, r) => `<row r="${r + 1}">${row
    .map((text, c) => cell(text, String.fromCharCode(65 + c) + (r + 1))).join('')}</row>`).join('')}</sheetData></worksheet>`;
  return zip({
    '[Content_Types].xml': `<Types xmlns="${base}/package/2006/content-types"><Default Extension="xml" ContentType="text/xml"/></Types>`,
    '_rels/.rels': links([['officeDocument', 'xl/workbook.xml']]),
    'xl/workbook.xml': `<workbook xmlns="${main}" xmlns:r="${relation}"><sheets>${names
      .map((name, i) => `<sheet name="${name}" sheetId="${i + 1}" r:id="r${i}"/>`).join('')}</sheets></workbook>`,
    'xl/_rels/workbook.xml.rels': links(names.map((_, i) => ['worksheet', `worksheets/sheet${i + 1}.xml`])),
    ...Object.fromEntries(names.map((name, i) => [`xl/worksheets/sheet${i + 1}.xml`, sheet(sheets[name])])),
  });
}
