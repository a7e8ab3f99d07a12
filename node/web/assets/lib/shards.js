// What people should know of the copies of shards, and of what the coordinator did with them.

import { t } from './i18n.js';

/** @typedef {{ node: string, id: number, voter: boolean, applied: number, alive: boolean }} Replica */
/** @typedef {{ shard: number, lead: { node: string, since: string } | null, replicas: Replica[] }} Shard */
/** @typedef {{ at: string, what: string, text: string, outcome?: string }} Event */
/** @typedef {{ key: string, at: string, text: string, problem: string, more: string[] }} Line */
/**
 * @typedef {{ whole: boolean, copies: number, fewest: number, under_replicated: number,
 *   fragile: number, unowned: number }} Redundancy
 */

const foldFrom = 3; // successful changes in a row that become one line

/**
 * @param {Shard & { copies: number }} s
 * @returns {[state: string, text: string]}
 */
export function shardState(s) {
  const good = s.replicas.filter((r) => r.voter && r.alive).length;
  if (!s.lead) return ['failed', t('no leader')];
  if (good < s.copies) return ['pending', t('{n} of {all} copies', { n: good, all: s.copies })];
  if (s.replicas.length > s.copies || s.replicas.some((r) => !r.voter)) return ['running', t('shard::moving')];
  return ['completed', t('shard::complete')];
}

/**
 * Leaves decisions out, whose outcomes follow, and tells successful changes in a row in one line.
 * @param {Event[]} events oldest first
 * @returns {Line[]}
 */
export function fold(events) {
  /** @type {Line[]} */
  const out = [];
  /** @type {Event[]} */
  let row = [];
  const end = () => {
    const [first] = row;
    const last = row.at(-1);
    if (first && last && row.length >= foldFrom) {
      const text = t('{n} changes of replicas and leaders', { n: row.length });
      out.push({ key: `${first.at} ${first.text}`, at: last.at, text, problem: '', more: row.map((e) => e.text) });
    } else {
      out.push(...row.map(line));
    }
    row = [];
  };
  for (const e of events) {
    if (e.what === 'decision') continue;
    if (e.what === 'outcome' && e.outcome === 'done') {
      row.push(e);
      continue;
    }
    end();
    out.push(line(e));
  }
  end();
  return out;
}

/**
 * Returns how many nodes the cluster can lose, in the words of autoglm cluster status.
 * @param {Redundancy} r
 * @param {number} shards
 */
export function verdict(r, shards) {
  const v = { shards, copies: r.copies, fewest: r.fewest, n: r.unowned || r.under_replicated };
  if (r.unowned) return t('{n} of {shards} shards have no owner: start the missing nodes, and do not stop another one', v);
  if (r.under_replicated) {
    return r.fragile ? t('{n} of {shards} shards have fewer than {copies} copies (minimum {fewest}): do not stop another node', v)
      : t('{n} of {shards} shards have fewer than {copies} copies (minimum {fewest}): wait before you stop another node', v);
  }
  if (r.copies === 1) return t('{shards} shards with 1 copy each: no node can fail', v);
  if (r.fragile) return t('{shards} shards with {copies} copies each: if a node stops, its shards are unavailable until it is back', v);
  return t('{shards} shards with {copies} copies each: any one node can be stopped', v);
}

/** @param {Event} e @returns {Line} */
const line = (e) => ({ key: `${e.at} ${e.text}`, at: e.at, text: e.text, problem: e.outcome === 'done' ? '' : (e.outcome ?? ''), more: [] });
