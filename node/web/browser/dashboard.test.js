// What people do with the dashboard, on a live cluster. cmd/autoglm/internal/webtest starts it and gives its addresses.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { chromium } from 'playwright-core';

const given = JSON.parse(process.env.AUTOGLM_DASHBOARD ?? '{}');
const [base] = given.urls;
const source = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const markup = `<img src=x onerror="window.ran=1"><script>window.ran=1</script>"'&lt;`;

let browser;
let page;
const problems = []; // what the browser itself reported

async function api(method, path, body, type = 'application/json') {
  const res = await fetch(`${base}/v1/${path}`, { method, headers: { Authorization: `Bearer ${given.key}`, ...(body ? { 'Content-Type': type } : {}) }, body: body && (typeof body === 'string' ? body : JSON.stringify(body)) });
  const text = await res.text();
  assert.ok(res.ok, `${method} ${path}: ${res.status} ${text}`);
  return text ? JSON.parse(text.split('\n')[0]) : null;
}

const open = (hash) => page.goto(`${base}/${hash}`);
const shows = (text) => page.getByText(text, { exact: false }).first().waitFor({ timeout: 20_000 });

async function newPage(options) {
  const context = await browser.newContext({ baseURL: base, ...options });
  const p = await context.newPage();
  p.setDefaultTimeout(20_000);
  p.on('pageerror', (err) => problems.push(err.message));
  p.on('console', (m) => { if (/Content Security Policy|Refused to/.test(m.text())) problems.push(m.text()); });
  p.on('request', (r) => { if (!given.urls.some((u) => r.url().startsWith(u)) && !r.url().startsWith('data:')) problems.push(`request to ${r.url()}`); });
  return p;
}

before(async () => {
  browser = await chromium.launch({ executablePath: given.browser, args: ['--disable-background-networking', '--disable-component-update', '--disable-sync'] });
  page = await newPage({ viewport: { width: 1280, height: 900 } });
  for (let i = 0; i < 20; i++) await api('POST', 'tasks', { task_id: `good-${i}`, prompt: `Row ${i} of the *first* job`, metadata: { job: 'first' } });
  for (let i = 0; i < 12; i++) await api('POST', 'tasks', { task_id: `bad-${i}`, prompt: `bad ${i}`, metadata: { job: 'second' } });
  const later = new Date(Date.now() + 3_600_000).toISOString();
  const waiting = Array.from({ length: 300 }, (_, i) => JSON.stringify({ task_id: `later-${i}`, prompt: `later ${i}`, not_before: later, metadata: { job: 'third' } })).join('\n');
  await api('POST', 'tasks', waiting, 'application/x-ndjson');
  await api('POST', 'tasks', { task_id: markup.replaceAll('/', ''), prompt: markup, system: markup, metadata: { job: markup } });
});

after(async () => {
  await browser?.close();
  assert.deepEqual(problems, []);
});

test('a browser signs in with a key', async () => {
  await open('');
  await page.getByLabel('API key').fill('ag_wrong');
  await page.getByRole('button', { name: 'Sign in' }).click();
  await shows('invalid API key');
  await page.getByLabel('API key').fill(given.key);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('heading', { name: 'Overview' }).waitFor();
  assert.equal(await page.evaluate(() => document.cookie), '', 'scripts cannot read the cookie');
  assert.ok(!JSON.stringify(await page.context().storageState()).includes(given.key.slice(-20)), 'the browser does not keep the key');
  await open('#/audit');
  await page.getByRole('row', { name: /refused sign-in default invalid key/ }).waitFor();
});

/** @param {import('playwright-core').Page} p @param {string} url */
async function signIn(p, url) {
  await p.goto(url);
  await p.getByLabel('API key').fill(given.key);
  await p.getByRole('button', { name: 'Sign in' }).click();
  await p.getByRole('heading', { name: 'Overview' }).waitFor();
}

test('tabs share a session, two nodes of a host do not, and a sign-out ends it on all nodes', async () => {
  const first = await newPage();
  const context = first.context();
  await context.addCookies([{ name: 'autoglm_key', value: given.key, url: base, httpOnly: true, sameSite: 'Strict' }]);
  await signIn(first, base);
  const [cookie, ...others] = await context.cookies();
  assert.match(cookie.name, /^autoglm_session_/);
  assert.deepEqual(others, [], 'the cookie of an older version is removed');
  const proof = await first.evaluate(() => Object.values(localStorage)[0]);
  const Cookie = `${cookie.name}=${cookie.value}`;
  const status = async (headers) => (await fetch(`${given.urls[2]}/v1/whoami`, { headers })).status;
  assert.equal(await status({ Cookie }), 401, 'what another port receives is useless');
  assert.equal(await status({ Cookie, 'Autoglm-Session': proof }), 200);

  const [tab, otherNode] = [await context.newPage(), await context.newPage()];
  await signIn(otherNode, given.urls[1]);
  await first.reload();
  await tab.goto(base);
  for (const p of [first, tab]) await p.getByRole('heading', { name: 'Overview' }).waitFor();

  await first.getByRole('button', { name: 'Sign out' }).click();
  for (const p of [first, tab]) await p.getByLabel('API key').waitFor();
  assert.equal(await status({ Cookie, 'Autoglm-Session': proof }), 401);
  assert.equal((await context.cookies()).length, 1);
  await otherNode.reload();
  await otherNode.getByRole('heading', { name: 'Overview' }).waitFor();
  await context.close();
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

const pages = ['overview', 'tasks', 'tasks/good-1', 'tasks/bad-1', 'batches', 'playground', 'cluster', 'engines', 'schedules', 'sources', 'sinks', 'access', 'audit'];
const looks = [{ width: 1280, colorScheme: 'light' }, { width: 1280, colorScheme: 'dark' }, { width: 390, colorScheme: 'light' }];

for (const look of looks) {
  test(`all pages are accessible and fit: ${look.width} px, ${look.colorScheme}`, async () => {
    const p = await newPage({ viewport: { width: look.width, height: 850 }, colorScheme: look.colorScheme, storageState: await page.context().storageState() });
    const findings = [];
    for (const name of pages) {
      await p.goto(`${base}/#/${name}`);
      await p.locator('main h1').waitFor();
      await p.waitForTimeout(400);
      if (name === 'overview') await p.waitForTimeout(1000); // until there are charts
      await p.screenshot({ path: `${given.shots}/${name.replace('/', '-')}-${look.width}-${look.colorScheme}.png` });
      const over = await p.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
      if (over > 0) findings.push(`${name}: ${over} px wider than the window`);
      await p.evaluate(source); // not as a script, which the policy refuses
      const { violations } = await p.evaluate(() => window.axe.run(document, { resultTypes: ['violations'] }));
      findings.push(...violations.map((v) => `${name}: ${v.id}: ${v.help}: ${v.nodes[0].html.slice(0, 200)}`));
    }
    await p.context().close();
    assert.deepEqual(findings, []);
  });
}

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
