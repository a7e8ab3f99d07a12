// Recurring tasks. With an id: one schedule.

import { AdminPage, button, primary } from '../lib/admin.js';
import { at, get, problemOf, send } from '../lib/api.js';
import { fill, h, verbatim } from '../lib/dom.js';
import { commas, count, state, took, when } from '../lib/format.js';
import { locale, rich, t } from '../lib/i18n.js';
import { facts, heading, pauseButton, section } from '../lib/page.js';
import { go, to } from '../lib/route.js';
import { overlaps, usual } from '../lib/schedule.js';
import { serverText } from '../lib/server-text.js';
import { may } from '../lib/session.js';
import { dataTable } from '../parts/data-table.js';
import { ask, say } from '../parts/dialog.js';
import { command, empty, loading, trouble } from '../parts/notice.js';
import { editSchedule, newSchedule } from '../parts/schedule-form.js';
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
  #tasksLink = h('a', {}, t('Show all tasks of this schedule'));
  #none = h('p', { class: 'faint' }, t('There was no run yet.'));
  /** @type {Schedule[]} */
  #all = [];
  /** @type {Schedule | undefined} */
  #one;
  /** @type {Map<string, Task>} tasks of the latest runs; those that have ended are not asked for again */
  #tasks = new Map();
  #table = dataTable({
    label: t('Schedules'), key: (/** @type {Schedule} */ s) => s.name, link: (s) => ['schedules', s.name], columns: [
      { title: t('Name'), cell: (s) => s.name, verbatim: true },
      { title: t('State'), cell: stateOf },
      { title: t('schedule::When'), cell: timesOf },
      { title: t('Next run'), cell: (s) => (s.status === 'active' ? when(s.upcoming[0]) : '–') },
      { title: t('Latest run'), cell: latest },
      { title: t('Submitted'), cell: (s) => count(s.fired), class: 'number wide-only' },
      { title: t('Left out'), cell: (s) => h('span', { title: leftOut(s) }, count(s.skipped + s.missed)), class: 'number wide-only' },
      { title: t('Refused'), cell: (s) => h('span', { class: s.failed > 0 && 'state failed' }, count(s.failed)), class: 'number' },
      ...(may('submit') ? [{ title: t('Actions'),
        cell: (/** @type {Schedule} */ s) => [this.#pause(s), this.#run(s.name), this.#edit(s.name)] }] : []),
    ],
  });
  #runs = dataTable({
    label: t('Latest runs'), key: (/** @type {Run & { task?: Task }} */ r) => r.task_id, columns: [
      { title: t('Planned'), cell: (r) => when(r.planned) },
      { title: t('Result'), cell: (r) => (r.error ? refused() : r.task ? state(r.task.state) : t('event::submitted')) },
      { title: t('Took'), cell: (r) => took(r.task), class: 'number' },
      { title: t('Task or job'), class: 'wraps', verbatim: true,
        cell: (r) => (r.error ? serverText(r.error.message) : h('a', { href: linkOf(r) }, r.batch_id ?? r.task_id)) },
      { title: t('Started by'), cell: (r) => (r.by_hand ? t('trigger::hand') : t('trigger::schedule')) },
    ],
  });

  build() {
    if (this.route.id) {
      const title = heading(verbatim(this.route.id));
      title.lastElementChild?.replaceWith(this.#actions);
      this.append(h('a', { href: to('schedules') }, t('← All schedules')), title, this.errors, this.#body);
      this.watch(3, this.#body, (signal) => this.#loadOne(signal));
      return;
    }
    const create = may('submit') && primary(t('Create a schedule…'), () => this.#create());
    this.append(heading(t('Schedules'), create, pauseButton()), this.errors, this.#body);
    this.watch(3, this.#body, (signal) => this.#load(signal));
  }

  /** @param {Partial<Schedule>} [preset] */
  async #create(preset) {
    const name = await newSchedule(preset);
    if (name) go(to('schedules', name));
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const { schedules } = await get('schedules', {}, signal);
    this.#all = schedules;
    if (!schedules.length) {
      const example = command("autoglm schedule create nightly '30 2 * * 1-5' --zone Europe/Berlin --prompt 'Summarize the day'");
      fill(this.#body, empty(
        t('There are no schedules yet. A schedule runs a recipe or a prompt again and again, for example every night.'),
        ...(may('submit') ? [example] : [])));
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
      fill(this.#body, trouble(err));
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
      this.#body.replaceChildren(this.#about, section(t('Latest runs'), this.#tasksLink, this.#none, this.#runs), this.#task);
    }
    this.#tasksLink.hidden = Boolean(s.job);
    this.#tasksLink.href = to('tasks', '', { 'metadata.schedule': s.name });
    fill(this.#about, factsOf(s));
    this.#none.hidden = s.recent.length > 0;
    this.#runs.hidden = !s.recent.length;
    this.#runs.rows = s.recent.toReversed().map((r) => ({ ...r, task: this.#tasks.get(r.task_id) }));
    const task = JSON.stringify(s.job ?? s.task, null, 2);
    if (this.#task.dataset.shown !== task) this.#task.replaceChildren(textView(s.job ? t('Job') : t('Task'), task));
    this.#task.dataset.shown = task;
  }

  /** @param {Schedule} s */
  #offer(s) {
    if (this.#actions.dataset.shown === s.status) return;
    this.#actions.dataset.shown = s.status;
    const plain = (/** @type {HTMLButtonElement} */ b) => { b.classList.remove('quiet'); return b; };
    const copy = button(t('Copy…'), () => this.#create({ ...this.#one, name: `${s.name}-2` }));
    const offers = [this.#run(s.name), this.#pause(s), this.#edit(s.name), copy, button(t('Delete…'), () => this.#delete(s.name))];
    this.#actions.replaceChildren(...(may('submit') ? offers.filter((b) => b !== null).map(plain) : []), pauseButton());
  }

  /** @param {string} name */
  #run(name) {
    const run = () => send('POST', `${at('schedules', name)}/run`);
    return button(t('Run now'), () => this.act(run, t('A run of {name} is submitted.', { name })), name);
  }

  /** @param {Schedule} s */
  #pause({ name, status }) {
    if (status === 'ended') return null;
    const [verb, text, done] = status === 'paused' ? ['resume', t('Resume'), t('{name} continues with its next run.', { name })]
      : ['pause', t('Pause'), t('{name} submits nothing until you resume it.', { name })];
    return button(text, () => this.act(() => send('POST', `${at('schedules', name)}/${verb}`), done), name);
  }

  /** @param {string} name */
  #edit(name) {
    return button(t('Edit…'), async () => {
      const schedule = this.#one ?? this.#all.find((s) => s.name === name);
      if (schedule && await editSchedule(schedule)) this.reload();
    }, name);
  }

  /** @param {string} name */
  async #delete(name) {
    const gone = await ask({ title: t('Delete the schedule {name}?', { name }), action: t('Delete'), danger: true,
      text: t('It does not run any more. The tasks and jobs of its runs are kept.'), act: () => send('DELETE', at('schedules', name)) });
    if (!gone) return;
    say(t('{name} is deleted.', { name }));
    go(to('schedules'));
  }
}

/** @param {Schedule} s */
function factsOf(s) {
  const upcoming = s.upcoming.map((time, i) => h('div', {}, commas([local(time, s.zone), i === 0 && when(time)])));
  return facts([
    [t('State'), stateOf(s)],
    [t('schedule::When'), timesOf(s)],
    [t('Next runs'), s.status === 'active' && upcoming],
    [t('Waiting run'), s.waiting && rich('planned {time}; it waits for the end of the previous run', { time: when(s.waiting) })],
    [t('Submitted'), count(s.fired)],
    [t('Left out'), s.skipped + s.missed > 0 && leftOut(s)],
    [t('Refused'), s.failed > 0 && count(s.failed)],
    [t('If the previous run has not ended'), overlaps.find(([value]) => value === (s.overlap ?? 'skip'))?.[1]],
    [t('Not before'), s.start && local(s.start, s.zone)],
    [t('Not after'), s.end && local(s.end, s.zone)],
    [t('Longest delay'), s.jitter],
    [t('Created'), when(s.created_at)],
  ]);
}

/** @param {Schedule} s */
const stateOf = (s) => (s.status === 'ended' ? state('cancelled', t('ended: no further runs')) : state(s.status));

/** @param {Schedule} s */
const timesOf = (s) => commas([usual.find(([cron]) => cron === s.cron)?.[1] ?? verbatim(s.cron), verbatim(s.zone)]);

/** @param {Schedule} s */
const leftOut = ({ skipped, missed }) =>
  t('{skipped} skipped because the previous run had not ended, {missed} missed during an outage', { skipped, missed });

const refused = () => state('failed', t('event::refused'));

/** @param {Run} run */
const linkOf = (run) => (run.batch_id ? to('batches', run.batch_id) : to('tasks', run.task_id));

/** @param {Schedule} s */
function latest(s) {
  const run = s.recent.at(-1);
  if (!run) return '–';
  if (!run.error) return h('a', { href: linkOf(run) }, when(run.planned));
  return h('span', { title: serverText(run.error.message), translate: 'no' }, commas([refused(), when(run.planned)]));
}

/** A time in the zone of the schedule. @param {string} time @param {string} [timeZone] */
const local = (time, timeZone) => new Date(time).toLocaleString(locale, { timeZone, weekday: 'short', year: 'numeric', month: 'short',
  day: 'numeric', hour: '2-digit', minute: '2-digit', hourCycle: 'h23', timeZoneName: 'short' });

customElements.define('ag-page-schedules', Schedules);
