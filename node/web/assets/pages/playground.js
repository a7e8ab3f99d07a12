// One prompt as a task, with its answer, tokens and time.

import { fill, h, verbatim } from '../lib/dom.js';
import { at, get, send } from '../lib/api.js';
import { commas, cost, tokens, took } from '../lib/format.js';
import { t } from '../lib/i18n.js';
import { heading, Page } from '../lib/page.js';
import { to } from '../lib/route.js';
import { serverText } from '../lib/server-text.js';
import { clearErrors, showError } from '../parts/form-error.js';
import { loading, trouble } from '../parts/notice.js';
import { textView } from '../parts/text-view.js';
import { modelSelect } from '../parts/model-select.js';
import { waitingNotice } from '../parts/waiting.js';

const draftKey = 'autoglm-playground';
const wait = '1500ms'; // for the answer, before the page asks why the task waits

class Playground extends Page {
  #out = h('div', { 'aria-live': 'polite' });

  build() {
    const q = this.route.query;
    const draft = q.has('prompt') ? Object.fromEntries(q) : JSON.parse(sessionStorage.getItem(draftKey) ?? '{}');
    const labelled = (/** @type {string} */ label, /** @type {Node} */ control) => h('label', {}, h('span', {}, label), control);
    const number = (/** @type {string} */ name, /** @type {Record<string, unknown>} */ props) =>
      h('input', { name, type: 'number', value: draft[name] ?? '', ...props });
    const button = h('button', { class: 'primary' }, t('Send'));
    const form = h('form', {},
      labelled(t('Prompt'), h('textarea', { name: 'prompt', rows: 6, required: true, value: draft.prompt ?? '' })),
      h('details', { open: Boolean(draft.system || draft.max_tokens || draft.temperature) }, h('summary', {}, t('Options')),
        labelled(t('System message'), h('textarea', { name: 'system', rows: 2, value: draft.system ?? '' })),
        h('div', { class: 'columns' },
          labelled(t('Temperature'), number('temperature', { min: 0, max: 2, step: 'any', placeholder: '0' })),
          labelled(t('Maximum tokens of the answer'), number('max_tokens', { min: 1 })))),
      h('div', { class: 'filters' }, labelled(t('Model'), modelSelect(draft.model)), button));
    form.addEventListener('submit', async (event) => {
      event.preventDefault();
      if (button.disabled) return;
      const values = Object.fromEntries([...new FormData(form)].map(([k, v]) => [k, String(v)]));
      sessionStorage.setItem(draftKey, JSON.stringify(values));
      button.disabled = true;
      clearErrors(form);
      await this.#ask(values).catch((err) => showError(form, this.#out, err));
      button.disabled = false;
    });
    form.addEventListener('keydown', (event) => {
      if (event.key === 'Enter' && (event.ctrlKey || event.metaKey) && !event.isComposing) form.requestSubmit();
    });
    this.append(heading(t('Playground')), form, this.#out);
  }

  /** @param {Record<string, string>} values */
  async #ask(values) {
    this.#out.replaceChildren(loading());
    const number = (/** @type {string | undefined} */ s) => (s ? Number(s) : undefined);
    const { task_id: id } = await send('POST', 'tasks', {
      prompt: values.prompt, system: values.system || undefined, model: values.model || undefined,
      temperature: number(values.temperature), max_tokens: number(values.max_tokens), metadata: { source: 'playground' },
    });
    const link = h('a', { href: to('tasks', id) }, t('Details of the task'));
    const task = await this.#follow(at('tasks', id), link);
    const u = task.usage ?? {};
    fill(this.#out, task.warning && h('div', { class: 'notice' }, verbatim(serverText(task.warning))),
      task.state === 'completed' && textView(t('Answer'), task.answer ?? '', { render: true }),
      task.state === 'cancelled' && h('p', {}, t('The task was cancelled.')),
      task.state === 'failed' && trouble(new Error(task.error?.message)),
      h('p', { class: 'faint' },
        commas([took(task), u.total_tokens && tokens(u.prompt_tokens, u.completion_tokens), u.cost && cost(u.cost, u.currency)])),
      h('p', {}, link));
  }

  /**
   * Shows why a task waits, until it ends or the user leaves the page.
   * @param {string} path of the task
   * @param {Element} link to the page of the task
   */
  async #follow(path, link) {
    const reason = h('div');
    const cancel = () => send('POST', `${path}/cancel`, {}).catch((err) => fill(reason, trouble(err)));
    this.#out.replaceChildren(h('p', { class: 'faint' }, t('Waiting for the answer…')), reason,
      h('div', { class: 'more' }, h('button', { type: 'button', onclick: cancel }, t('tasks::Cancel')), link));
    for (;;) {
      const task = await get(path, { wait });
      if (!this.isConnected || !['pending', 'running'].includes(task.state)) return task;
      const story = await get(`${path}/explain`).catch(() => null); // The answer can still arrive.
      fill(reason, story && story.why.code !== 'attempt' && waitingNotice(story.why));
    }
  }
}
customElements.define('ag-page-playground', Playground);
