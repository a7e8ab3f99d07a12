// The form of a tenant's limits. Its caps per day and month are in budget-form.js.

import { at, send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { t } from '../lib/i18n.js';
import { classExample, classText, sizeText, termsOf } from '../lib/quota.js';
import { ask, field, say } from './dialog.js';

/** @param {string} tenant @param {import('../lib/quota.js').Terms} [old] */
export function editQuota(tenant, old) {
  const limits = old?.hard ?? {};
  const [wait, refuse] = [t('Further tasks wait.'), t('Further tasks are refused.')];
  /** @type {(name: keyof typeof limits, label: string, hint: string) => Element} */
  const number = (name, label, hint) =>
    field({ name, label, hint, type: 'number', value: String(limits[name] ?? ''), placeholder: t('no limit') });
  const title = old ? t('Edit the quota of {tenant}', { tenant }) : t('Set a quota for {tenant}', { tenant });
  return ask({ title, action: t('Save'), text: [
    h('p', {}, t('It applies to the whole cluster within seconds. Running tasks continue.')),
    h('div', { class: 'pairs' },
      number('running', t('Running tasks'), wait),
      number('queued', t('Tasks that have not ended'), refuse),
      number('tokens_per_minute', t('Tokens per minute'), wait),
      number('requests_per_minute', t('Submitted tasks per minute'), refuse),
      field({ name: 'bytes', label: t('Stored data'), value: sizeText(limits.bytes),
        placeholder: t('no limit, or like 50GB'), hint: refuse }),
      field({ name: 'weight', label: t('Weight'), type: 'number', value: String(old?.weight ?? ''), example: '1',
        hint: t('2 gets twice the share of 1.') })),
    field({ name: 'over', label: t('When running tasks or tokens per minute are used up'), value: old?.over,
      options: [['', t('New tasks wait')], ['reject', t('New tasks are refused')]] }),
    field({ name: 'classes', label: t('Limits for some priorities'), type: 'textarea', rows: 2, value: classText(old?.classes),
      example: classExample, hint: t('One range of priorities in each line.') }),
  ], act: async (v) => {
    await send('PUT', at('quotas', tenant), termsOf(tenant, v, old));
    say(t('The quota of {tenant} is saved.', { tenant }));
  } });
}
