// What the browser tests share. cmd/autoglm/internal/webtest starts a cluster and gives its
// addresses. With AUTOGLM_LIVE_ASSETS=1, pages come from ../assets instead of from the program.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { after, before } from 'node:test';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';

/** @typedef {import('playwright-core').Page} Page */

/**
 * shipped is the URL of a single node with the shipped model, and model the path of a model's file.
 * @type {{ urls: string[], key?: string, control: string, browser: string, shots: string,
 *   shipped: string, model: string }}
 */
export const given = JSON.parse(process.env.AUTOGLM_DASHBOARD ?? '{}');
export const [base] = given.urls;
export const markup = `<img src=x onerror="window.ran=1"><script>window.ran=1</script>"'&lt;`;

/** @type {Page} is in English, 1280 px wide and signed in */
export let page;

/** @type {import('playwright-core').Browser} */
let browser;
const problems = []; // what the browser itself reported
const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const patience = 60_000; // milliseconds

/** Starts a browser for the tests of a file. @param {() => Promise<void>} [prepare] */
export function useBrowser(prepare) {
  before(async () => {
    browser = await chromium.launch({ executablePath: given.browser,
      args: ['--disable-background-networking', '--disable-component-update', '--disable-sync'] });
    page = await newPage();
    if (given.key) await signIn(page, base);
    await prepare?.();
  });
  after(async () => {
    await browser?.close();
    assert.deepEqual(problems, []);
  });
}

/** @param {string} method @param {string} path @param {unknown} [body] @param {string} [type] */
export async function api(method, path, body, type = 'application/json') {
  const form = body instanceof FormData;
  const headers = { ...(given.key && { Authorization: `Bearer ${given.key}` }), ...(body && !form && { 'Content-Type': type }) };
  const res = await fetch(`${base}/v1/${path}`, { method, headers, body: form || typeof body === 'string' ? body : JSON.stringify(body) });
  const text = await res.text();
  assert.ok(res.ok, `${method} ${path}: ${res.status} ${text}`);
  return text ? JSON.parse(text.split('\n')[0]) : null;
}

