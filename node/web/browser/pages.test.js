// The first page, the list of jobs, reports and documents; and the checks of all pages.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { serverText } from '../assets/lib/server-text.js';
import { askDocument, fileOf, salesTable, writeReport } from './flows.js';
import { api, check, chinesePage, given, markup, newPage, open, page, shows, until, upload, useBrowser } from './helpers.js';

/** @type {import('playwright-core').Page} */
let chinese;

useBrowser(async () => { chinese = await chinesePage(); });

/** Checks this page in both languages. @param {string} name @param {string} ready a selector */
async function checkBoth(name, ready) {
  await chinese.goto(page.url());
  await Promise.all([page, chinese].map(async (p) => {
    await p.locator(ready).first().waitFor();
    await check(p, name);
  }));
}

const table = { reuse: true, questions: [{ column: 'echo', question: '{Word}' }] };
const startJob = async (name, words) => api('POST', 'batches', { input_file_id: await upload(name, ['Word', ...words].join('\n')), table });

test('the list counts rows, has each job once, and renames and deletes it', async () => {
  await startJob('whole.csv', ['one', 'one', 'two']);
  const partial = await startJob('partial.csv', ['one', 'bad', 'bad', 'two']);
  await api('PUT', 'recipes/echo', { table });
  await open('#/batches');
  await page.getByRole('row', { name: /whole\.csv completed.* 3 of 3 rows/ }).locator('.state.completed').waitFor();
  const row = page.getByRole('row', { name: /partial\.csv 2 incomplete.* 2 of 4 rows/ });
  await row.locator('.state.failed').waitFor();

  await api('POST', `batches/${partial.id}/retry`);
  await page.reload();
  await row.getByRole('button', { name: 'Rename…' }).click();
  assert.equal(await page.getByRole('row', { name: /partial\.csv/, includeHidden: true }).count(), 1);
  await page.getByRole('dialog').getByLabel('Name').fill('x'.repeat(201));
  await page.keyboard.press('Enter');
  await page.locator('dialog [aria-invalid=true]').waitFor();
  await page.getByRole('dialog').getByLabel('Name').fill(`Renamed ${markup}`);
  await page.keyboard.press('Enter');
  const renamed = page.getByRole('row').filter({ hasText: `Renamed ${markup}` });
  await renamed.waitFor();
  await checkBoth('jobs', 'progress');

  await renamed.getByRole('button', { name: 'Delete…' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await renamed.waitFor({ state: 'detached' });
  await assert.rejects(api('GET', `batches/${partial.id}`), /404/);

  await page.getByRole('row', { name: /^echo/ }).getByRole('button', { name: 'Run on a file…' }).click();
  await page.setInputFiles('#recipe-file', fileOf('next.csv', 'Word\nthree\n'));
  await page.waitForURL(/batches\/(new\?file=.*&recipe=echo|batch_)/);
});

test('a report is written, and its markup stays text', async () => {
  await open('#/reports');
  await page.setInputFiles('#report-file', fileOf('markup.csv', salesTable(markup)));
  await page.getByLabel('What should the report cover?').fill(`Monthly sales ${markup}`);
  await page.getByText('Options').click();
  await page.getByLabel('First day').fill('2025-06-01');
  await page.getByLabel('Last day').fill('2025-01-01');
  await page.getByLabel('Number to analyse').fill('amont');
  await page.reload();
  await page.getByRole('button', { name: 'Write the report' }).click();
  await shows('The last day is before the first day.');
  assert.equal(await page.getByLabel('Last day').getAttribute('aria-invalid'), 'true');
  await checkBoth('report-form', 'form');

  await page.getByLabel('Last day').fill('');
  await page.getByRole('button', { name: 'Write the report' }).click();
  await shows('Did you mean “amount”?');
  await page.getByRole('button', { name: 'Change the request' }).click();
  await page.getByLabel('Number to analyse').fill('amount');
  await page.getByRole('button', { name: 'Write the report' }).click();
  await page.locator('.report td', { hasText: '<img src=x' }).first().waitFor();
  await checkBoth('report', '.periods svg');
  await chinese.locator('.figures .fact').first().click();
  await check(chinese, 'report-query');
  await writeReport(page);
});

test('documents are read and asked, and their markup stays text', async () => {
  await open('#/documents');
  const files = [fileOf('<b>rules.txt', `The rule for badges is ${markup} and more.`), fileOf('broken.pdf', '%PDF-1.4 and no more')];
  await page.getByLabel('Name of a new collection').fill('My rules');
  await page.setInputFiles('#document-files', files);
  await page.locator('[name=name][aria-invalid=true]').waitFor();
  await page.getByLabel('Name of a new collection').fill('rules');
  await page.setInputFiles('#document-files', files);
  const question = page.getByLabel('Your question');
  await question.fill('What is the rule for badges?');
  await question.dispatchEvent('keydown', { key: 'Enter', isComposing: true });
  await page.reload();
  await shows('Not read: The file is damaged.');
  assert.deepEqual((await api('GET', 'tasks?metadata.collection=rules')).tasks, [], 'an input method does not send the question');
  await question.press('Enter');
  await page.waitForURL(/question=/);
  await page.reload();
  await page.locator('.citations summary').click();
  await page.locator('.citations blockquote', { hasText: markup }).waitFor();
  await checkBoth('answer', '.citations');
  await askDocument(page);
});

test('a report and a question say that the engine is down, and can be stopped', async () => {
  // One body answers both the request for the models and the test request of the node.
  const body = JSON.stringify({ data: [{ id: 'gone' }], choices: [{ message: { content: 'Yes' }, finish_reason: 'stop' }] });
  const engine = createServer((_, res) => res.setHeader('Content-Type', 'application/json').end(body));
  await new Promise((resolve) => engine.listen(0, '127.0.0.1', resolve).unref());
  const url = `http://127.0.0.1:${engine.address().port}`;
  await api('POST', 'engines', { name: 'gone', spec: { url, models: ['gone'], default: false } });
  await until(async () => (await api('GET', 'engines')).engines.some((e) => e.name === 'gone' && e.state === 'ready'));
  engine.close();
  engine.closeAllConnections();
  const tables = [{ file_id: await upload('sales.csv', salesTable()) }];
  await api('POST', 'tasks', { task_id: 'waiting-report', model: 'gone', prompt: 'Sales', report: { tables } });
  await api('POST', 'tasks', { task_id: 'waiting-question', model: 'gone', prompt: 'What is the rule?', collection: 'rules' });
  for (const hash of ['#/reports/waiting-report', '#/documents/rules?question=waiting-question']) {
    await open(hash);
    await shows('The engine is down.');
    await page.getByRole('button', { name: 'Stop' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Stop' }).click();
    await shows('This was cancelled.');
  }
  await api('DELETE', 'engines/gone');
  await until(async () => (await api('GET', 'engines')).engines.every((e) => e.name !== 'gone'));
});

test('with only the shipped model, the first page offers its jobs and a real model', async () => {
  const p = await newPage({ locale: 'zh-CN' });
  await p.goto(given.shipped);
  await p.getByRole('button', { name: '下载并加载' }).waitFor();
  await check(p, 'shipped');

  const source = readFileSync(new URL('../assets/parts/shipped-model.js', import.meta.url), 'utf8');
  const templates = [...source.matchAll(/'([^']*)\{\}', '([^']*)'\]/g)];
  assert.equal(templates.length, await p.locator('.templates button').count());
  const post = (path, body) => fetch(`${given.shipped}/v1/${path}`,
    { method: 'POST', body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } }).then((res) => res.json());
  const answer = async (prompt) => (await fetch(`${given.shipped}/v1/tasks/${(await post('tasks', { prompt })).task_id}?wait=60s`)).json();
  await Promise.all(templates.map(async ([, question, example]) => {
    const [input, output] = example.split(' → ');
    assert.equal((await answer(question + input)).answer, output);
  }));
  assert.match(serverText((await answer('Write a poem about the sea')).warning), /The shipped model does not know this kind/);

  await p.getByRole('button', { name: /国家代码/ }).click();
  await p.setInputFiles('#template-file', fileOf('countries.csv', 'Country\nChad\n'));
  await p.waitForURL(/batches\/new\?file=.*&table=.*Country\+code/);

  await p.goto(given.shipped);
  await p.locator('[name=choice]').selectOption('');
  await p.locator('[name=path]').fill('no model');
  await p.keyboard.press('Enter');
  await shows('这不是有效的模型名称', p);
  const pull = { stage: 'downloading', done_bytes: 5e8, total_bytes: 2e9 };
  await p.route('**/v1/engines', (route) => route.fulfill({ json: { engines: [{ name: 'embedded', models: ['tinyglm'],
    change: { state: 'running', pull } }] } }));
  await p.locator('progress[value="500000000"]').waitFor();
  await p.unroute('**/v1/engines');
  await p.locator('[name=path]').fill(given.model);
  await p.keyboard.press('Enter');
  await shows('正式模型已加载', p);
  await p.context().close();
});

test('all pages are accessible, fit, and are translated', async () => {
  await api('POST', 'tasks', { task_id: 'shown-1', prompt: 'An example' });
  await open('');
  const links = await page.locator('nav a:not(.brand)').evaluateAll((all) => all.map((a) => a.getAttribute('href')));
  assert.ok(links.length > 10);
  const failures = [];
  await Promise.all([page, chinese].map(async (p) => {
    for (const hash of [...links.filter((link) => link !== '#/batches'), '#/tasks/shown-1']) {
      await open(hash, p);
      await p.locator(`ag-page-${hash.split('/')[1]} h1`).waitFor();
      await p.locator('main').getByText(/^(Loading|加载中)…$/).first().waitFor({ state: 'hidden' });
      await check(p, hash.slice(2).replace('/', '-')).catch((err) => failures.push(err.message));
    }
  }));
  assert.ok(!failures.length, failures.join('\n'));
});
