// Whole jobs as a person does them. They work with the engine of the tests and with a real model.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

/** @typedef {import('playwright-core').Page} Page signed in, and in English */
/** @typedef {{ shot?: (name: string) => Promise<unknown>, timeout?: number }} Options */

const modelTime = 600_000; // milliseconds

/** @param {string} name @param {string | Buffer} content */
export const fileOf = (name, content) => ({ name, mimeType: 'application/octet-stream', buffer: Buffer.from(content) });

/** @param {Page} page @param {string} name */
const navigate = async (page, name) => {
  await page.getByRole('navigation').getByRole('link', { name, exact: true }).click();
  await page.getByRole('heading', { name, exact: true, level: 1 }).waitFor();
};

/** Returns the sales of a year, which add up to 23,400. @param {string} [region] */
export function salesTable(region = 'South') {
  const months = Array.from({ length: 12 }, (_, i) => i + 1);
  const day = (month, number) => new Date(Date.UTC(2025, month, number)).toISOString().slice(0, 10);
  return ['date,region,amount', ...months.flatMap((m) => [
    `${day(m - 1, 1)},North,${200 * m}`, `${day(m, 0)},"${region.replaceAll('"', '""')}",${100 * m}`])].join('\n');
}

/**
 * Requests a report, opens the query of a number, and downloads the report.
 * @param {Page} page
 * @param {Options} [o]
 */
export async function writeReport(page, { shot, timeout = modelTime } = {}) {
  await navigate(page, 'Reports');
  await page.setInputFiles('#report-file', fileOf('sales.csv', salesTable()));
  await page.getByLabel('What should the report cover?').fill('Quarterly sales by region');
  await shot?.('report-form');
  await page.getByRole('button', { name: 'Write the report' }).click();
  const total = page.locator('.figures').getByRole('button', { name: /^23,400/ });
  await total.waitFor({ timeout });
  await page.locator('figure svg[role=img]').first().waitFor();
  await shot?.('report');

  await total.click();
  const dialog = page.getByRole('dialog');
  assert.match(await dialog.locator('pre').textContent(), /select/i);
  assert.equal(await dialog.locator('mark').textContent(), '23400');
  await shot?.('report-query');
  await dialog.getByRole('button', { name: 'Close' }).click();

  const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'HTML' }).click()]);
  assert.match(readFileSync(await download.path(), 'utf8'), /23,400/);
}

/** Creates a collection, asks, and opens a citation. @param {Page} page @param {Options} [o] */
export async function askDocument(page, { shot, timeout = modelTime } = {}) {
  await navigate(page, 'Documents');
  await page.setInputFiles('#document-files', [fileOf('handbook.md', '# Nordwind\n\nThe head office of Nordwind is in Graz.\n'),
    fileOf('leave.txt', 'Employees have 25 days of paid leave.\n')]);
  await page.getByLabel('Your question').fill('In which city is the head office of Nordwind?');
  await shot?.('documents');
  await page.getByRole('button', { name: 'Ask', exact: true }).click();
  await page.locator('.answer').waitFor({ timeout });
  assert.match(await page.locator('.answer').textContent(), /Graz/);
  await page.locator('.citations summary', { hasText: 'handbook.md' }).click();
  await page.locator('.citations blockquote', { hasText: 'The head office of Nordwind is in Graz.' }).waitFor();
  await shot?.('answer');
}
