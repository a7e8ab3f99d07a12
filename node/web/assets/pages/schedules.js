// Recurring tasks. With an id: one schedule.

import { AdminPage, button, plural } from '../lib/admin.js';
import { at, get, problemOf, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { count, duration, state, when } from '../lib/format.js';
import { facts, heading, pauseButton, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { command, empty, loading, trouble } from '../parts/notice.js';
import { newSchedule } from '../parts/schedule-form.js';
import { textView } from '../parts/text-view.js';

/**
 * @typedef {{ planned: string, task_id: string, batch_id?: string, by_hand?: boolean,
 *   error?: { kind: string, message: string } }} Run
 */
/** @typedef {import('../lib/schedule.js').Plan & { status: string, created_at: string, upcoming: string[], waiting?: string, recent: Run[], fired: number, skipped: number, missed: number, failed: number }} Schedule */
/** @typedef {{ task_id: string, state: string, created_at: string, ended_at?: string }} Task */

class Schedules extends AdminPage {
  #body = h('div', {}, loading());
  #actions = h('div', { class: 'right' });
  #about = h('dl', { class: 'facts' });
  #task = h('div');
  #none = h('p', { class: 'faint' }, 'There was no run yet.');
  /** @type {Schedule | undefined} */
  #one;
  /** @type {Map<string, Task>} tasks of the latest runs; those that have ended are not asked for again */
  #tasks = new Map();
  #table = dataTable({
    label: 'Schedules', key: (/** @type {Schedule} */ s) => s.name, link: (s) => ['schedules', s.name], columns: [
      { title: 'Schedule', cell: (s) => s.name },
      { title: 'State', cell: (s) => stateOf(s) },
      { title: 'Runs', cell: (s) => [s.cron, h('span', { class: 'faint' }, ` ${s.zone}`)] },
      { title: 'Next run', cell: (s) => (s.status === 'active' ? when(s.upcoming[0]) : '–') },
      { title: 'Latest run', cell: (s) => latest(s) },
      { title: 'Submitted', cell: (s) => count(s.fired), class: 'number wide-only' },
      { title: 'Left out', cell: (s) => h('span', { title: `${s.skipped} skipped, because the previous task still ran; ${s.missed} missed, because no node was there` }, count(s.skipped + s.missed)), class: 'number wide-only' },
      { title: 'Refused', cell: (s) => (s.failed ? h('span', { class: 'state failed' }, count(s.failed)) : '0'), class: 'number' },
      ...(may('submit') ? [{ title: 'Actions', cell: (/** @type {Schedule} */ s) => [this.#pause(s), this.#run(s.name)] }] : []),
    ],
  });
  #runs = dataTable({
    label: 'Latest runs', key: (/** @type {Run & { task?: Task }} */ r) => r.task_id, columns: [
      { title: 'Planned', cell: (r) => when(r.planned) },
      { title: 'Result', cell: (r) => (r.error ? state('failed', 'refused') : r.task ? state(r.task.state) : 'submitted') },
      { title: 'Took', cell: (r) => (r.task?.ended_at ? duration((Date.parse(r.task.ended_at) - Date.parse(r.task.created_at)) / 1000) : ''), class: 'number' },
      { title: 'Task', cell: (r) => (r.error ? r.error.message : h('a', { href: linkOf(r) }, r.batch_id ?? r.task_id)), class: 'wraps' },
      { title: 'Started by', cell: (r) => (r.by_hand ? 'hand' : 'schedule') },
    ],
  });

  build() {
    if (this.route.id) {
      const title = heading(this.route.id);
      title.lastElementChild?.replaceWith(this.#actions);
      this.append(h('a', { href: to('schedules') }, '← All schedules'), title, this.errors, this.#body);
      this.watch(3, this.#body, (signal) => this.#loadOne(signal));
      return;
    }
    this.append(heading('Schedules', may('submit') && h('button', { type: 'button', class: 'primary', onclick: () => this.#create() }, 'Create a schedule…'), pauseButton()), this.errors, this.#body);
    this.watch(3, this.#body, (signal) => this.#load(signal));
  }

  async #create() {
    const name = await newSchedule();
    if (name) go(to('schedules', name));
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const { schedules } = await get('schedules', {}, signal);
    if (!schedules.length) {
      this.#body.replaceChildren(empty('There are no schedules yet. A schedule submits a task again and again, for example every night.', ...(may('submit') ? [command("autoglm schedule create nightly '30 2 * * 1-5' --zone Europe/Berlin --prompt 'Summarize the day'")] : [])));
      return;
    }
    if (!this.#table.isConnected) this.#body.replaceChildren(this.#table);
    this.#table.rows = schedules;
  }

  /** @param {AbortSignal} signal */
  async #loadOne(signal) {
    /** @type {Schedule} */
    let s;
    try {
      s = await get(at('schedules', this.route.id), {}, signal);
    } catch (err) {
      if (problemOf(err).status !== 404) throw err;
      this.#one = undefined;
      this.#actions.replaceChildren();
      this.#body.replaceChildren(trouble(err), h('p', {}, h('a', { href: to('schedules') }, 'Show all schedules')));
      return;
    }
    await Promise.all(s.recent.filter((r) => !s.job && !r.error && !this.#tasks.get(r.task_id)?.ended_at).map(async (r) => {
      try {
        this.#tasks.set(r.task_id, await get(at('tasks', r.task_id), {}, signal));
      } catch (err) {
        if (problemOf(err).status !== 404) throw err; // it was deleted
      }
    }));
    this.#one = s;
    this.#offer(s);
    if (!this.#runs.isConnected) {
      this.#body.replaceChildren(this.#about, section('Latest runs',
        !s.job && h('a', { href: to('tasks', '', { 'metadata.schedule': s.name }) }, 'Show all tasks of this schedule'),
        this.#none, this.#runs), this.#task);
    }
    /** @type {[string, unknown][]} */
    const pairs = [['State', stateOf(s)], ['Runs', `${s.cron}, ${s.zone}`], ['Next runs', s.status === 'active' && s.upcoming.map((t, i) => h('div', {}, local(t, s.zone), i === 0 && [' (', when(t), ')'])).flat()],
      ['Waits', s.waiting && ['for the end of the previous task, planned ', when(s.waiting)]],
      ['Submitted', plural(s.fired, 'task')], ['Left out', s.skipped + s.missed > 0 && `${count(s.skipped)} because the previous task still ran, ${count(s.missed)} because no node was there`], ['Refused', s.failed > 0 && count(s.failed)],
      ['If a task still runs', { skip: 'the next run is skipped', allow: 'both run', queue: 'one run waits for its end' }[s.overlap ?? 'skip']],
      ['Not before', s.start && local(s.start, s.zone)], ['Not after', s.end && local(s.end, s.zone)], ['Delay', s.jitter && `up to ${s.jitter}`], ['Created', when(s.created_at)]];
    const next = facts(pairs);
    if (this.#about.textContent !== next.map((n) => n.textContent).join('')) this.#about.replaceChildren(...next);
    this.#none.hidden = s.recent.length > 0;
    this.#runs.hidden = !s.recent.length;
    this.#runs.rows = s.recent.toReversed().map((r) => ({ ...r, task: this.#tasks.get(r.task_id) }));
    const task = JSON.stringify(s.job ?? s.task, null, 2);
    if (this.#task.dataset.shown !== task) this.#task.replaceChildren(textView(s.job ? 'Job' : 'Task', task));
    this.#task.dataset.shown = task;
  }

  /** @param {Schedule} s */
  #offer(s) {
    if (this.#actions.dataset.shown === s.status) return;
    this.#actions.dataset.shown = s.status;
    const plain = (/** @type {HTMLButtonElement} */ b) => { b.classList.remove('quiet'); return b; };
    this.#actions.replaceChildren(...(may('submit') ? [plain(this.#run(s.name)), ...[this.#pause(s)].filter((b) => b !== null).map(plain),
      h('button', { type: 'button', hidden: Boolean(s.job), onclick: async () => {
        const name = this.#one && await newSchedule(this.#one);
        if (name) go(to('schedules', name));
      } }, 'Copy…'), h('button', { type: 'button', onclick: () => this.#delete() }, 'Delete…')] : []), pauseButton());
  }

  /** @param {string} name */
  #run(name) {
    return button('Run now', () => this.act(() => send('POST', `${at('schedules', name)}/run`), `A task of ${name} is submitted.`), name);
  }

  /** @param {Schedule} s */
  #pause(s) {
    if (s.status === 'ended') return null;
    const [verb, text, done] = s.status === 'paused' ? ['resume', 'Resume', 'continues with its next run'] : ['pause', 'Pause', 'submits nothing until you resume it'];
    return button(text, () => this.act(() => send('POST', `${at('schedules', s.name)}/${verb}`), `${s.name} ${done}.`), s.name);
  }

  async #delete() {
    const s = this.#one;
    if (!s) return;
    const gone = await ask({ title: `Delete the schedule ${s.name}?`, action: 'Delete', danger: true, text: `It submits no more tasks. ${s.fired === 1 ? 'The task that it submitted is' : `The ${count(s.fired)} tasks that it submitted are`} kept.`, act: () => send('DELETE', at('schedules', s.name)) });
    if (!gone) return;
    say(`${s.name} is deleted.`);
    go(to('schedules'));
  }
}

/** @param {Schedule} s */
const stateOf = (s) => state({ active: 'completed', paused: 'cancelled' }[s.status] ?? 'cancelled', s.status === 'ended' ? 'ended: no further runs' : s.status);

/** @param {Run} run */
const linkOf = (run) => (run.batch_id ? to('batches', run.batch_id) : to('tasks', run.task_id));

/** @param {Schedule} s */
function latest(s) {
  const run = s.recent.at(-1);
  if (!run) return '–';
  return run.error ? h('span', { class: 'state failed', title: run.error.message }, when(run.planned), ' refused')
    : h('a', { href: linkOf(run) }, when(run.planned));
}

/** A time in the zone of the schedule. @param {string} t @param {string} [zone] */
const local = (t, zone) => new Date(t).toLocaleString(undefined, { timeZone: zone, weekday: 'short', year: 'numeric', month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit', timeZoneName: 'short' });

customElements.define('ag-page-schedules', Schedules);
