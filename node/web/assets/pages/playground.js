// One prompt as a task, with its answer, tokens and time.

import { h } from '../lib/dom.js';
import { at, get, send } from '../lib/api.js';
import { count, duration } from '../lib/format.js';
import { heading, Page } from '../lib/page.js';
import { to } from '../lib/route.js';
import { loading, trouble } from '../parts/notice.js';
import { textView } from '../parts/text-view.js';
import { modelSelect } from '../parts/model-select.js';

const draftKey = 'autoglm-playground';

class Playground extends Page {
  #out = h('div', { 'aria-live': 'polite' });

  build() {
    const q = this.route.query;
    const draft = q.has('prompt') ? Object.fromEntries(q) : JSON.parse(sessionStorage.getItem(draftKey) ?? '{}');
    const field = (/** @type {string} */ name, /** @type {string} */ label, /** @type {Record<string, unknown>} */ props) => h('label', {}, h('span', {}, label), h('input', { name, value: draft[name] ?? '', ...props }));
    const button = h('button', { class: 'primary' }, 'Send');
    const form = h('form', {}, h('label', {}, h('span', {}, 'Prompt'), h('textarea', { name: 'prompt', rows: 6, required: true, value: draft.prompt ?? '' })),
      h('details', { open: Boolean(draft.system || draft.max_tokens || draft.temperature) }, h('summary', {}, 'Options'),
        h('label', {}, h('span', {}, 'System message'), h('textarea', { name: 'system', rows: 2, value: draft.system ?? '' })),
        h('div', { class: 'columns' }, field('temperature', 'Temperature', { type: 'number', min: 0, max: 2, step: 'any', placeholder: '0' }), field('max_tokens', 'Maximum tokens of the answer', { type: 'number', min: 1 }))),
      h('div', { class: 'filters' }, h('label', {}, h('span', {}, 'Model'), modelSelect(draft.model)), button));
    form.addEventListener('submit', async (event) => {
      event.preventDefault();
      const values = Object.fromEntries([...new FormData(form)].map(([k, v]) => [k, String(v)]));
      sessionStorage.setItem(draftKey, JSON.stringify(values));
      button.disabled = true;
      await this.#ask(values);
      button.disabled = false;
    });
    form.addEventListener('keydown', (event) => { if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit(); });
    this.append(heading('Playground'), form, this.#out);
  }

  /** @param {Record<string, string>} values */
  async #ask(values) {
    this.#out.replaceChildren(loading());
    try {
      const number = (/** @type {string | undefined} */ s) => (s ? Number(s) : undefined);
      const { task_id: id } = await send('POST', 'tasks', { prompt: values.prompt, system: values.system || undefined, model: values.model || undefined,
        temperature: number(values.temperature), max_tokens: number(values.max_tokens), metadata: { source: 'playground' } });
      const link = h('a', { href: to('tasks', id) }, 'Details of the task');
      this.#out.replaceChildren(h('p', { class: 'faint' }, 'Waiting for the answer… ', link));
      let task = await get(at('tasks', id), { wait: '30s' });
      while (this.isConnected && (task.state === 'pending' || task.state === 'running')) task = await get(at('tasks', id), { wait: '30s' });
      const took = (Date.parse(task.ended_at) - Date.parse(task.created_at)) / 1000;
      this.#out.replaceChildren(...(task.warning ? [h('div', { class: 'notice' }, task.warning)] : []),
        task.state === 'completed' ? textView('Answer', task.answer ?? '', { render: true })
          : trouble(new Error(task.error?.message ?? `The task was ${task.state}.`)),
        h('p', { class: 'faint' }, `${duration(took)}, ${count(task.usage.prompt_tokens)} tokens in, ${count(task.usage.completion_tokens)} out. `, link));
    } catch (err) {
      this.#out.replaceChildren(trouble(err));
    }
  }
}
customElements.define('ag-page-playground', Playground);
