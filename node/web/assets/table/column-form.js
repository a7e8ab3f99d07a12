// The form that defines a new column: its name, question, type and options.

import { Problem, problemOf } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { percent } from '../lib/format.js';
import { rich, t } from '../lib/i18n.js';
import { field } from '../parts/dialog.js';
import { showError } from '../parts/form-error.js';
import { modelSelect } from '../parts/model-select.js';
import { types } from './cells.js';
import { isComposing } from './grid.js';
import { completions, formOf, questionOf, withQuestion } from './recipe.js';

const namesMax = 12; // that are offered at once
export const openColumn = /(?<!\{)\{\}/; // A template leaves the column open.

/** Returns the position of the question that an error names. @param {unknown} err */
export function questionIn(err) {
  const found = /questions\[(\d+)\]/.exec(problemOf(err).field);
  return found ? Number(found[1]) : undefined;
}

/**
 * Buttons that insert a column into a question. After a brace they are narrowed to what is typed,
 * and the keyboard chooses among them.
 * @param {HTMLTextAreaElement} area
 * @param {string[]} names
 */
function columnButtons(area, names) {
  const list = h('div', { class: 'names', role: 'group', 'aria-label': t('Insert a column') });
  const open = () => completions(area.value.slice(0, area.selectionStart), names);
  let chosen = 0;
  const insert = (/** @type {string} */ name) => {
    const start = open()?.start;
    const closed = start !== undefined && /[}｝」]/.test(area.value.charAt(area.selectionEnd));
    area.setRangeText(`{${name}}`, start ?? area.selectionStart, area.selectionEnd + Number(closed), 'end');
    area.focus();
    area.dispatchEvent(new Event('input', { bubbles: true }));
  };
  const draw = () => {
    const found = open();
    const offered = found?.names ?? names;
    list.replaceChildren(...offered.slice(0, namesMax).map((name, i) => h('button', {
      type: 'button', tabindex: -1, translate: 'no', 'aria-current': found && i === chosen && 'true', onclick: () => insert(name),
    }, name)), offered.length > namesMax ? '…' : '');
  };
  area.addEventListener('input', () => {
    chosen = 0;
    draw();
  });
  area.addEventListener('click', draw);
  area.addEventListener('keydown', (event) => {
    const offered = isComposing(event) ? undefined : open()?.names.slice(0, namesMax);
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!offered) return;
    if (step) chosen = (chosen + step + offered.length) % offered.length;
    else if (event.key === 'Enter' || event.key === 'Tab') insert(offered[chosen] ?? offered[0] ?? '');
    else return;
    event.preventDefault();
    draw();
  });
  draw();
  return list;
}

/**
 * @param {string} name
 * @param {string} label
 * @param {string} chosen
 * @param {string} none the text for no model
 */
function modelField(name, label, chosen, none) {
  const select = modelSelect(chosen);
  select.name = name;
  select.firstChild?.replaceWith(h('option', { value: '' }, none),
    ...(chosen ? [h('option', { value: chosen, selected: true, hidden: true, translate: 'no' }, chosen)] : []));
  return h('label', {}, h('span', {}, label), select);
}

/**
 * @param {Record<string, string>} v the values of the form
 * @param {boolean} confidence
 * @param {string} example a column in braces
 */
function options(v, confidence, example) {
  /** @type {[string, string][]} */
  const efforts = [['', t('thinking::Default')], ['none', t('thinking::Off')], ['low', t('thinking::A little')],
    ['medium', t('thinking::Medium')], ['high', t('thinking::A lot')]];
  if (!efforts.some(([value]) => value === v.reasoning_effort)) efforts.push([v.reasoning_effort ?? '', v.reasoning_effort ?? '']);
  /** @type {[string, string][]} */
  const targets = [...new Set(['0.99', '0.95', '0.9', v.accuracy || '0.9'])]
    .map((share) => [share, t('Ask less, and agree in {share}', { share: percent(Number(share), 1) })]);
  return h('details', { open: Boolean(v.model || v.reasoning_effort || v.when || v.accuracy) }, h('summary', {}, t('Options')),
    modelField('model', t('Model'), v.model ?? '', t('Default model')),
    field({ name: 'reasoning_effort', label: t('Thinking'), options: efforts, value: v.reasoning_effort }),
    field({ name: 'when', label: t('Only rows where'), value: v.when, placeholder: t('Like: {example} > 100', { example }) }),
    field({ name: 'accuracy', label: t('Accuracy target'), options: [['', t('Ask the model about every row')], ...targets],
      value: v.accuracy, hint: t('The other rows are predicted, and a sample of them is compared with the model.') }),
    modelField('first_model', t('Predict with'), v.first_model ?? '', t('Similar rows')),
    field({ name: 'confidence', type: 'checkbox', label: t('Mark doubtful choices in this table'), value: confidence ? 'yes' : '' }));
}

