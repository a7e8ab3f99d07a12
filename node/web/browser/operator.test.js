// The operator's pages, on a live cluster. The last test kills a node.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { api, base, given, markup, open, page, shows, useBrowser } from './helpers.js';

useBrowser(async () => {
  for (let i = 0; i < 20; i++) await api('POST', 'tasks', { task_id: `good-${i}`, prompt: `Row ${i} of the *first* job`, metadata: { job: 'first' } });
  for (let i = 0; i < 12; i++) await api('POST', 'tasks', { task_id: `bad-${i}`, prompt: `bad ${i}`, metadata: { job: 'second' } });
  const later = new Date(Date.now() + 3_600_000).toISOString();
  const waiting = Array.from({ length: 300 }, (_, i) => JSON.stringify({ task_id: `later-${i}`, prompt: `later ${i}`, not_before: later, metadata: { job: 'third' } })).join('\n');
  await api('POST', 'tasks', waiting, 'application/x-ndjson');
  await api('POST', 'tasks', { task_id: markup.replaceAll('/', ''), prompt: markup, system: markup, metadata: { job: markup } });
});

test('an id finds its task', async () => {
  await open('#/tasks');
  await page.getByRole('heading', { name: 'Tasks' }).waitFor(); // The previous page has a search box too.
  await page.getByRole('searchbox').fill(' good-7 ');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'good-7' }).waitFor();
  await shows('Row 7 of the');
  await page.keyboard.press('Escape');
  await page.getByRole('heading', { name: 'Tasks' }).waitFor();
});

test('text and filters find failures, and the address keeps them', async () => {
  await open('#/tasks?state=failed');
  await page.getByRole('row', { name: /bad-3/ }).waitFor();
  await page.getByLabel('Metadata').fill('job=second');
  await page.getByRole('button', { name: 'Search' }).click();
  await page.waitForURL(/metadata\.job=second/);
  await page.reload();
  await page.getByRole('row', { name: /bad-3/ }).waitFor();
  assert.equal(await page.locator('tbody tr').count(), 12);
});

test('all waiting tasks that match are cancelled, not only those on the page', async () => {
  await open('#/tasks?state=pending&metadata.job=third');
  await page.getByRole('button', { name: 'Cancel…' }).click();
  await page.getByRole('heading', { name: 'Cancel 300 tasks?' }).waitFor();
  await page.getByLabel('Reason').fill('not needed');
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
  await shows('300 cancelled');
  const task = await api('GET', 'tasks/later-299');
  assert.equal(task.state, 'cancelled');
});

