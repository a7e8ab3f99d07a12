// Functions of the table workspace that need no browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromText, toText } from '../assets/table/clipboard.js';
import { cellOf, columnsOf } from '../assets/table/columns.js';
import { canonical, completions, formOf, questionOf, withQuestion } from '../assets/table/recipe.js';
import { Rows } from '../assets/table/rows.js';
import { columnsIn, extent, heightMax, moved, reveal, rowHeight } from '../assets/table/viewport.js';

test('the scroll bar reaches the last row of any table, within the height that browsers allow', () => {
  for (const rows of [30, 125_000, 500_000, 50_000_000]) {
    const { height, topMax, scale } = extent(rows, 600);
    assert.ok(height <= heightMax);
    assert.equal(topMax, rows * rowHeight - 600);
    assert.equal(Math.round((height - 600) * scale), topMax);
  }
  assert.deepEqual([50, 150, 400].map((start) => reveal(100, 200, start, 32)), [50, 100, 232]);
  assert.deepEqual(columnsIn([40, 140, 240, 340], 140, 241), [1, 2]);
});

test('keys move within the table, and up to the header', () => {
  const size = { rows: 100, columns: 3, page: 20 };
  const to = (key, far, row, column) => Object.values(moved(key, far, { row, column }, size) ?? {});
  assert.deepEqual([to('ArrowUp', false, 0, 1), to('ArrowUp', false, -1, 1), to('ArrowDown', true, 5, 1), to('PageDown', false, 90, 0),
    to('PageUp', false, 5, 0), to('ArrowRight', false, 5, 2), to('End', true, 0, 0), to('x', false, 0, 0)],
  [[-1, 1], [-1, 1], [99, 1], [99, 0], [0, 0], [5, 2], [99, 2], []]);
});

test('cells survive the clipboard', () => {
  const rows = [['a', '', 'two\nlines'], ['"quoted"', 'tab\there', '5" disk'], ['', '', '']];
  assert.deepEqual(fromText(toText(rows)), rows);
  assert.deepEqual(fromText('a\tb\r\n"open\td\r\n'), [['a', 'b'], ['"open', 'd']]);
});

test('the form keeps every question, also fields that it does not show', () => {
  for (const fields of [{ column: 'a' }, { columns: 'a: x|y', accuracy: 0.95, first_model: 'small' }, { columns: 'a: boolean' },
    { columns: 'a: 1-5; b' }, { columns: 'a: x, y|z' }, { schema: { properties: { a: {} } } },
    { column: 'a', when: '{A} > 1', checks: ['{a} is not empty'] }]) {
    const question = { question: '{A}', ...fields };
    assert.equal(canonical(questionOf(formOf(question), question)), canonical(question));
  }
  const form = { column: '类别', question: '{A}', type: 'choice' };
  assert.equal(questionOf({ ...form, choices: '账单，物流、其他' }).columns, '类别: 账单|物流|其他');
  assert.throws(() => questionOf({ ...form, choices: 'one, one' }), { field: 'choices' });
});

test('questions follow a renamed column', () => {
  const table = { questions: [{ column: 'a', question: '{X}' }, { column: 'b', question: 'of {a}', when: '{a} = 1' }] };
  assert.deepEqual(withQuestion(table, 0, { column: '$&', question: '{X}' }, ['X']).questions[1],
    { column: 'b', question: 'of {$&}', when: '{$&} = 1' });
});

test('names are completed after a brace of any width', () => {
  const names = ['Home city', 'City', '城市'];
  assert.deepEqual(completions('In {ci', names), { start: 3, names: ['City', 'Home city'] });
  assert.deepEqual(completions('｛城', names), { start: 0, names: ['城市'] });
  for (const text of ['{City} is', '{{ci', '{zip']) assert.equal(completions(text, names), undefined);
});

test('a changed question does not show the answers of the old one', () => {
  const [kept, old] = [{ column: 'B', question: '{A}' }, { column: 'c', question: '{A}?' }];
  const names = [['B'], ['c']];
  const recipe = { questions: [kept, { ...old, question: '{A}!' }] };
  const columns = columnsOf(['A', 'B'], recipe, { table: { questions: [kept, old] }, names }, { table: recipe, names });
  const row = (text) => ({ row: 1, cells: ['a', 'b'], names, answers: names.map(() => ({ state: 'answered', values: [text] })) });
  assert.deepEqual(columns.map((c) => cellOf(c, row('job'), row('try')).text), ['a', 'job', 'try']);
  assert.equal(cellOf(columns[2], row('job'), undefined).state, 'unasked');
});

test('short pages are completed, and few pages stay in memory', async () => {
  const fetch = async (offset, limit) => (
    { total: 1e6, columns: [], data: Array.from({ length: Math.min(limit, 30) }, (_, i) => ({ row: offset + i + 1, cells: [] })) });
  const rows = new Rows(fetch, (err) => assert.ifError(err));
  await rows.reset();
  assert.equal(rows.at(99).row, 100);
  for (let top = 1000; top <= 50_000; top += 1000) {
    rows.need(top, top + 30);
    await rows.refresh();
    assert.equal(rows.at(top).row, top + 1);
  }
  assert.equal(rows.at(1000), undefined);
});
