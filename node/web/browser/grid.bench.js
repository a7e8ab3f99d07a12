// Measures the grid on a large table: `make grid-bench`. It starts a node and an engine that
// repeats questions, and fails if a limit is exceeded. It reads the memory from Linux's /proc.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';

const [program, browserPath, rowsText] = process.argv.slice(2);
const rows = Number(rowsText);
const jumps = 100;

/** @param {import('node:http').Server} server @returns {Promise<string>} its address */
async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${server.address().port}`;
}

const engine = createServer(async (req, res) => {
  const content = req.method === 'POST' && (await json(req)).messages.at(-1).content;
  res.setHeader('Content-Type', 'application/json');
  const choices = [{ finish_reason: 'stop', message: { role: 'assistant', content } }];
  res.end(JSON.stringify(content ? { choices } : { data: [{ id: 'echo' }] }));
});
const probe = createServer();
const address = await listen(probe);
probe.close();
const dir = mkdtempSync(join(tmpdir(), 'grid-bench-'));
const node = spawn(program, ['serve', '--http', address, '--data-dir', dir, '--engine', `http://${await listen(engine)}`],
  { stdio: 'ignore' });

/** @param {string} path @param {BodyInit} [body] */
async function api(path, body) {
  const res = await fetch(`http://${address}/v1/${path}`, { method: body ? 'POST' : 'GET', body });
  if (!res.ok) throw new Error(`${path}: ${await res.text()}`);
  return res.json();
}

/** @param {() => Promise<unknown>} condition */
async function until(condition) {
  for (const end = Date.now() + 600_000; !await condition(); await sleep(200)) {
    if (Date.now() > end || node.exitCode !== null) throw new Error('the node has stopped, or makes no progress');
  }
}

/** @param {string} what @param {number} value @param {number} limit @param {string} unit */
function report(what, value, limit, unit) {
  console.log(`${what.padEnd(32)}${String(Math.round(value)).padStart(6)} ${unit}  (limit ${limit})${value > limit ? '  EXCEEDED' : ''}`);
  if (value > limit) process.exitCode = 1;
}

/**
 * Runs in the page, and returns the milliseconds until the cell with the row's id is painted.
 * @param {[number, string | null]} target the row, and the address to open first
 */
async function reach([row, hash]) {
  const began = performance.now();
  if (hash) location.hash = hash;
  else Object.assign(document.querySelector('.jump'), { value: row }).form.requestSubmit();
  while (document.getElementById(`cell-${row}-0`)?.textContent !== `R${row}`) await new Promise(requestAnimationFrame);
  await new Promise(requestAnimationFrame);
  return performance.now() - began;
}

/** @param {string} name @param {string} hash */
async function measure(name, hash) {
  const browser = await chromium.launch({ executablePath: browserPath, args: ['--disable-background-networking'] });
  try {
    const page = await browser.newPage({ locale: 'en-US', viewport: { width: 1280, height: 900 } });
    await page.goto(`http://${address}/`);
    await page.locator('#table-file').waitFor({ state: 'attached' });
    report(`${name}: open`, await page.evaluate(reach, [1, hash]), 1000, 'ms');
    const began = Date.now();
    await page.locator(`[aria-rowcount="${rows + 1}"]`).waitFor({ timeout: 120_000 });
    console.log(`${name}: all rows are reachable ${Date.now() - began} ms later`);
    const times = [];
    for (let i = 0; i < jumps; i++) times.push(await page.evaluate(reach, [rows - Math.floor((i * 0.618034 % 1) * rows), null]));
    times.sort((a, b) => a - b);
    report(`${name}: median of ${jumps} jumps`, times[jumps / 2], 300, 'ms');
    report(`${name}: slowest jump`, times.at(-1), 300, 'ms');
    const { processInfo } = await (await browser.newBrowserCDPSession()).send('SystemInfo.getProcessInfo');
    const sizes = processInfo.filter((p) => p.type === 'renderer')
      .map((p) => Number(/^Pss:\s*(\d+)/m.exec(readFileSync(`/proc/${p.id}/smaps_rollup`, 'utf8'))[1]) * 1024);
    report(`${name}: process of the page (PSS)`, Math.max(...sizes) / 1e6, 200, 'MB');
  } finally {
    await browser.close();
  }
}

try {
  await until(() => api('models/echo').catch(() => false));
  const form = new FormData();
  form.append('purpose', 'batch');
  const lines = Array.from({ length: rows }, (_, i) => (
    `R${i + 1},2024-03-${10 + (i % 19)},City ${i % 997},${(i * 37) % 5000}.50,Order ${i} has not arrived and nobody answers\n`));
  form.append('file', new Blob(['Id,Date,City,Amount,Message\n', lines.join('')]), 'large.csv');
  const file = await api('files', form);
  console.log(`${rows} rows, ${Math.round(file.bytes / 1e6)} MB`);
  await measure('file', `#/batches/new?file=${file.id}`);
  const questions = [{ column: 'country', question: 'Country of {City}' }, { column: 'day', question: 'Day of {Date}' }];
  const { id } = await api('batches', JSON.stringify({ input_file_id: file.id, table: { reuse: true, questions } }));
  await until(async () => (await api(`batches/${id}`)).status === 'completed');
  await measure('job', `#/batches/${id}`);
} finally {
  if (node.kill()) await once(node, 'exit');
  engine.close();
  rmSync(dir, { recursive: true });
}
