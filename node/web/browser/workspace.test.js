// The table workspace, on a live cluster. Its engine repeats a question, refuses one that begins
// with "bad", and picks the choice that a question contains. The first test also passes with a
// real model: `make dashboard-tour` runs it, and saves a picture of each step.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { askDocument, fileOf, writeReport } from './flows.js';
import { api, base, check, chinesePage, given, markup, newPage, open, page, shows, signIn, upload, useBrowser } from './helpers.js';
import { workbook } from './workbook.js';

/** @typedef {import('playwright-core').Page} Page */

useBrowser();

/** @param {string} name */
const button = (name, p = page) => p.getByRole('button', { name, exact: true });

/** Both count from 1, and row 0 is the header. @param {number} row @param {number} column */
const cell = (row, column, p = page) => p.locator(`#cell-${row}-${column - 1}`);

/** @param {number} row @param {number} column @param {string} state */
const becomes = (row, column, state, p = page) => cell(row, column, p).and(p.locator(`.is-${state}`)).waitFor();

/** @param {number} row @param {number} column @param {string} text */
const has = (row, column, text, p = page) => cell(row, column, p).getByText(text, { exact: true }).waitFor();

/** @param {number} rows */
const completes = (rows) => page.locator('.state.completed', { hasText: `${rows} of ${rows} rows complete` }).waitFor();

/** @param {string} text of a CSV file @param {object[]} questions @param {object} [more] */
async function startJob(text, questions, more) {
  const table = { reuse: true, questions };
  return (await api('POST', 'batches', { input_file_id: await upload('job.csv', text), table, ...more })).id;
}

/** Returns the header and the rows that the grid shows, by scrolling through it. */
async function gridTexts() {
  const rows = [];
  await cell(1, 1).click();
  const total = Number(await page.getByRole('grid').getAttribute('aria-rowcount'));
  while (rows.length < total) {
    await page.waitForFunction(() => !document.querySelector('.grid-body :is(.loading, .is-pending)'));
    const drawn = await page.locator('[role=grid] [role=row]').evaluateAll((lines) => lines.map((line) => [line.ariaRowIndex - 1,
      [...line.querySelectorAll('[data-column]')].map((c) => c.querySelector('b, .text')?.textContent ?? '')]));
    for (const [index, texts] of drawn) rows[index] = texts;
    await page.keyboard.press('PageDown');
  }
  await page.keyboard.press('Control+Home');
  return rows;
}

/** Clicks the main button, and returns the header and the rows of the file. */
async function downloadTexts(sheet = '') {
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'Download' }).click()]);
  const id = await upload(file.suggestedFilename(), readFileSync(await file.path()));
  const { columns, rows } = await api('GET', `files/${id}/table?rows=100&sheet=${sheet}`);
  return [columns, ...rows];
}

const tickets = [['Customer', 'Message'],
  ['Ana Souza', 'I was charged twice. Please check the billing for March.'],
  ['Li Wei', 'My delivery is a week late and tracking has not moved.'],
  ['Tom Becker', 'I cannot log in to my account after the update.'],
  ['Priya Nair', 'The courier left the delivery at the wrong house.'],
  ['José Ortiz', 'Why does the invoice show a billing fee of 15 euros?'],
  ['Emma Clarke', 'Please reset the password of my account.'],
  ['Yuki Tanaka', 'The parcel arrived open, and half of the delivery is missing.'],
  ['Omar Haddad', 'My card was declined, but billing still took the money.'],
  ['Sofia Rossi', 'How do I change the email address of my account?'],
  ['Noah Meyer', 'Can the delivery be moved to Saturday morning?'],
  ['Chloé Martin', 'I need a refund: billing continued after I cancelled.'],
  ['Ivan Petrov', 'Someone else has signed in to my account.']];