/** Waits until a condition is true. @param {() => Promise<unknown>} condition */
export async function until(condition) {
  for (const end = Date.now() + patience; !await condition();) {
    assert.ok(Date.now() < end, `still false: ${condition}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/**
 * @param {string} name
 * @param {string | Buffer} content
 * @returns {Promise<string>} the id of the file
 */
export async function upload(name, content) {
  const form = new FormData();
  form.append('purpose', 'batch');
  form.append('file', new Blob([content]), name);
  return (await api('POST', 'files', form)).id;
}

/** @param {string} hash @param {Page} [p] */
export const open = (hash, p = page) => p.goto(`${base}/${hash}`);

/** @param {string | RegExp} text @param {Page} [p] */
export const shows = (text, p = page) => p.getByText(text).filter({ visible: true }).first().waitFor();

/** Opens a page without a session. @param {import('playwright-core').BrowserContextOptions} [o] */
export async function newPage(o) {
  const context = await browser.newContext({ baseURL: base, locale: 'en-US', viewport: { width: 1280, height: 900 }, ...o });
  context.setDefaultTimeout(patience);
  if (process.env.AUTOGLM_LIVE_ASSETS) {
    await context.route((url) => url.pathname === '/' || url.pathname.startsWith('/assets/'), async (route) => {
      const { pathname } = new URL(route.request().url());
      const path = fileURLToPath(new URL(pathname === '/' ? '../assets/index.html' : `..${pathname}`, import.meta.url));
      await route.fulfill({ path, ...(pathname === '/' && { response: await route.fetch() }) });
    });
  }
  const p = await context.newPage();
  p.on('pageerror', (err) => problems.push(err.message));
  p.on('console', (m) => { if (/Content Security Policy|Refused to/.test(m.text())) problems.push(m.text()); });
  const allowed = [...given.urls, given.shipped, 'data:', 'blob:'];
  p.on('request', (r) => { if (!allowed.some((u) => r.url().startsWith(u))) problems.push(r.url()); });
  return p;
}

/** Opens a page of a Chinese browser, with the session of page. */
export const chinesePage = async () => newPage({ locale: 'zh-CN', storageState: await page.context().storageState() });

/** @param {Page} p @param {string} url */
export async function signIn(p, url) {
  await p.goto(url);
  await p.locator('[name=key]').fill(given.key);
  await p.keyboard.press('Enter');
  await p.getByRole('navigation').waitFor();
}

/** Runs in the browser, and returns the English texts outside of translate="no" and code. */
function englishTexts() {
  const names = /\b(Open-AutoGLM|Excel|Parquet|JSON Lines|Word|Markdown|Hugging Face|ModelScope|[Tt]okens?|[Cc]ron)\b/g;
  const word = /(?<![\w./:@=-])[A-Za-z][a-z]{2,}(?![\w/@=-]|[.:]\w)/;
  const isEnglish = (text) => (/\p{Script=Han}/u.test(text) ? /[a-z]{2,} [a-z]{2,}/ : word).test(text.replace(names, ''));
  return [...document.body.querySelectorAll('*')].filter((e) => e.translate && !e.closest('[translate=no], code, pre, noscript'))
    .flatMap((e) => [...['aria-label', 'title', 'placeholder', 'alt'].map((name) => e.getAttribute(name) ?? ''),
      ...[...e.childNodes].filter((n) => n.nodeType === Node.TEXT_NODE && e.tagName !== 'TEXTAREA').map((n) => n.data)])
    .filter(isEnglish);
}

/**
 * Checks what a page shows now, at 1280 and 390 px and in light and dark, and saves screenshots.
 * It fails for findings of axe, a page wider than the window, markup that became elements, and
 * English on a Chinese page. Dark mode changes only colours, so only their rules run again.
 * @param {Page} p
 * @param {string} name of the screenshots
 */
export async function check(p, name) {
  if (!await p.evaluate(() => 'axe' in window)) await p.evaluate(axe); // not as a script, which the policy refuses
  const language = await p.evaluate(() => document.documentElement.lang.slice(0, 2));
  const findings = language === 'zh' ? (await p.evaluate(englishTexts)).map((text) => `not translated: ${text}`) : [];
  if (await p.evaluate(() => window.ran || document.querySelector('img[src=x], main script'))) findings.push('markup became elements');
  const size = p.viewportSize();
  for (const [width, colorScheme] of [[1280, 'light'], [1280, 'dark'], [390, 'dark'], [390, 'light']]) {
    await p.setViewportSize({ width, height: size.height });
    await p.emulateMedia({ colorScheme });
    const found = await p.evaluate(async (runOnly) => {
      await new Promise(requestAnimationFrame);
      await Promise.allSettled(document.getAnimations().filter((a) => a.effect.getTiming().iterations === 1).map((a) => a.finished));
      const over = document.documentElement.scrollWidth - document.documentElement.clientWidth;
      const { violations } = await window.axe.run(document, { resultTypes: ['violations'], preload: false, ...(runOnly && { runOnly }) });
      return [...(over > 0 ? [`${over} px wider than the window`] : []),
        ...violations.map((v) => `${v.id}: ${v.help}: ${v.nodes[0].html.slice(0, 200)}`)];
    }, colorScheme === 'dark' && ['color-contrast', 'link-in-text-block']);
    findings.push(...found.map((f) => `${width} px, ${colorScheme}: ${f}`));
    if (process.env.AUTOGLM_SCREENSHOTS) await p.screenshot({ path: `${given.shots}/${name}-${language}-${width}-${colorScheme}.png` });
  }
  await p.setViewportSize(size);
  assert.deepEqual(findings, [], `${name} in ${language}:\n${findings.join('\n')}`);
}
