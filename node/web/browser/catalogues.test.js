// Each text of the dashboard has one Chinese translation, and each translation is used.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Linter } from 'eslint';
import { chooseLanguage, rich, t } from '../assets/lib/i18n.js';
import frame from '../assets/zh/frame.js';
import operator from '../assets/zh/operator.js';
import workspace from '../assets/zh/workspace.js';

const assets = new URL('../assets/', import.meta.url);
const entries = [frame, workspace, operator].flatMap(Object.entries);
const chinese = new Map(entries);

/** Returns the texts that a syntax node can evaluate to, or null for a computed text. */
function literals(node) {
  if (node.type === 'ConditionalExpression') return [...literals(node.consequent), ...literals(node.alternate)];
  if (node.operator === '+') return literals(node.left).flatMap((a) => literals(node.right).map((b) => a && b && a + b));
  return [typeof node.value === 'string' ? node.value : null];
}

/** @returns {{ text: string | null, where: string }[]} the first arguments of t and rich */
function usedTexts() {
  const used = [];
  const linter = new Linter();
  for (const file of readdirSync(assets, { recursive: true })) {
    if (!file.endsWith('.js') || /^(zh|vendor)\/|i18n/.test(file)) continue;
    const collect = (call) => used.push(...literals(call.arguments[0]).map((text) => ({ text, where: `${file}:${call.loc.start.line}` })));
    const rules = { texts: { create: () => ({ 'CallExpression[callee.name=/^(t|rich)$/]': collect }) } };
    const messages = linter.verify(readFileSync(new URL(file, assets), 'utf8'), { plugins: { own: { rules } }, rules: { 'own/texts': 2 } });
    assert.deepEqual(messages.filter((m) => m.fatal), [], file);
  }
  return used;
}

const used = usedTexts();
const none = (list) => assert.ok(list.length === 0, `\n${list.join('\n')}`);

/** @param {string} text */
const placeholders = (text) => [...new Set(text.match(/\{\w+\}/g))].sort().join();

test('each text is a literal that has a translation', () => {
  assert.ok(used.length > 30);
  none(used.filter((u) => !chinese.has(u.text)).map((u) => `${u.where}: ${u.text ?? 'the text is not a string literal'}`));
});

test('each translation is used', () => {
  const texts = new Set(used.map((u) => u.text));
  none([...chinese.keys()].filter((text) => !texts.has(text)));
});

test('a translation has the placeholders of its text', () => {
  none(entries.filter(([en, zh]) => !zh || placeholders(en) !== placeholders(zh)).map(([en, zh]) => `${en}: ${zh}`));
});

test('catalogues agree about a text that several of them have', () => {
  none(entries.filter(([en, zh]) => chinese.get(en) !== zh).map(([en, zh]) => `${en}: ${zh} or ${chinese.get(en)}`));
});

test('values, plurals and prefixes are resolved once', () => {
  assert.deepEqual([0, 1, 1204].map((n) => t('{n} {n|row|rows}', { n })), ['0 rows', '1 row', '1,204 rows']);
  assert.equal(t('verb::Open {a} with {City}', { a: '{b} $&', b: 'no' }), 'Open {b} $& with {City}');
  const link = {};
  assert.equal(rich('See {link}.', { link })[1], link);
});

test('the first known language is chosen', () => {
  assert.deepEqual([[null, 'zh-TW', 'en'], ['de', 'en-GB', 'zh'], ['fr'], ['en', 'zh-CN']].map(chooseLanguage), ['zh', 'en', 'en', 'en']);
});
