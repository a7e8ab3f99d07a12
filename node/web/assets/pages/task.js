// One task: what it asked and got, why it is not further, and everything that happened to it.

import { h, verbatim } from '../lib/dom.js';
import { actions, confirmation, perform } from '../lib/actions.js';
import { at, get } from '../lib/api.js';
import { commas, cost, duration, errorKind, excerpt, state, tokens, when } from '../lib/format.js';
import { locale, rich, t } from '../lib/i18n.js';
import { poll } from '../lib/live.js';
import { facts, heading, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { serverText } from '../lib/server-text.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { downloadLink } from '../parts/download.js';
import { copyButton, loading, trouble } from '../parts/notice.js';
import { textView } from '../parts/text-view.js';
import { timeline } from '../parts/timeline.js';
import { waitingNotice } from '../parts/waiting.js';

/** @typedef {import('../lib/api.js').Problem} Problem */
/** @typedef {import('../parts/timeline.js').Step} Step */

/** @type {[string, string][]} */
const reportFormats = [['html', 'HTML'], ['docx', 'Word'], ['md', 'Markdown'], ['json', 'JSON']];

/** @type {Record<string, string>} */
const eventNames = {
  submitted: t('event::submitted'),
  claimed: t('event::claimed'),
  step_done: t('event::step done'),
  answered: t('event::answered'),
  attempt_failed: t('event::attempt failed'),
  lease_lost: t('event::lease lost'),
  owner_moved: t('event::owner moved'),
  returned: t('event::returned'),
  refused: t('event::refused'),
  cancel_asked: t('event::cancel asked'),
  expired: t('event::expired'),
  callback_sent: t('event::callback sent'),
  callback_lost: t('event::callback lost'),
  callback_gave_up: t('event::callback gave up'),
  retried: t('event::retried'),
  supplied: t('event::supplied'),
  progressed: t('event::progressed'),
};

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
    return h('div', { class: 'why' }, h('p', {}, state(task.state)), waitingNotice(story.why));
  }

  /** @param {any} task @param {{ events: Step[], now: string }} story */
  #draw(task, story) {
    /** @type {string[]} */
    const answers = task.answers?.length > 1 ? task.answers : [];
    const render = { render: true };
    const { error } = task;
    const links = reportFormats.flatMap(([format, text]) =>
      [downloadLink(text, ['tasks', this.#id, 'report'], { format, tenant: this.#tenant }), ' ']);
    return [
      heading([verbatim(this.#id), copyButton(this.#id, t('Copy the id'))], ...this.#buttons(task)),
      this.#why(task, story),
      error && task.state !== 'completed' && h('div', { class: task.state === 'cancelled' ? 'notice' : 'notice bad' },
        h('p', {}, failure(error)), error.remedy && h('p', { class: 'remedy' }, verbatim(serverText(error.remedy)))),
      task.warning && h('div', { class: 'notice' }, verbatim(serverText(task.warning))),
      task.has_report && h('p', {}, rich('Download the report: {links}', { links: h('span', {}, links) })),
      task.answer && textView(t('Answer'), task.answer, render),
      task.reasoning && textView(t('task::Thinking'), task.reasoning),
      !task.answer && task.response && textView(t('Response'), JSON.stringify(task.response.body ?? task.response), render),
      task.system && textView(t('System message'), task.system),
      task.prompt && textView(t('Prompt'), task.prompt),
      ...(task.messages ?? []).map((/** @type {{ role: string, content: string }} */ m) =>
        textView(t('Message: {role}', { role: m.role }), m.content)),
      task.request && textView(t('task::Request'), JSON.stringify(task.request), render),
      ...(task.steps ?? []).map((/** @type {string | object} */ s, /** @type {number} */ i) =>
        textView(t('Step {n}', { n: i + 1 }), typeof s === 'string' ? s : JSON.stringify(s), render)),
      ...answers.map((answer, i) => textView(t('Answer {n} of {all}', { n: i + 1, all: answers.length }), answer, render)),
      section(t('Timeline'), null, timeline(story.events, story.now, task.state === 'running')),
      this.#history(story.events),
      this.#facts(task),
    ].filter((x) => x instanceof Node);
  }

  /** @param {any} task */
  #buttons(task) {
    if (!may('submit') || task.tenant) return [];
    const { prompt, system, model, max_tokens, temperature } = task;
    const again = prompt && to('playground', '', { prompt: prompt.slice(0, 8000), system, model, max_tokens, temperature });
    const allowed = Object.entries(actions).filter(([name, action]) => action.states.includes(task.state)
      && !(name === 'retry' && task.retried_as) && (name === 'cancel' || !task.metadata?.batch_id));
    return [again && h('a', { class: 'button', href: again }, t('task::Run again…')),
      ...allowed.map(([name, action]) => h('button', { type: 'button', onclick: () => this.#act(name, action) }, action.button))];
  }

  /** @param {string} name @param {import('../lib/actions.js').Action} action */
  async #act(name, action) {
    const done = await ask({ title: action.one, ...confirmation(name, action), act: async ({ reason }) => {
      const { problems } = await perform(name, [this.#id], reason ?? '');
      if (problems[0]) throw new Error(problems[0]);
      say(action.done(1));
    } });
    if (done && name === 'delete') go(to('tasks'));
    else if (done) this.again?.();
  }

  /** @param {Step[]} events */
  #history(events) {
    const table = dataTable({ label: t('History'), key: (/** @type {Step} */ e) => String(e.version), columns: [
      { title: t('Event'), cell: (e) => eventNames[e.event] ?? verbatim(e.event.replaceAll('_', ' ')) },
      { title: t('Time'), cell: (e) => new Date(e.at).toLocaleTimeString(locale, { hourCycle: 'h23' }) },
      { title: t('Attempt'), cell: (e) => e.attempt ?? '', class: 'number' },
      { title: t('Engine'), cell: (e) => (e.engine ? `${e.node}/${e.engine}` : ''), verbatim: true },
      { title: t('Took'), cell: timeOf, class: 'number' },
      { title: t('Details'), cell: detail, class: 'long' },
    ] });
    table.rows = events;
    const summary = h('summary', {}, t('History: {n} {n|event|events}', { n: events.length }));
    return h('section', {}, h('details', { open: events.length < 30 }, summary, table));
  }

  /** @param {any} task */
  #facts(task) {
    const { usage = {}, callback, metadata = {} } = task;
    const name = (/** @type {string | undefined} */ text) => text && verbatim(text);
    const link = (/** @type {string} */ page, /** @type {string} */ id) => id && h('a', { href: to(page, id), translate: 'no' }, id);
    /** @type {{ nanos: number, currency?: string }[] | undefined} */
    const costs = usage.costs;
    const own = Object.entries(metadata).filter(([key]) => key !== 'batch_id');
    return section(t('Details'), null, h('dl', { class: 'facts' }, facts([
      [t('Model'), name(task.model)],
      [t('Tenant'), name(task.tenant)],
      [t('Priority'), task.priority],
      [t('Created'), when(task.created_at)],
      [t('task::Ended'), task.ended_at && when(task.ended_at)],
      [t('Deadline'), task.deadline && when(task.deadline)],
      [t('Tokens'), usage.total_tokens > 0 && tokens(usage.prompt_tokens, usage.completion_tokens)],
      [t('Cost'), usage.cost ? cost(usage.cost, usage.currency) : costs && commas(costs.map((c) => cost(c.nanos / 1e9, c.currency)))],
      [t('Batch'), link('batches', metadata.batch_id)],
      [t('Retry of'), link('tasks', task.retry_of)],
      [t('Retried as'), link('tasks', task.retried_as)],
      [t('Data'), name(task.data_url)],
      [t('Callback'), name(task.callback_url)],
      [t('Callback state'), callback && commas([state(callback.state), t('{n} {n|attempt|attempts}', { n: callback.tries }),
        name(callback.error?.message)])],
      [t('Trace'), task.trace_id && [verbatim(task.trace_id), copyButton(task.trace_id, t('Copy the trace id'))]],
      [t('Metadata'), own.length > 0 && own.map(([key, value]) => h('div', { translate: 'no' }, `${key}=${value}`))],
    ])));
  }
}
customElements.define('ag-task', TaskView);

/** @param {{ kind: string, message: string }} error */
const failure = (error) => rich('error::{kind}: {message}', { kind: errorKind(error.kind), message: verbatim(error.message) });

/** @param {Step} e */
function timeOf(e) {
  if (e.took_seconds !== undefined) return duration(e.took_seconds);
  return e.queued_seconds === undefined ? '' : t('waited {length}', { length: duration(e.queued_seconds) });
}

/** @param {Step} e */
function detail(e) {
  const text = [e.place, e.reason, e.error && `${e.error.kind}: ${e.error.message}`].filter(Boolean).join('; ');
  return commas([text && excerpt(text), e.completion_tokens && tokens(e.prompt_tokens ?? 0, e.completion_tokens)]);
}
