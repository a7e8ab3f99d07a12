// The table workspace, on a live cluster.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { api, base, given, markup, newPage, open, page, shows, signIn, useBrowser } from './helpers.js';

useBrowser();

test('a dropped CSV file becomes a table with answers', async () => {
  await open('#/batches');
  await page.setInputFiles('#table-file', { name: 'customers.csv', mimeType: 'text/csv', buffer: Buffer.from(`Name;City\nJosé;Zürich\n"${markup.replaceAll('"', '""')}";Bern\nAnna;\n`) });
  await page.getByRole('button', { name: 'City' }).waitFor();
  await page.getByLabel('Column', { exact: true }).fill('greeting');
  await page.getByLabel('Question about each row').fill('Hello ');
  await page.getByRole('button', { name: 'Name' }).click();
  await page.getByRole('button', { name: 'Preview 5 answers' }).click();
  await shows('Hello José');
  await page.getByRole('button', { name: 'Start for all rows' }).click();
  await page.getByText('100 % of 3').waitFor();
  await shows('Hello Anna');
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'CSV' }).click()]);
  const text = readFileSync(await download.path(), 'utf8');
  assert.match(text, /José;Zürich;Hello José/);
});

test('while no session can be stored, a page works with the key until it is reloaded', async () => {
  const p = await newPage();
  await p.route('**/v1/session', (route) => route.fulfill({ status: 503, json: { detail: 'a shard has no owner' } }));
  await signIn(p, base);
  assert.deepEqual(await p.context().storageState(), { cookies: [], origins: [] });
  await p.goto(`${base}/#/batches/${(await api('GET', 'batches')).data[0].id}`);
  const [download] = await Promise.all([p.waitForEvent('download'), p.getByRole('link', { name: 'CSV' }).click()]);
  assert.match(download.suggestedFilename(), /\.csv$/);
  assert.match(readFileSync(await download.path(), 'utf8'), /José;Zürich;Hello José/);
  await p.reload();
  await p.getByLabel('API key').waitFor();
  await p.context().close();
});

/**
 * Starts a job whose second question names the column of the first.
 * @param {string[]} words
 * @param {boolean} [fresh]
 * @returns {Promise<string>} the id of its batch
 */
async function startChain(words, fresh = false) {
  await open('#/batches');
  await page.setInputFiles('#table-file', { name: 'words.csv', mimeType: 'text/csv', buffer: Buffer.from(`Word\n${words.join('\n')}\n`) });
  await page.getByLabel('Column', { exact: true }).fill('first');
  await page.getByLabel('Question about each row').fill('{Word} one');
  await page.getByRole('button', { name: 'Add another column' }).click();
  await page.getByLabel('Column', { exact: true }).last().fill('second');
  await page.getByLabel('Question about each row').last().fill('two ');
  await page.getByRole('button', { name: 'first', exact: true }).click();
  await page.getByLabel('Ask again').setChecked(fresh);
  await page.getByRole('button', { name: 'Start for all rows' }).click();
  await page.waitForURL(/batches\/batch_/);
  return page.url().replace(/.*\//, '');
}

test('a table job chains columns, reuses answers and retries rows', async () => {
  /** @param {string} id */
  const asked = async (id) => {
    await shows('100 % of 2 rows');
    await shows('second: two good one');
    return (await api('GET', `batches/${id}`)).job.plan.new;
  };
  assert.equal(await asked(await startChain(['good', 'fine'])), 4);
  assert.equal(await asked(await startChain(['good', 'fine'])), 0);
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'CSV' }).click()]);
  assert.match(readFileSync(await download.path(), 'utf8'), /fine,fine one,two fine one/);
  assert.equal(await asked(await startChain(['good', 'fine'], true)), 4);

  const id = await startChain(['good', 'fine', 'bad']);
  await shows('100 % of 3 rows, 1 failed');
  await page.getByRole('button', { name: 'Retry failed…' }).click();
  await page.getByRole('heading', { name: 'Retry 1 rows?' }).waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
  await page.getByRole('link', { name: id, exact: true }).waitFor();
  await shows('100 % of 3 rows, 1 failed');
  await page.screenshot({ path: `${given.shots}/job.png` });
});

test('a job that has paused itself says why', async () => {
  const id = await startChain(Array.from({ length: 300 }, (_, i) => `bad ${i}`));
  await page.getByRole('status').filter({ hasText: 'the engine refuses <b>this</b> prompt' }).waitFor();
  await page.screenshot({ path: `${given.shots}/job-paused.png` });
  await api('POST', `batches/${id}/cancel`);
});
