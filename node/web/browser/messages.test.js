// Provokes the messages of the server that the dashboard rewords and translates. This test fails if
// the English text of one changes: then correct its pattern in assets/lib/server-text.js.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explain, knownMessages, serverText } from '../assets/lib/server-text.js';
import { api, base, given, until, upload } from './helpers.js';

const seen = [];

/** @param {string} message of the server @param {RegExp} shown what the dashboard makes of it */
function expect(message, shown) {
  seen.push(message, ...message.split('; '));
  assert.match(serverText(message), shown, `the server wrote: ${message}`);
}

/** Returns the message with which the server refuses a request. */
async function refusal(method, path, body, key = given.key) {
  const res = await fetch(`${base}/v1/${path}`,
    { method, body: JSON.stringify(body), headers: { Authorization: `Bearer ${key}`, 'Content-Type': 'application/json' } });
  const problem = await res.json();
  assert.ok(!res.ok, `${method} ${path} ${JSON.stringify(body)} was accepted`);
  return problem.error?.message ?? problem.detail;
}

function formOf(name, content) {
  const form = new FormData();
  form.append('file', new Blob([content]), name);
  return form;
}

const bytes = (text) => Buffer.from(text, 'latin1');
const finished = async (task) => api('GET', `tasks/${(await api('POST', 'tasks', task)).task_id}?wait=60s`);

test('mistakes in questions', async () => {
  const file = await upload('cities.csv', 'City,Size\nBern,1\n');
  const ask = (question, more) => ({ column: 'x', question, ...more });
  for (const [questions, shown] of [
    [[ask('{Citty}')], /^There is no column “Citty”\. Did you mean “City”\?$/],
    [[ask('{Population}')], /^There is no column “Population”\. The columns are: City, Size\.$/],
    [[ask('Hello')], /^The question names no column/],
    [[ask('{City')], /^A brace is not closed/],
    [[ask('')], /^Write a question/],
    [[ask('{City}', { column: '' })], /^Give the column a name/],
    [[ask('{y}'), ask('{x}', { column: 'y' })], /^These columns depend on each other: x -> y -> x\./],
    [[ask('{City}'), ask('{Size}')], /^Another question fills the column “x”/],
    [[ask('{City}', { when: 'large' })], /^The condition “large” cannot be read/],
    [[ask('{City}', { model: 'other' })], /^No engine serves the model other\./],
  ]) expect(await refusal('POST', 'batches', { input_file_id: file, table: { reuse: true, questions } }), shown);
  expect(await refusal('PUT', 'recipes/My%20recipe', { table: { questions: [ask('{City}')] } }), /^Use 1 to 63 small letters/);
});

test('failed cells and wrong corrections', async () => {
  const questions = [{ column: 'a', question: '{Word}' }, { column: 'b', question: 'Then {a}' },
    { columns: 'c: 1-5', question: 'Rate {Word}', when: '{Word} = bad word' }];
  const file = await upload('words.csv', 'Word\nbad word\n[cut off]\n[empty]\n');
  const { id } = await api('POST', 'batches', { input_file_id: file, table: { reuse: true, questions: questions.slice(0, 2) } });
  await until(async () => (await api('GET', `batches/${id}`)).status === 'completed');
  const [refused, cut, empty] = (await api('GET', `batches/${id}/rows`)).data.map((row) => row.answers.map((a) => a.error ?? a.warning));
  expect(refused[0], /^The engine refused the request \(400\): .*<b>this<\/b>/);
  expect(refused[1], /^Not asked, because the column “a” has no answer\.$/);
  expect(cut[0], /^The answer was cut off\. .* It began with “\[cut off\]”\.$/);
  expect(empty[0], /^The answer is empty\.$/);

  const typed = await api('POST', 'batches', { input_file_id: file, table: { reuse: true, questions: questions.slice(2) } });
  await until(async () => (await api('GET', `batches/${typed.id}`)).job.plan);
  expect(await refusal('POST', `batches/${typed.id}/cells`, { cells: [{ row: 1, column: 'c', value: 'six' }] }),
    /^“six” does not fit the type of the column “c”\.$/);
  for (const job of [id, typed.id]) await api('DELETE', `batches/${job}`);
});

