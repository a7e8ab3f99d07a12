// Sign-in, navigation and the language switch, on a live cluster.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { base, check, given, newPage, open, page, signIn, useBrowser } from './helpers.js';

useBrowser();

test('a browser signs in with a key', async () => {
  const page = await newPage();
  await open('', page);
  await page.getByLabel('API key').fill('ag_wrong');
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByText('invalid API key').waitFor();
  await page.getByLabel('API key').fill(given.key);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('navigation').waitFor();
  assert.equal(await page.evaluate(() => document.cookie), '', 'scripts cannot read the cookie');
  assert.ok(!JSON.stringify(await page.context().storageState()).includes(given.key.slice(-20)), 'the browser does not keep the key');
  await open('#/audit', page);
  await page.getByRole('row', { name: /refused sign-in default invalid key/ }).first().waitFor();
  await page.context().close();
});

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
  for (const p of [first, tab]) await p.getByRole('navigation').waitFor();

  await first.getByRole('button', { name: 'Sign out' }).click();
  for (const p of [first, tab]) await p.getByLabel('API key').waitFor();
  assert.equal(await status({ Cookie, 'Autoglm-Session': proof }), 401);
  assert.equal((await context.cookies()).length, 1);
  await otherNode.reload();
  await otherNode.getByRole('navigation').waitFor();
  await context.close();
});

test('the language follows the browser, and a choice is remembered', async () => {
  const p = await newPage({ locale: 'zh-CN', storageState: await page.context().storageState() });
  await open('', p);
  await p.getByRole('heading', { name: '清洗表格' }).waitFor();
  assert.equal(await p.locator('html').getAttribute('lang'), 'zh-CN');
  await check(p, 'home');
  await p.setViewportSize({ width: 390, height: 800 });
  await p.getByRole('button', { name: '更多' }).click();
  await p.getByRole('button', { name: 'English' }).click();
  await p.getByRole('heading', { name: 'Clean a table' }).waitFor();
  await p.reload();
  await p.getByRole('heading', { name: 'Clean a table' }).waitFor();
  assert.equal(await p.locator('html').getAttribute('lang'), 'en-US');
  await p.context().close();
});
