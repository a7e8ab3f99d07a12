// The operator's pages, on a live cluster. The last test kills a node.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import descriptions from '../assets/zh/settings.js';
import { api, base, check, chinesePage, given, markup, newPage, open, page, shows, signIn, until, useBrowser } from './helpers.js';

/** @param {string} name @param {import('playwright-core').Page} [p] */
const press = (name, p = page) => p.getByRole('button', { name, exact: true }).click();

/** @param {string} name @param {import('playwright-core').Page} [p] */
const control = (name, p = page) => p.locator(`dialog [name=${name}]`);

/** Waits until a field of the dialog is marked as wrong. @param {string} name */
const marked = (name) => page.locator(`dialog [name=${name}][aria-invalid]`).waitFor();

useBrowser(async () => {
  for (let i = 0; i < 20; i++) await api('POST', 'tasks', { task_id: `good-${i}`, prompt: `Row ${i} of the *first* job`, metadata: { job: 'first' } });
  for (let i = 0; i < 12; i++) await api('POST', 'tasks', { task_id: `bad-${i}`, prompt: `bad ${i}`, metadata: { job: 'second' } });
  const later = new Date(Date.now() + 3_600_000).toISOString();
  const waiting = Array.from({ length: 300 }, (_, i) => JSON.stringify({ task_id: `later-${i}`, prompt: `later ${i}`, not_before: later, metadata: { job: 'third' } })).join('\n');
  await api('POST', 'tasks', waiting, 'application/x-ndjson');
  await api('POST', 'tasks', { task_id: markup.replaceAll('/', ''), prompt: markup, system: markup, metadata: { job: markup } });
  for (let i = 0; i < 12; i++) await until(async () => (await api('GET', `tasks/bad-${i}`)).state === 'failed');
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

test('the list shows prompts, answers and errors', async () => {
  await open('#/tasks?metadata.job=first');
  await page.getByRole('row', { name: /good-4 completed Row 4 of the .first. job Row 4 of the .first. job/ }).waitFor();
  await open('#/tasks?state=failed');
  await page.getByRole('row', { name: /bad-3 failed bad 3 the engine refuses <b>this/ }).waitFor();
});

test('charts have labels on both axes', async () => {
  await open('#/overview');
  const chart = page.locator('ag-chart', { hasText: 'Tasks per second' });
  await chart.locator('.times span').nth(1).waitFor();
  assert.match((await chart.locator('.times span').allTextContents()).join(' '), /^(\d\d:\d[05] ?){2,5}$/);
  await chart.locator('.values').getByText(/[1-9]/).first().waitFor();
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
  await assert.rejects(api('GET', 'schedules/nightly-2'), /404/);
  await page.getByLabel('Cron expression').fill('0 7 * * *');
  await page.getByRole('button', { name: 'Create', exact: true }).click();
  await page.getByRole('heading', { name: 'nightly-2' }).waitFor();
  await shows('0 7 * * *, ');
});

test('a schedule with a recipe is created and edited', async () => {
  const form = new FormData();
  form.append('purpose', 'batch');
  form.append('file', new Blob(['Word\ngood\n']), 'scheduled.csv');
  const file = await api('POST', 'files', form);
  await api('PUT', 'recipes/scheduled', { table: { questions: [{ column: 'echo', question: '{Word}' }] } });
  const job = { recipe: 'scheduled', input_file_id: file.id };
  await open('#/schedules');
  await page.getByRole('heading', { name: 'Schedules' }).waitFor();
  await page.evaluate(async (preset) => { void (await import('./assets/parts/schedule-form.js')).newSchedule(preset); }, { job });
  await control('input_file_id').locator('option:checked', { hasText: 'scheduled.csv' }).waitFor({ state: 'attached' });
  await press('Create');
  await press('Edit… scheduled');
  await control('cron').fill('61 * * * *');
  await press('Save');
  await marked('cron');
  await control('often').selectOption('Every hour');
  await press('Save');
  await page.getByRole('row', { name: /scheduled.*Every hour/ }).waitFor();
  const saved = await api('GET', 'schedules/scheduled');
  assert.deepEqual([saved.cron, saved.job], ['@hourly', job]);
  await api('DELETE', 'schedules/scheduled');
});

test('a setting is changed, refused at its field, and restored', async () => {
  const config = () => api('GET', 'config');
  await open('#/settings?search=task.attempts');
  await press('Change… task.attempts');
  await control('value').fill('many');
  await press('Save');
  await marked('value');
  await control('value').fill('7');
  await control('note').fill(markup);
  await press('Save');
  await page.getByRole('row', { name: /task.attempts.* 7 changed at run time/ }).waitFor();
  const { revision, settings } = await config();
  assert.deepEqual(Object.keys(descriptions).filter((key) => !settings.some((s) => s.key === key)), [], 'descriptions without a setting');

  await press('Change… task.attempts');
  await api('PATCH', 'config', { set: { 'task.attempts': '8' } });
  await press('Save');
  await shows('Somebody else has changed the settings');
  await press('Close');
  await page.getByRole('link', { name: 'History' }).click();
  await shows(markup);
  await press(`Restore… ${revision}`);
  await press('Restore');
  await page.getByRole('row', { name: new RegExp(`^${revision + 2} .*task.attempts = 7.*in use`) }).waitFor();
  await page.getByRole('link', { name: 'Changeable' }).click();
  await press('Reset… task.attempts');
  await press('Reset');
  await page.getByRole('row', { name: /task.attempts.* 4 default/ }).waitFor();
});

test('usage has the cost of an engine, and the playground says when the engine is down', async (context) => {
  const server = createServer((request, response) => {
    response.setHeader('Content-Type', 'application/json');
    response.end(JSON.stringify(request.method === 'GET' ? { data: [{ id: 'priced' }] } : {
      model: 'priced', choices: [{ finish_reason: 'stop', message: { role: 'assistant', content: 'yes' } }],
      usage: { prompt_tokens: 1500, completion_tokens: 20, total_tokens: 1520 } }));
  });
  const stop = () => server.close().closeAllConnections();
  context.after(stop);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${server.address().port}`;
  const spec = { url, models: ['priced'], default: false, cost: { input: 2, currency: 'USD' } };
  await api('POST', 'engines', { name: 'priced', node: 'node-1', spec });
  await open('#/engines');
  await page.getByRole('row', { name: /priced node-1 ready/ }).waitFor();
  await open('#/playground?prompt=hello&model=priced');
  await page.locator('option:checked', { hasText: 'priced' }).waitFor({ state: 'attached' });
  await press('Send');
  await shows('1,500 tokens in, 20 out, 0.003 USD');

  stop();
  await press('Send');
  await page.locator('.notice.bad').waitFor();
  await press('Cancel');
  await shows('The task was cancelled');
  await api('DELETE', 'engines/priced?node=node-1');

  const yesterday = new Date(Date.now() - 86_400_000).toISOString().slice(0, 10);
  await open(`#/usage?from=${yesterday}`);
  await page.getByRole('row', { name: /^priced 2 0 1,500 20 0.003 USD/ }).waitFor(); // with the cancelled task
  await page.locator('ag-chart', { hasText: 'Cost per day' }).waitFor();
  await page.getByLabel('First day').fill('2999-01-01');
  await press('Show');
  await page.locator('[name=from][aria-invalid]').waitFor();
});

test('a budget is set, survives a change of the quota, and shows when it is used up', async () => {
  await open('#/usage');
  await press('Set a budget…');
  await control('cost_per_day').fill('five');
  await press('Save');
  await marked('cost_per_day');
  await control('cost_per_day').fill('');
  await control('tokens_per_month').fill('1');
  await press('Save');
  await page.getByRole('row', { name: /default Tokens per month used up/ }).waitFor();
  await open('#/access?show=tenants');
  await press('Edit quota… default');
  await control('running').fill('50');
  await press('Save');
  await shows('The quota of default is saved');
  assert.deepEqual((await api('GET', 'quotas')).quotas.find((q) => q.tenant === 'default').hard, { running: 50, tokens_per_month: 1 });
  const chinese = await chinesePage();
  await open('#/usage', chinese);
  await press('编辑… default', chinese);
  await check(chinese, 'budget-form');
  await chinese.context().close();
  await api('DELETE', 'quotas/default');
});

test('tasks that wait for a model on demand are shown with the time', async () => {
  const p = await chinesePage();
  const demand = { state: 'unloaded', waiting: 1200, wait_seconds: 95, behind: ['small'] };
  const unloaded = (engine) => ({ ...engine, models: ['large'], on_demand: demand });
  const change = (path, edit) => p.route(`**/v1/${path}`, async (route) => {
    const json = await (await route.fetch()).json();
    await route.fulfill({ json: { ...json, ...edit(json) } });
  });
  await change('status', () => ({ queues: [{ model: 'large', priority: 5, waiting: 1200 }] }));
  await change('cluster', ({ members }) => ({ members: members.map((m) => ({ ...m, engines: m.engines.map(unloaded) })) }));
  await change('engines', ({ engines }) =>
    ({ engines: engines.map((e) => ({ ...e, state: 'unloaded', engines: e.engines.map(unloaded) })) }));
  const note = /未加载.*1,200 个任务在等待，排在 small 之后加载，约 95 秒后就绪/;
  await open('#/overview', p);
  await p.getByRole('row', { name: /^large/ }).filter({ hasText: note }).waitFor();
  await open('#/engines', p);
  await p.locator('ag-page-engines tr', { hasText: note }).first().waitFor();
  await press('加载引擎…', p);
  await control('kind', p).selectOption('preset');
  await control('on_demand', p).check();
  await check(p, 'engine-form');
  await p.unrouteAll({ behavior: 'ignoreErrors' });
  await p.context().close();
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

test('a node that was killed is shown on all pages, and its own page links to the other nodes', async () => {
  const doomed = await newPage();
  await signIn(doomed, `${given.urls[2]}/#/cluster`);
  await doomed.getByRole('row', { name: /node-3/ }).first().waitFor();
  await doomed.waitForResponse((response) => response.url().endsWith('/v1/status') && response.ok());
  await open('#/cluster');
  await page.locator('main h1').waitFor();
  assert.ok((await fetch(`${given.control}/kill/2`, { method: 'POST' })).ok);

  const other = doomed.locator('ag-node-banner').getByRole('link', { name: 'node-2' });
  assert.equal(await other.getAttribute('href'), `${given.urls[1]}/#/cluster`);
  await doomed.context().close();

  await page.locator('tr', { hasText: 'node-3' }).filter({ hasText: /down|not answer/ }).first().waitFor();
  await open('#/tasks?state=completed&metadata.job=first');
  await page.getByRole('row', { name: /good-1/ }).first().waitFor();
  await shows('Node node-3 is down');
  await open('#/overview');
  await page.getByRole('row', { name: /node-3 node is down/ }).waitFor();
  await shows('Node node-3 is down');
  await check(page, 'dead-node');
});