test('failed tasks are retried', async () => {
  await open('#/tasks?state=failed&metadata.job=second');
  await page.getByLabel('Select /bad-1', { exact: true }).check();
  await page.getByRole('button', { name: 'Retry…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
  await shows('1 retried');
  assert.equal((await api('GET', 'tasks/bad-1')).retried_as, 'bad-1.retry-1');
});

test('a prompt is answered in the playground', async () => {
  await open('#/playground');
  await page.getByLabel('Prompt').fill('# Title\n\n- one\n- two');
  await page.getByRole('button', { name: 'Send' }).click();
  await page.getByRole('listitem').filter({ hasText: 'two' }).waitFor();
});

test('markup in what users write stays text', async () => {
  for (const hash of ['#/tasks', '#/tasks?state=completed', `#/tasks/${encodeURIComponent(markup.replaceAll('/', ''))}`, '#/batches', '#/overview', `#/tasks?text=${encodeURIComponent(markup)}`]) {
    await open(hash);
    await page.waitForTimeout(300);
    assert.equal(await page.evaluate(() => window.ran), undefined, hash);
    assert.equal(await page.locator('main img, main script').count(), 0, hash);
  }
  await open(`#/tasks/${encodeURIComponent(markup.replaceAll('/', ''))}`);
  await page.locator('pre', { hasText: '<script>window.ran=1</script>' }).first().waitFor();
});

test('a new key is shown once, works, and can be revoked', async () => {
  await open('#/access');
  await page.getByRole('button', { name: 'Create a key…' }).click();
  await page.getByLabel('Name').fill('night-import');
  await page.getByRole('dialog').getByLabel('Tenant').fill('acme');
  await page.getByRole('button', { name: 'Create', exact: true }).click();
  const key = await page.locator('dialog code').textContent();
  const whoami = () => fetch(`${base}/v1/whoami`, { headers: { Authorization: `Bearer ${key}` } });
  assert.equal((await (await whoami()).json()).tenant, 'acme');
  await page.getByRole('button', { name: 'I have copied it' }).click();
  const row = page.getByRole('row', { name: /night-import/ });
  await row.getByRole('button', { name: 'Revoke…' }).click();
  await shows('Programs of the tenant acme that use it are refused');
  await page.getByRole('button', { name: 'Revoke', exact: true }).click();
  await row.getByText('revoked').waitFor();
  assert.equal((await whoami()).status, 401);
  await open('#/audit?tenant=acme');
  await page.getByRole('row', { name: /key\.revoke night-import acme root/ }).waitFor();
});

test('a source is created, shows its error, and is paused and deleted', async () => {
  await open('#/sources');
  await page.getByRole('button', { name: 'Create a source…' }).click();
  await page.locator('dialog [name=name]').fill('orders');
  await page.locator('dialog [name=url]').fill(`${given.control.replace('http', 'redis')}/orders`); // a server of the test that is no broker
  await page.locator('dialog [name=prompt]').fill('Classify: {text}');
  await page.getByRole('button', { name: 'Create', exact: true }).click();
  const row = page.getByRole('row', { name: /orders/ });
  await row.getByText('failing').waitFor();
  await page.screenshot({ path: `${given.shots}/source-failing.png` });
  assert.equal((await api('GET', 'sources/orders')).task.prompt, 'Classify: {text}');
  await row.getByRole('button', { name: 'Pause' }).click();
  await row.getByText('paused').waitFor();
  await row.getByRole('button', { name: 'Delete…' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await shows('There are no sources');
});

test('a schedule is created, run, and copied; a mistake creates nothing', async () => {
  await open('#/schedules');
  await page.getByRole('button', { name: 'Create a schedule…' }).click();
  await page.getByLabel('Name').fill('nightly');
  await page.locator('dialog select[name=often]').selectOption('Monday to Friday at 9:00');
  await page.getByRole('textbox', { name: 'Prompt' }).fill('Summarize the day');
  await page.getByRole('button', { name: 'Create', exact: true }).click();
  await page.getByRole('heading', { name: 'nightly' }).waitFor();
  await page.getByRole('button', { name: 'Run now' }).click();
  await page.getByRole('row', { name: /completed/ }).waitFor();
  await page.getByRole('button', { name: 'Copy…' }).click();
  await page.getByLabel('Cron expression').fill('0 25 * * *');
  await page.getByRole('button', { name: 'Create', exact: true }).click();
  await page.getByRole('dialog').getByText('it may be 0 to 23').waitFor();
  assert.equal((await api('GET', 'schedules')).schedules.length, 1);
  await page.getByLabel('Cron expression').fill('0 7 * * *');
  await page.getByRole('button', { name: 'Create', exact: true }).click();
  await page.getByRole('heading', { name: 'nightly-2' }).waitFor();
  await shows('0 7 * * *, ');
});

test('an engine is loaded, and unloaded after a warning', async () => {
  await open('#/engines');
  await page.getByRole('button', { name: 'Load an engine…' }).click();
  await page.getByLabel('Name', { exact: true }).fill('second');
  await page.getByLabel('URL').fill(given.control);
  await page.getByText('More settings').click();
  await page.getByLabel('Model names').fill('only-here');
  await page.locator('dialog select[name=node]').selectOption('node-1');
  await page.getByRole('button', { name: 'Load', exact: true }).click();
  await page.getByRole('row', { name: /second node-1.*ready.*only-here/ }).getByRole('link').click();
  await page.getByRole('button', { name: 'Unload…' }).click();
  await shows('No other engine serves only-here');
  await page.getByRole('button', { name: 'Unload', exact: true }).click();
  await shows('This engine does not exist any more');
});

test('a node that was killed is shown, and the page goes on', async () => {
  await open('#/cluster');
  await page.locator('main h1').waitFor();
  assert.ok((await fetch(`${given.control}/kill/2`, { method: 'POST' })).ok);
  await page.locator('tr', { hasText: 'node-3' }).filter({ hasText: /dead|left|suspect|down|not answer/ }).first().waitFor({ timeout: 30_000 });
  await open('#/tasks?state=completed');
  await page.getByRole('row', { name: /good-1/ }).first().waitFor();
});