test('an analyst does the whole job', async () => {
  let step = 0;
  const shot = async (name) => {
    const path = `${given.shots}/tour-${String(++step).padStart(2, '0')}-${name}.png`;
    if (process.env.AUTOGLM_SCREENSHOTS) await page.screenshot({ path });
  };
  if (given.real) page.setDefaultTimeout(20 * 60_000);
  await open('#/');
  await page.locator('#table-file').waitFor({ state: 'attached' });
  await shot('home');
  const sheets = { Teams: [['Team', 'Lead'], ['billing', 'Kim']], Tickets: tickets };
  await page.setInputFiles('#table-file', fileOf('tickets.xlsx', workbook(sheets)));
  await has(1, 2, 'Kim');
  await page.getByLabel('Sheet').selectOption('Tickets');
  await has(1, 1, 'Ana Souza');
  await shot('file');

  await button('Add column').first().click();
  await page.getByLabel('Column name').fill('topic');
  await page.getByLabel('Question about each row').fill('What is this customer message about? {mes');
  await page.keyboard.press('Enter');
  await page.getByRole('radio', { name: 'Choice' }).check();
  await page.getByLabel('Choices', { exact: true }).fill('billing, delivery, account');
  await page.reload();
  assert.equal(await page.getByLabel('Question about each row').inputValue(), 'What is this customer message about? {Message}');
  await shot('first-column');
  await button('Save').click();
  await has(0, 3, 'topic');

  await button('Add column').first().click();
  await page.getByLabel('Column name').fill('reply');
  await page.getByLabel('Question about each row').fill('In one short sentence, tell {Customer} that our {topik} team will help.');
  await button('Try on a few rows').click();
  await page.locator('textarea[aria-invalid=true]').waitFor();
  await shot('wrong-name');
  await button('Use {topic}').click();
  await button('Try on a few rows').click();
  for (let row = 1; row <= 5; row++) await cell(row, 4).and(page.locator(':not(.is-unasked, .is-pending)')).waitFor();
  await becomes(6, 3, 'unasked');
  await shows(/14 questions to ask · (about|a few seconds)/);
  await shot('tried');

  await button('Run all rows').click();
  await page.waitForURL(/batches\/batch_/);
  const address = page.url();
  await completes(12);
  await becomes(12, 4, 'answered');
  await cell(0, 3).getByText('%').waitFor();
  await shot('run');

  const before = await cell(2, 3).locator('.text').textContent();
  const other = before === 'account' ? 'billing' : 'account';
  await cell(2, 3).click();
  await page.keyboard.type(other.slice(0, 3));
  await shot('correcting');
  await page.keyboard.press('Enter');
  await cell(0, 3).getByText('0/1 right').waitFor();
  if (!given.real) await has(2, 4, `In one short sentence, tell Li Wei that our ${other} team will help.`);
  await completes(12);
  await page.reload();
  await becomes(2, 3, 'corrected');
  await completes(12);
  assert.equal(page.url(), address);
  await cell(0, 3).click();
  await shows('The model was right in 0 of 1 checked cell.');
  await shot('column');
  await page.keyboard.press('Escape');
  const shown = await gridTexts();
  assert.deepEqual(shown[2].slice(0, 3), [...tickets[2], other]);
  assert.deepEqual(await downloadTexts('Tickets'), shown);
  await cell(2, 4).click();
  await shows(`tell Li Wei that our ${other} team`);
  await shot('grid');

  await button('Actions ▾').click();
  await button('Save the recipe').click();
  const recipe = `tickets-${address.slice(-8)}`;
  await page.getByRole('dialog').getByLabel('Name').fill(recipe);
  await shot('recipe');
  await button('Save').click();
  await shows('The recipe is saved.');
  await open('#/');
  const april = `Customer,Message\n${tickets[2].join(',')}\nMia Lund,Where is my delivery?\n`;
  await page.setInputFiles('#table-file', fileOf('april.csv', april));
  await button('Use a saved recipe').click();
  await page.getByRole('dialog').getByRole('combobox').selectOption(recipe);
  await button('Add its columns').click();
  await shows(/2 questions to ask/);
  await button('Run all rows').click();
  await completes(2);
  await has(1, 3, other);
  await becomes(1, 4, 'reused');
  await becomes(2, 4, 'answered');
  await shot('second-file');

  await writeReport(page, { shot });
  await askDocument(page, { shot });
});