/**
 * @param {import('./model.js').TableModel} model
 * @param {number} index of the question; a new one follows the last
 * @param {(tries: boolean, other?: unknown) => unknown} saved gets the error of another question
 * @param {unknown} [problem] is shown at once
 */
export function columnForm(model, index, saved, problem) {
  const old = model.recipe.questions?.[index];
  const kept = model.draft.form?.index === index ? model.draft.form.values : undefined;
  const v = kept ?? formOf(old ?? { question: '' });
  const names = model.columns.filter((c) => c.filler?.index !== index || c.input !== undefined).map((c) => c.name);
  const example = `{${names[0] ?? ''}}`;
  const question = h('textarea', { name: 'question', rows: 3, value: v.question, translate: 'no',
    placeholder: t('What is the topic of {example}?', { example }) });
  const kinds = Object.entries(types).map(([value, [, name]]) => [value, name]);
  if (old && formOf(old).type === 'other') kinds.push(['other', t('type::Custom')]);
  const errors = h('div');
  const tryButton = h('button', { class: 'primary' }, t('Try on a few rows'));
  const form = h('form', { class: 'column-form', novalidate: true },
    field({ name: 'column', label: t('Column name'), value: v.column }),
    h('label', {}, h('span', {}, t('Question about each row')), question),
    h('small', {}, t('Type { or click to insert a column:')), columnButtons(question, names),
    h('fieldset', { class: 'types' }, h('legend', {}, t('Answer type')), kinds.map(([value, name]) => h('label', {},
      h('input', { type: 'radio', name: 'type', value, checked: value === v.type }), name))),
    field({ name: 'choices', label: t('Choices'), value: v.choices, placeholder: t('billing, delivery, other') }),
    field({ name: 'columns', label: t('Columns and their types'), value: v.columns }),
    options(v, kept ? Boolean(kept.confidence) : Boolean(model.recipe.confidence), example), errors,
    h('div', { class: 'buttons' }, tryButton, h('button', {}, t('Save'))));

  const values = () => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  const showFields = () => {
    const { type, accuracy } = values();
    const shown = { column: type !== 'other', choices: type === 'choice', columns: type === 'other', accuracy: type !== 'text',
      first_model: type !== 'text' && Boolean(accuracy) };
    for (const [name, on] of Object.entries(shown)) form.querySelector(`[name=${name}]`)?.closest('label')?.toggleAttribute('hidden', !on);
  };
  const show = (/** @type {unknown} */ err) => {
    const p = problemOf(err);
    const type = values().type;
    const blank = question.value.search(openColumn);
    if (blank >= 0 && p.field.endsWith('question')) {
      showError(form, errors, new Problem(t('Choose the column that the question is about.'), { field: 'question' }));
      question.setSelectionRange(blank + 1, blank + 1);
      return;
    }
    const unknown = p.kind === 'unknown_column';
    showError(form, errors, p, { columns: type === 'other' ? 'columns' : type === 'choice' ? 'choices' : 'column' });
    const control = form.querySelector('[aria-invalid]');
    const { suggestion } = p.body;
    if (!unknown || !suggestion || !(control instanceof HTMLTextAreaElement || control instanceof HTMLInputElement)) return;
    const wrong = control.value.match(/(?<!\{)\{[^{}]*\}/g)?.find((name) => !names.includes(name.slice(1, -1)));
    const onclick = () => {
      control.value = control.value.replaceAll(wrong ?? '', () => `{${suggestion}}`);
      control.focus();
      control.dispatchEvent(new Event('input', { bubbles: true }));
    };
    if (!wrong) return;
    form.querySelector('.field-error')?.replaceChildren(h('span', {}, rich('There is no column {name}.', { name: verbatim(wrong) })), ' ',
      h('button', { type: 'button', class: 'quiet', onclick }, rich('Use {name}', { name: verbatim(`{${suggestion}}`) })));
  };
  form.addEventListener('input', () => {
    showFields();
    model.remember({ form: { index, values: values() } });
  });
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = 'true';
    try {
      const given = values();
      if (model.columns.some((c) => c.from && c.filler?.index !== index && c.name === given.column?.trim())) {
        throw new Problem(t('Another new column has this name.'), { field: 'column' });
      }
      const recipe = { ...withQuestion(model.recipe, index, questionOf(given, old), model.rows.head?.columns ?? []),
        confidence: Boolean(given.confidence) || undefined };
      const other = await model.check(recipe).then(() => undefined, (err) => {
        if ((questionIn(err) ?? index) === index) throw err;
        return err;
      });
      model.setRecipe(recipe);
      await saved(event.submitter === tryButton, other);
    } catch (err) {
      show(err);
    } finally {
      form.ariaBusy = null;
    }
  });
  showFields();
  if (problem) queueMicrotask(() => show(problem));
  return form;
}