test('files that are no tables, and guesses about tables', async () => {
  for (const [name, content, shown, query = ''] of [
    ['a.csv', 'Name\nRen\xc3\xa9e\nJos\xc3\xa9\nZo\xc3\xab\nZ\xfcrich\n', /^Line 5 has a damaged character/],
    ['a.csv', 'Name,City\nAnn,Bern\nBea,\x81\0\xff\n', /^This file is not a table/],
    ['a.csv', 'Name\n\x81\x8d\xff\n', /^The character set of the file is unknown/],
    ['a.pdf', '%PDF-1.4 and no more', /^This is a PDF document/],
    ['a.zip', 'PK\x03\x04 and no more', /^This is a zip archive/],
    ['a.xls', '\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe100000000', /^This file has an old format/],
    ['a.csv', 'a\n1\n', /^Row 9 is empty/, '?header_row=9'],
  ]) expect(await refusal('GET', `files/${await upload(name, bytes(content))}/table${query}`), shown);
  for (const [content, shown] of [
    ['Sales of May\n\nName,City,Size\nAnn,Bern,1\nBea,Graz,2\n', /^Row 3 is taken as the header\. The rows above it are not data\.$/],
    ['Name,City\nJos\xe9,Z\xfcrich\nRen\xe9e,Gen\xe8ve\n', /^The character set is guessed as iso-8859-1\. Check/],
    ['Name,Name\nAnn,Lee\n', /^The name “Name” occurs more than once, so column 2 is called/],
  ]) expect((await api('GET', `files/${await upload('a.csv', bytes(content))}/table`)).notes[0], shown);
});

test('documents that cannot be read, and doubtful answers', async () => {
  const add = async (name, content) => (await api('POST', 'collections/messages/files', formOf(name, content))).files[0];
  for (const [name, content, shown] of [
    ['a.pdf', '%PDF-1.4 and no more', /^The file is damaged/],
    ['a.xyz', 'text', /^A \.xyz file cannot be read/],
    ['a.csv', 'a,b\n1,2\n', /^The table has no text to search/],
    ['a.csv', '', /^The table is empty\. It needs/],
  ]) expect((await add(name, content)).error.detail, shown);
  await add('Nordwind.txt', 'Nordwind has 25 offices in Austria and 12 offices in Italy.');
  const [invented, computed] = await Promise.all(['Who founded Nordwind?', 'How many offices has Nordwind?']
    .map((prompt) => finished({ prompt, collection: 'messages' })));
  expect(invented.warning, /^The model proposed an answer that the passages do not support\.$/);
  expect(computed.warning, /^The passages do not have the answer in these words/);
  await api('DELETE', 'collections/messages');
});

test('mistakes in the request for a report', async () => {
  const tables = [{ file_id: await upload('sales.csv', 'date,amount\n2025-01-02,5\n') }];
  expect(await refusal('POST', 'tasks', { prompt: 'Sales', report: { tables, from: '2025-02-01', to: '2025-01-01' } }), /^The last day is/);
  expect((await finished({ prompt: 'Sales', report: { tables, measure: 'amont' } })).error.message, /Did you mean “amount”\?$/);
});

test('things that do not exist', async () => {
  for (const path of ['files/file-00/table', 'batches/batch_00', 'tasks/none', 'recipes/none', 'collections/none']) {
    expect(await refusal('GET', path), /^This does not exist/);
  }
  expect(await refusal('POST', 'tasks', { prompt: 'Who?', collection: 'none' }), /^This does not exist/);
  expect(await refusal('POST', 'session', { key: 'ag_wrong' }, ''), /^Invalid API key\. Check/);
});

test('each pattern was provoked', () => {
  const elsewhere = /shipped model/; // pages.test.js has a node with that model.
  const unseen = knownMessages.map(([pattern]) => pattern).filter((p) => !elsewhere.test(p.source) && !seen.some((m) => p.test(m)));
  assert.deepEqual(unseen, []);
});

test('other messages lose their paths and their advice about the API', () => {
  assert.equal(serverText("'table.questions[12].max_tokens' is too large. Ask GET /v1/models for the limit."), 'Max tokens is too large.');
  assert.equal(explain({ message: 'has no report yet', remedy: 'wait with GET /v1/tasks/{id}' }), 'Has no report yet');
  assert.equal(explain({ message: 'the disk is full', remedy: 'delete files' }), 'The disk is full. Delete files');
  assert.equal(serverText('sales.csv is too large'), 'sales.csv is too large');
});
