// Functions of the dashboard that need no browser.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ago, bytes, compact, cost, count, duration, percent } from '../assets/lib/format.js';
import { parse, to } from '../assets/lib/route.js';
import { ticks } from '../assets/lib/axis.js';
import { spans } from '../assets/parts/timeline.js';

test('an address reproduces a view', () => {
  for (const id of ['a/b?c#d', '100 %', 'Zürich', '<b>']) assert.equal(parse(to('tasks', id)).id, id);
  const r = parse(to('tasks', '', { state: 'failed', model: '', 'metadata.job': 'a=b&c' }));
  assert.deepEqual([...r.query], [['state', 'failed'], ['metadata.job', 'a=b&c']]);
  assert.equal(parse('').page, 'home');
  assert.equal(parse('#/tasks/100%').id, '100%');
});

test('numbers are short and exact enough', () => {
  assert.deepEqual([0.0004, 0.0123, 0.25, 9.96, 59.4, 130, 7200, 400_000].map(duration), ['0.4 ms', '12 ms', '0.3 s', '10 s', '59 s', '2 min', '2 h', '5 days']);
  assert.deepEqual([0.126, 1204, 1_250_000].map(compact), ['0.13', '1,204', '1.3M']);
  assert.deepEqual([percent(0, 0), percent(9999, 10_000), percent(10_000, 10_000)], ['0 %', '99.9 %', '100 %']);
  assert.equal(ago(new Date(0), new Date(90_000)), '90 s ago');
  assert.equal(ago(new Date(90_000), new Date(0)), 'in 90 s');
});

test('counts, costs and sizes agree with those of the command', () => {
  const cases = JSON.parse(readFileSync(new URL('formats.json', import.meta.url), 'utf8'));
  for (const [kind, format] of Object.entries({ counts: count, costs: cost, bytes })) {
    assert.deepEqual(cases[kind].map((c) => format(...c.slice(0, -1))), cases[kind].map((c) => c.at(-1)));
  }
});

test('the time axis has a few round times', () => {
  const minutes = (start, length, step) => ticks(start * 1000, length, step).map((tick) => tick.time / 60_000);
  assert.deepEqual(minutes(65, 295, 5), [2, 3, 4, 5, 6]);
  assert.deepEqual(minutes(65, 895, 5), [5, 10, 15]);
  assert.deepEqual(minutes(65, 3570, 30), [15, 30, 45, 60]);
  assert.deepEqual(minutes(86_400, 30 * 86_400, 86_400).map((m) => m / 1440), [1, 8, 15, 22, 29]);
  assert.deepEqual(ticks(0, 86_400, 86_400).map((tick) => tick.part), [0, 1]);
});

test('a timeline has each wait and each attempt', () => {
  const at = (s) => new Date(s * 1000).toISOString();
  const steps = [
    { version: 1, at: at(0), event: 'submitted' },
    { version: 2, at: at(5), event: 'claimed', attempt: 1, node: 'a', engine: 'e' },
    { version: 3, at: at(7), event: 'retried', attempt: 1, took_seconds: 2, error: { kind: 'timeout', message: 'late' } },
    { version: 4, at: at(17), event: 'claimed', attempt: 2, node: 'b', engine: 'e' },
  ];
  const got = spans(steps, 20_000, true).map((s) => [s.name, s.state, s.from / 1000, s.to / 1000]);
  assert.deepEqual(got, [['Waiting', 'pending', 0, 5], ['Attempt 1, a/e', 'failed', 5, 7], ['Waiting', 'pending', 7, 17], ['Attempt 2, b/e', 'running', 17, 20]]);
  assert.deepEqual(spans(steps.slice(0, 1), 3000, false).map((s) => s.to), [3000]);
});
