// One task: what it asked and got, why it is not further, and everything that happened to it.

import { h } from '../lib/dom.js';
import { actions, perform } from '../lib/actions.js';
import { at, get } from '../lib/api.js';
import { cost, count, duration, state, when } from '../lib/format.js';
import { poll } from '../lib/live.js';
import { facts, heading, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { downloadLink } from '../parts/download.js';
import { copyButton, loading, trouble } from '../parts/notice.js';
import { textView } from '../parts/text-view.js';
import { timeline } from '../parts/timeline.js';

/** @typedef {import('../lib/api.js').Problem} Problem */
/** @typedef {import('../parts/timeline.js').Step} Step */

/** @type {[string, string][]} */
const reportFormats = [['html', 'HTML'], ['docx', 'Word'], ['md', 'Markdown'], ['json', 'JSON']];

export class TaskView extends HTMLElement {
  #id;
  #tenant;
  #stale;
  #shown = '';

  /**
   * @param {string} id
   * @param {string} tenant "" for the caller's own
   * @param {(problem: Problem | null) => void} stale
   */
  constructor(id, tenant, stale) {
    super();
    this.#id = id;
    this.#tenant = tenant === '*' ? '' : tenant;
    this.#stale = stale;
  }

  connectedCallback() {
    if (this.firstChild) return;
    this.append(loading());
    this.again = poll(this, 2, (signal) => this.#load(signal), (problem) => {
      if (!this.#shown && problem) this.replaceChildren(trouble(problem));
      else this.#stale(problem);
    });
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const query = { tenant: this.#tenant };
    const task = await get(at('tasks', this.#id), query, signal);
    const seen = `${task.version} ${task.state}`;
    const ended = !['pending', 'running'].includes(task.state) && task.callback?.state !== 'waiting';
    if (ended && seen === this.#shown) return;
    const story = await get(`${at('tasks', this.#id)}/explain`, query, signal);
    const reads = getSelection()?.toString() && this.contains(getSelection()?.anchorNode ?? null);
    if (reads && this.#shown) return; // somebody copies from it
    const places = [...this.querySelectorAll('pre, .markdown')].map((e) => e.scrollTop);
    if (seen === this.#shown) this.querySelector('.why')?.replaceWith(this.#why(task, story));
    else this.replaceChildren(...this.#draw(task, story));
    [...this.querySelectorAll('pre, .markdown')].forEach((e, i) => { e.scrollTop = places[i] ?? 0; });
    this.#shown = seen;
  }

  /** @param {any} task @param {any} story */
  #why(task, story) {
    return h('p', { class: 'why' }, state(task.state), ' ', story.why.code === 'nothing' ? '' : story.why.text);
  }

  /** @param {any} t a task @param {{ events: Step[], now: string, why: { text: string, code: string } }} story */
  #draw(t, story) {
    const steps = t.answers?.length > 1 ? t.answers : [];
    const request = t.request ? JSON.stringify(t.request) : '';
    return [
      heading([this.#id, copyButton(this.#id, 'Copy the id')], ...this.#buttons(t)),
      this.#why(t, story),
      t.error && t.state !== 'completed' && h('div', { class: 'notice bad' }, h('p', {}, `${t.error.kind.replaceAll('_', ' ')}: ${t.error.message}`), t.error.remedy && h('p', { class: 'remedy' }, t.error.remedy)),
      t.warning && h('div', { class: 'notice' }, t.warning),
      t.has_report && h('p', {}, 'Download the report: ', ...reportFormats.flatMap(([format, text]) =>
        [downloadLink(text, ['tasks', this.#id, 'report'], { format, tenant: this.#tenant }), ' '])),
      t.answer && textView('Answer', t.answer, { render: true }),
      t.reasoning && textView('Thinking', t.reasoning),
      !t.answer && t.response && textView('Response', JSON.stringify(t.response.body ?? t.response), { render: true }),
      t.system && textView('System message', t.system),
      t.prompt && textView('Prompt', t.prompt),
      ...(t.messages ?? []).map((/** @type {{ role: string, content: string }} */ m) => textView(`Message: ${m.role}`, m.content)),
      request && textView('Request', request, { render: true }),
      ...(t.steps ?? []).map((/** @type {string | object} */ s, /** @type {number} */ i) => textView(`Step ${i + 1}`, typeof s === 'string' ? s : JSON.stringify(s), { render: true })),
      ...steps.map((/** @type {string} */ a, /** @type {number} */ i) => textView(`Answer ${i + 1} of ${steps.length}`, a, { render: true })),
      section('Timeline', null, timeline(story.events, story.now, t.state === 'running')),
      this.#history(story.events),
      this.#facts(t),
    ].filter((x) => x instanceof Node);
  }

  /** @param {any} t */
  #buttons(t) {
    const again = may('submit') && (t.prompt || t.request) && h('a', { class: 'button', href: to('playground', '', t.prompt ? { prompt: t.prompt.slice(0, 8000), system: t.system, model: t.model, max_tokens: t.max_tokens, temperature: t.temperature } : {}) }, 'Run again…');
    if (!may('submit') || t.tenant) return [];
    return [t.prompt && again, ...Object.entries(actions).filter(([name, a]) => a.states.includes(t.state) && !(name === 'retry' && t.retried_as) && !(name !== 'cancel' && t.metadata?.batch_id)).map(([name, a]) => h('button', { type: 'button', onclick: async () => {
      const done = await ask({ title: `${a.title} this task?`, action: a.title, danger: name !== 'retry', fields: name === 'cancel' ? [{ name: 'reason', label: 'Reason' }] : [], act: async ({ reason }) => {
        const { problems } = await perform(name, [this.#id], reason ?? '');
        if (problems[0]) throw new Error(problems[0]);
        say(`The task was ${a.done}.`);
      } });
      if (done && name === 'delete') go(to('tasks'));
      else if (done) this.again?.();
    } }, `${a.title}…`))];
  }

  /** @param {Step[]} events */
  #history(events) {
    const table = dataTable({ label: 'History', key: (/** @type {Step} */ e) => String(e.version), columns: [
      { title: 'Event', cell: (e) => e.event.replaceAll('_', ' ') },
      { title: 'Time', cell: (e) => new Date(e.at).toLocaleTimeString(undefined, { hour12: false }) },
      { title: 'Attempt', cell: (e) => e.attempt ?? '', class: 'number' },
      { title: 'Engine', cell: (e) => (e.engine ? `${e.node}/${e.engine}` : '') },
      { title: 'Took', cell: (e) => (e.took_seconds !== undefined ? duration(e.took_seconds) : e.queued_seconds !== undefined ? `waited ${duration(e.queued_seconds)}` : ''), class: 'number' },
      { title: 'Details', cell: (e) => detail(e), class: 'long' },
    ] });
    table.rows = events;
    return h('section', {}, h('details', { open: events.length < 30 }, h('summary', {}, `History: ${count(events.length)} events`), table));
  }

  /** @param {any} t */
  #facts(t) {
    const u = t.usage ?? {};
    const callback = t.callback && [state(t.callback.state), ` ${t.callback.tries} ${t.callback.tries === 1 ? 'attempt' : 'attempts'}`, t.callback.error ? `: ${t.callback.error.message}` : ''];
    /** @type {[string, any][]} */
    const all = [
      ['Model', t.model], ['Tenant', t.tenant], ['Priority', t.priority], ['Created', when(t.created_at)], ['Ended', t.ended_at && when(t.ended_at)], ['Deadline', t.deadline && when(t.deadline)],
      ['Tokens', u.total_tokens ? `${count(u.prompt_tokens)} in, ${count(u.completion_tokens)} out` : ''], ['Cost', u.cost ? cost(u.cost) : ''],
      ['Batch', t.metadata?.batch_id && h('a', { href: to('batches', t.metadata.batch_id) }, t.metadata.batch_id)],
      ['Retry of', t.retry_of && h('a', { href: to('tasks', t.retry_of) }, t.retry_of)], ['Retried as', t.retried_as && h('a', { href: to('tasks', t.retried_as) }, t.retried_as)],
      ['Data', t.data_url], ['Callback', t.callback_url], ['Callback state', callback], ['Trace', t.trace_id && [t.trace_id, copyButton(t.trace_id, 'Copy the trace id')]],
      ...Object.entries(t.metadata ?? {}).filter(([k]) => k !== 'batch_id').map(([k, v]) => /** @type {[string, any]} */ ([k, v])),
    ];
    return section('Details', null, h('dl', { class: 'facts' }, facts(all)));
  }
}
customElements.define('ag-task', TaskView);

/** @param {Step} e */
function detail(e) {
  const text = [e.place, e.reason, e.error && `${e.error.kind}: ${e.error.message}`, e.completion_tokens && `${count(e.prompt_tokens ?? 0)} tokens in, ${count(e.completion_tokens)} out`].filter(Boolean).join('; ');
  return h('span', { title: text }, text);
}