test('counts are those of the download, with failures and repeated values', async () => {
  const words = Array.from({ length: 90 }, (_, i) => (i % 10 === 3 ? `bad ${i % 20}` : `word ${i % 7}`));
  const id = await startJob(`Number,Word\n${words.map((w, i) => `${i + 1},${w}`).join('\n')}\n`,
    [{ column: 'first', question: '{Word} one' }, { column: 'second', question: 'two {first}' }]);
  await open(`#/batches/${id}`);
  await page.locator('.state.failed', { hasText: '81 of 90 rows complete' }).waitFor();
  await button('Failed 9').waitFor();
  await becomes(4, 4, 'failed');
  const [head, ...rows] = await downloadTexts();
  const failed = rows.filter((row) => row[head.indexOf('errors')]);
  assert.deepEqual([rows.length, failed.length], [90, 9]);
  assert.deepEqual((await gridTexts()).slice(1), rows.map((row) => row.slice(0, 4)));

  await button('Failed 9').click();
  await has(1, 1, '4');
  assert.deepEqual((await gridTexts()).slice(1).map((row) => row[0]), failed.map((row) => row[0]));
  await button('All rows 90').click();
  await cell(0, 1).click();
  await button('Sort ↓').click();
  await has(1, 1, '90');
  await page.getByRole('searchbox').fill('TWO word 6');
  await shows(`${words.filter((w) => w === 'word 6').length} rows`);
  await page.reload();
  await has(1, 1, '77');

  const retried = page.waitForResponse('**/retry');
  await button('Retry failed rows').click();
  assert.ok((await retried).ok());
  await button('Actions ▾').click();
  await button('Rename').click();
  await page.getByRole('dialog').getByLabel('Name').fill(markup);
  await button('Save').click();
  await page.getByRole('heading', { name: markup }).waitFor();
  assert.ok(page.url().includes(id), 'a retry stays the same job');
  await button('Actions ▾').click();
  await button('Delete').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await page.waitForURL(/#\/batches$/);
  assert.ok((await api('GET', 'batches?latest=true')).data.every((b) => b.job?.id !== id));
});

/** Sends an event of the clipboard, and returns its text. @param {string} type */
const clipboard = (type, text = '') => page.evaluate(([name, data]) => {
  const clipboardData = new DataTransfer();
  clipboardData.setData('text/plain', data);
  document.activeElement.dispatchEvent(new ClipboardEvent(name, { clipboardData, bubbles: true, cancelable: true }));
  return clipboardData.getData('text/plain');
}, [type, text]);

test('keys, copy and paste work as in a spreadsheet, and a job gets another column', async () => {
  const id = await startJob('Key\na\nb\nc\n', [{ column: 'echo', question: 'key {Key}' }]);
  await open(`#/batches/${id}`);
  for (const [i, key] of ['a', 'b', 'c'].entries()) await has(i + 1, 2, `key ${key}`);
  await cell(1, 1).click();
  for (const key of ['Shift+ArrowDown', 'Shift+ArrowRight']) await page.keyboard.press(key);
  assert.equal(await clipboard('copy'), 'a\tkey a\nb\tkey b');
  await page.keyboard.type('x');
  await shows('Only new columns can be edited.');
  for (const key of ['Tab', 'ArrowDown', 'F2', 'y', 'Escape']) await page.keyboard.press(key);
  await clipboard('paste', 'one\r\n"two\nlines"\r\n');
  await cell(0, 2).getByText('0/2 right').waitFor();
  assert.deepEqual((await downloadTexts()).slice(1), [['a', 'key a'], ['b', 'one'], ['c', 'two\nlines']]);
  await cell(2, 2).click();
  await page.keyboard.press('Control+z');
  await cell(0, 2).getByText('2/2 right').waitFor();
  await button('Ask again').click();
  await becomes(2, 2, 'answered');

  await button('Add column').first().click();
  await page.getByLabel('Column name').fill('more');
  await page.getByLabel('Question about each row').fill('more ');
  await button('echo').click();
  await button('Save').click();
  await button('Run all rows').click();
  await has(1, 3, 'more key a');
  assert.ok(page.url().endsWith(id));
});

test('a job says why it waits', async () => {
  const rows = Array.from({ length: 300 }, (_, i) => `bad ${i}`).join('\n');
  const id = await startJob(`Word\n${rows}\n`, [{ column: 'echo', question: '{Word}' }]);
  await open(`#/batches/${id}`);
  await page.locator('.banner', { hasText: 'the engine refuses <b>this</b> prompt' }).waitFor();
  await button('Stop').click();
  await button('Run the rest').waitFor();
});

/** Composes a text as an input method does, with Enter in the middle. @param {Page} p */
async function compose(p, text) {
  const session = await p.context().newCDPSession(p);
  await session.send('Input.imeSetComposition', { text: 'pin', selectionStart: 3, selectionEnd: 3 });
  await session.send('Input.dispatchKeyEvent', { type: 'rawKeyDown', key: 'Enter', windowsVirtualKeyCode: 229 });
  await session.send('Input.insertText', { text });
}

test('the workspace is accessible in both languages, shows markup as text, and takes input methods', async () => {
  const quoted = `"${markup.replaceAll('"', '""')}"`;
  const id = await startJob(`城市,${quoted}\n北京,${quoted}\nbad,\n上海,1\n`, [{ column: '回答', question: '{城市} <img src=x>' }]);
  const chinese = await chinesePage();
  for (const [p, add] of [[page, 'Add column'], [chinese, '添加列']]) {
    await open(`#/batches/${id}`, p);
    await has(1, 2, markup, p);
    await has(1, 3, '北京 <img src=x>', p);
    await becomes(2, 3, 'failed', p);
    await cell(0, 2, p).locator('.caption', { hasText: /./ }).waitFor();
    await cell(0, 3, p).click();
    await check(p, 'table-column');
    await p.keyboard.press('Escape');
    await cell(2, 3, p).click();
    await check(p, 'table');
    await button(add, p).first().click();
    await p.locator('summary').click();
    await p.locator('[name=type][value=choice]').check();
    await p.keyboard.press('Enter');
    await p.locator('[name=column][aria-invalid=true]').waitFor();
    await check(p, 'table-form');
  }
  const question = chinese.locator('[name=question]');
  await question.fill('｛');
  await compose(chinese, '城');
  assert.equal(await question.inputValue(), '｛城');
  await chinese.keyboard.press('Enter');
  assert.equal(await question.inputValue(), '{城市}');
  await chinese.keyboard.press('Escape');
  await cell(3, 3, chinese).click();
  await compose(chinese, '拼音');
  assert.equal(await chinese.locator('.grid-input.editing').inputValue(), '拼音');
  await Promise.all([chinese.waitForResponse('**/cells'), chinese.keyboard.press('Enter')]);
  await chinese.reload();
  await has(3, 3, '拼音', chinese);
  await chinese.context().close();
});

test('a file of requests starts as it is, and downloads while no session can be stored', async () => {
  const p = await newPage();
  await p.route('**/v1/session', (route) => route.fulfill({ status: 503, json: { detail: 'a shard has no owner' } }));
  await signIn(p, base);
  assert.deepEqual(await p.context().storageState(), { cookies: [], origins: [] });
  const body = { model: 'glm', messages: [{ role: 'user', content: 'Hello José' }] };
  const line = JSON.stringify({ custom_id: 'one', method: 'POST', url: '/v1/chat/completions', body });
  await p.setInputFiles('#table-file', fileOf('requests.jsonl', `${line}\n`));
  await button('Start the batch', p).click();
  await p.getByRole('row', { name: /one.*completed/ }).waitFor();
  const [download] = await Promise.all([p.waitForEvent('download'), p.getByRole('link', { name: 'CSV' }).click()]);
  assert.match(download.suggestedFilename(), /\.csv$/);
  assert.match(readFileSync(await download.path(), 'utf8'), /Hello José/);
  await p.reload();
  await p.getByLabel('API key').waitFor();
  await p.context().close();
});
