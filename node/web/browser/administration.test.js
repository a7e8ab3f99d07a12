// What the administration pages conclude from the API's answers, and make of forms.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onlyHere, specOf, tally } from '../assets/lib/engines.js';
import { classesOf, classText, sizeText, termsOf } from '../assets/lib/quota.js';
import { isPrompt, planOf } from '../assets/lib/schedule.js';
import { fold, shardState, verdict } from '../assets/lib/shards.js';

test('a shard is incomplete while a copy is missing, down or under way', () => {
  const replica = (node, more = {}) => ({ node, id: 1, voter: true, applied: 9, alive: true, ...more });
  const all = [replica('a'), replica('b'), replica('c')];
  const lead = { node: 'a', since: '' };
  for (const [s, want] of [
    [{ lead, replicas: all }, 'complete'],
    [{ lead: null, replicas: all }, 'no leader'],
    [{ lead, replicas: all.slice(1) }, '2 of 3 copies'],
    [{ lead, replicas: [...all.slice(1), replica('c', { alive: false })] }, '2 of 3 copies'],
    [{ lead, replicas: [...all.slice(1), replica('d', { voter: false })] }, '2 of 3 copies'],
    [{ lead, replicas: [...all, replica('d', { voter: false })] }, 'moving'],
    [{ lead, replicas: [...all, replica('d')] }, 'moving'],
  ]) assert.equal(shardState({ shard: 0, copies: 3, ...s })[1], want);
});

test('successful changes in a row are one event, failures are not', () => {
  const e = (what, text, outcome) => ({ at: text, what, text, outcome });
  const lines = fold([e('member', 'joined'), e('decision', '1'), e('outcome', '1', 'done'), e('outcome', '2', 'done'), e('outcome', '3', 'done'), e('outcome', '4', 'no quorum'), e('outcome', '5', 'done')]);
  assert.deepEqual(lines.map((l) => [l.text, l.problem, l.more.length]), [['joined', '', 0], ['3 changes of replicas and leaders', '', 3], ['4', 'no quorum', 0], ['5', '', 0]]);
});

test('engines: settings, figures, and what only one of them serves', () => {
  assert.deepEqual(specOf({ url: ' http://gpu:8000/v1 ', models: 'a, b,', slots: '', concurrency: '64', default: 'no', input: '0.5', gpu: '' }),
    { url: 'http://gpu:8000/v1', models: ['a', 'b'], concurrency: 64, default: false, cost: { input: 0.5, output: 0 } });
  assert.deepEqual(tally([{ answered: 1, failed: 1, mean_seconds: 4 }, { answered: 3, failed: 0, mean_seconds: 0 }]), { answered: 4, failed: 1, mean_seconds: 1 });
  const engine = (name, models, state = 'ready') => ({ name, models, state });
  const nine = engine('nine', ['glm-9b', 'fast']);
  assert.deepEqual(onlyHere(nine, [nine, nine, engine('other', ['fast'])]), ['glm-9b']);
  assert.deepEqual(onlyHere(nine, [nine, engine('other', ['fast'], 'down')]), ['glm-9b', 'fast']);
  assert.deepEqual(onlyHere(nine, [nine, engine('echo', ['*'])]), []);
});

test('a schedule is the same after its form', () => {
  const plan = { name: 'n', cron: '@daily', zone: 'UTC', task: { prompt: 'p', model: 'm' } };
  assert.deepEqual(planOf({ name: 'n', cron: ' @daily ', zone: 'UTC', start: '', prompt: 'p', model: 'm' }), plan);
  assert.deepEqual(planOf({ name: 'n', cron: '@daily', zone: 'UTC', task: JSON.stringify(plan.task) }), plan);
  assert.throws(() => planOf({ name: 'n', task: '{' }), /not valid JSON/);
  assert.ok(isPrompt(plan.task) && !isPrompt({ prompt: 'p', priority: 'low' }) && !isPrompt({ steps: [] }));
});

test('a quota is the same after its form', () => {
  assert.deepEqual([undefined, 50e9, 1500, 1501, 2.5e12].map(sizeText), ['', '50GB', '1500', '1501', '2500GB']);
  const classes = [{ priorities: '0-2', running: 4 }, { priorities: 'low', running: 1, tokens_per_minute: 1000 }];
  assert.deepEqual(classesOf(classText(classes)), classes);
  assert.throws(() => classesOf('0-2 runing=4'), /0-2 runing=4/);
  assert.deepEqual(termsOf('acme', { running: '20', bytes: '50GB', queued: '', weight: '2', over: '', classes: '' }), { tenant: 'acme', hard: { running: 20, bytes: '50GB' }, weight: 2 });
});

test('a form of a quota keeps the limits that it has no field for', () => {
  const old = { tenant: 'a', weight: 2, over: 'reject', classes: [{ priorities: '0', running: 1 }],
    hard: { running: 4, cost_per_day: '5.00 USD' } };
  assert.deepEqual(termsOf('a', { running: '', queued: '9', weight: '', over: '', classes: '' }, old),
    { tenant: 'a', hard: { queued: 9, cost_per_day: '5.00 USD' } });
  assert.deepEqual(termsOf('a', { tokens_per_day: '1000', cost_per_day: '' }, old), { ...old, hard: { running: 4, tokens_per_day: 1000 } });
});

test('a schedule with a recipe has no task', () => {
  assert.deepEqual(planOf({ name: 'n', cron: '@daily', recipe: 'clean', input_file_id: 'file-1', callback_url: '', catch_up_max: '5' }),
    { name: 'n', cron: '@daily', catch_up_max: 5, job: { recipe: 'clean', input_file_id: 'file-1' } });
});

test('the verdict says whether a node can be stopped', () => {
  const whole = { copies: 3, fewest: 3, under_replicated: 0, fragile: 0, unowned: 0 };
  for (const [change, want] of [
    [{}, /any one node can be stopped/],
    [{ copies: 1, fragile: 4 }, /no node can fail/],
    [{ fragile: 4 }, /unavailable until it is back/],
    [{ copies: 5, fewest: 4, under_replicated: 2 }, /^2 of 4 shards have fewer than 5 copies .minimum 4.: wait/],
    [{ fewest: 2, under_replicated: 2, fragile: 2 }, /do not stop another node/],
    [{ under_replicated: 3, unowned: 1 }, /^1 of 4 shards have no owner/],
  ]) assert.match(verdict({ ...whole, ...change }, 4), want);
});
