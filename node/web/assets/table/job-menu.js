// What can be done with a table as a whole: download, recipes, schedule, rename and delete.

import { at, get, Problem, send } from '../lib/api.js';
import { h, verbatim } from '../lib/dom.js';
import { rich, t } from '../lib/i18n.js';
import { go, to } from '../lib/route.js';
import { ask, say, view } from '../parts/dialog.js';
import { downloadLink } from '../parts/download.js';
import { tableDrop } from '../parts/drop-zone.js';

/** @typedef {import('./model.js').TableModel} TableModel */
/** @typedef {import('../lib/dom.js').Child} Child */

/**
 * A button that opens a list of buttons or links.
 * @param {Record<string, unknown>} props of the button
 * @param {string} text
 * @param {Child[]} items
 */
function menu(props, text, items) {
  const list = h('div', { class: 'menu-list', popover: true, onclick: () => list.hidePopover(),
    onkeydown: (/** @type {Event} */ event) => event.stopPropagation() }, items); // Esc closes only the list.
  const button = h('button', { type: 'button', ...props }, text);
  button.popoverTargetElement = list;
  list.addEventListener('beforetoggle', () => {
    const box = button.getBoundingClientRect();
    Object.assign(list.style, { top: `${box.bottom + 4}px`, left: `${Math.max(8, box.right - 220)}px` });
  });
  return [button, list];
}

/** @param {string} id of a run */
export function downloadButtons(id) {
  const link = (/** @type {string} */ text, /** @type {string} */ format = '') => (
    downloadLink(text, ['batches', id, 'content'], { format }));
  const main = link(t('Download'));
  main.classList.add('primary');
  return h('span', { class: 'split' }, main, menu({ class: 'primary', 'aria-label': t('Download in another format') }, '▾',
    [link('Excel', 'xlsx'), link('CSV', 'csv'), link('Parquet', 'parquet'), link('JSON Lines', 'jsonl')]));
}

/** A recipe is for other files, whose sheet and header are guessed again. @param {TableModel} m */
const portable = (m) => ({ ...m.recipe, sheet: undefined, encoding: undefined, header_row: undefined, no_header: m.recipe.no_header });

/** @returns {Promise<{ name: string, columns?: string[] }[]>} */
const savedRecipes = async () => (await get('recipes')).recipes ?? [];

/**
 * @param {TableModel} model
 * @param {string} title of the table
 * @param {import('./recipe.js').Recipe} table
 * @returns {Promise<string>} the name; empty if nothing was saved
 */
async function saveRecipe(model, title, table = portable(model)) {
  const value = title.toLowerCase().replace(/\.\w+$/, '').replace(/[^a-z0-9_]+/g, '-').replace(/^[-_]+|-+$/g, '').slice(0, 63);
  let [saved, warned] = ['', ''];
  await ask({ title: t('Save the recipe'), text: t('A recipe keeps the new columns, so that you can add them to other files.'),
    fields: [{ name: 'name', label: t('Name'), required: true, value, hint: t('Use a–z, 0–9, - and _.') }], action: t('Save'),
    act: async ({ name = '' }) => {
      if (!/^[a-z0-9][a-z0-9_-]{0,62}$/.test(name)) throw new Problem(t('Use a–z, 0–9, - and _.'), { field: 'name' });
      if (name !== warned && (await savedRecipes()).some((r) => r.name === name)) {
        warned = name;
        throw new Problem(t('A recipe has this name. Save again to replace it.'), { field: 'name' });
      }
      await send('PUT', at('recipes', name), { table });
      saved = name;
      say(t('The recipe is saved.'));
    } });
  return saved;
}

/** @param {TableModel} model */
export async function applyRecipe(model) {
  const recipes = await savedRecipes();
  if (!recipes.length) return say(t('There are no saved recipes yet. Add columns, then save them as one.'));
  const select = h('select', { name: 'recipe', translate: 'no' },
    recipes.map((r) => h('option', { value: r.name }, `${r.name} (${r.columns?.join(', ') ?? ''})`)));
  return ask({ title: t('Use a saved recipe'), text: h('label', {}, h('span', {}, t('Recipe')), select), action: t('Add its columns'),
    act: async () => model.adopt((await get(at('recipes', select.value))).table) });
}

/** @param {TableModel} model */
function runOnAnotherFile(model) {
  const drop = tableDrop('next-file', (file) => go(to('batches', 'new', { file: file.id, table: JSON.stringify(portable(model)) })));
  view(t('Run on another file'), h('p', {}, t('The file gets the same new columns. Known answers are reused.')), drop);
}

/** @param {TableModel} model @param {string} title */
async function schedule(model, title) {
  const recipe = await saveRecipe(model, title, model.recipe);
  if (!recipe) return;
  const { newSchedule } = await import('../parts/schedule-form.js');
  const name = await newSchedule({ name: recipe, job: { recipe, input_file_id: model.file } });
  if (name) go(to('schedules', name));
}

/**
 * @param {TableModel} model
 * @param {() => string} title
 * @param {(action: () => unknown) => () => void} act runs an action, shows its error, and refreshes
 */
export function jobMenu(model, title, act) {
  const id = model.id;
  /** @param {string} text @param {() => unknown} action */
  const item = (text, action) => h('button', { type: 'button', onclick: act(action) }, text);
  const rename = () => ask({ title: t('Rename'), fields: [{ name: 'name', label: t('Name'), value: title(), required: true }],
    action: t('Save'), act: ({ name }) => send('POST', `${at('batches', id ?? '')}/name`, { name }) });
  const remove = () => ask({ title: t('Delete this table?'), action: t('Delete'), danger: true,
    text: rich('{name} is stopped and removed from the list. Answers and corrections stay available for other tables.',
      { name: verbatim(title()) }),
    act: async () => {
      await send('DELETE', at('batches', id ?? ''));
      go(to('batches'));
    } });
  return menu({}, `${t('Actions')} ▾`, [
    item(t('Save the recipe'), () => saveRecipe(model, title())), item(t('Run on another file'), () => runOnAnotherFile(model)),
    item(t('Run on a schedule'), () => schedule(model, title())),
    ...(id ? [h('a', { class: 'button', href: to('reports', 'new', { batch: id }) }, t('Write a report')), h('hr'),
      item(t('Rename'), rename), item(t('Delete'), remove)] : [])]);
}
