// Tests what the console does between a save and the reload that follows it, and where the focus goes after a dialog.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { type ConsolePage, findChromium, logIn, openBrowser, openSeparateConsolePage } from './browser.ts';

const executable = findChromium();
let node: TestNode;
let browser: Browser;
let session: ConsolePage;

async function call(method: string, path: string, body?: { readonly [name: string]: unknown }) {
  const response = await node.call(method, path, body === undefined ? {} : { body });
  expect(response.status, response.text).toBeLessThan(300);
  return JSON.parse(response.text || '{}').data;
}

beforeAll(async () => {
  if (executable === undefined) return;
  [node, browser] = await Promise.all([startTestNode(), openBrowser(executable)]);
  session = await openSeparateConsolePage(browser, node.http);
  await logIn(session.page, node.rootToken);
});
afterAll(async () => {
  await browser?.close();
  await node?.close();
});

function browserTest(name: string, test: (page: Page) => Promise<void>): void {
  it(name, async (context) => {
    if (executable === undefined) context.skip('chromium is not installed');
    await test(session.page);
    expect(session.errors).toEqual([]);
  });
}

const open = (page: Page, hash: string): Promise<unknown> => page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).last().press('Enter');

/** Delays the reads of a path until the returned function is called. */
async function holdReads(page: Page, path: string): Promise<() => Promise<void>> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route(`**/v1/${path}`, async (route) => {
    if (route.request().method() === 'GET') await promise;
    await route.continue();
  });
  return async () => {
    resolve();
    await page.unrouteAll({ behavior: 'wait' });
  };
}

async function openQuotas(page: Page, name: string): Promise<string> {
  await call('POST', `sys/namespaces/${name}`, {});
  await call('POST', `sys/quotas/namespace/${name}`, { max_mounts: 3 });
  await open(page, `#/namespaces/${name}/quotas`);
  await page.getByRole('heading', { name }).waitFor();
  await page.getByLabel('Max mounts').waitFor();
  return `sys/quotas/namespace/${name}`;
}

async function save(page: Page, label: string, value: string): Promise<void> {
  await page.getByLabel(label).fill(value);
  const response = page.waitForResponse((one) => one.request().method() === 'POST');
  await page.getByRole('button', { name: 'Save' }).click();
  await response;
  await page.getByText('The settings are saved').waitFor();
}

browserTest('saves a return to the old value while the first save is being reloaded', async (page) => {
  const path = await openQuotas(page, 'reverted');
  const release = await holdReads(page, path);
  await save(page, 'Max mounts', '5');
  await save(page, 'Max mounts', '3');
  await release();
  expect(await call('GET', path)).toMatchObject({ max_mounts: 3 });
});

browserTest('shows a saved value in the cluster file while it is being reloaded', async (page) => {
  const release = await holdReads(page, await openQuotas(page, 'previewed'));
  await save(page, 'Max mounts', '5');
  await page.locator('summary', { hasText: 'Cluster file' }).press('Enter');
  const yaml = await page.getByLabel('Cluster file YAML').innerText();
  await release();
  expect(yaml).toContain('max_mounts: 5');
});

browserTest("does not send a saved input again over someone else's change", async (page) => {
  const path = await openQuotas(page, 'repeated');
  // The stored value stays 3, so the reload brings no change.
  await save(page, 'Max mounts', '03');
  await call('POST', path, { max_mounts: 9 });
  await save(page, 'Max leases', '7');
  expect(await call('GET', path)).toMatchObject({ max_mounts: 9, max_leases: 7 });
});

browserTest('does not edit the old version of a secret while the new one is being loaded', async (page) => {
  await call('POST', 'sys/mounts/apps', { type: 'kv-v2' });
  await call('POST', 'apps/data/web', { data: { key: 'first' } });
  await open(page, '#/secrets/apps/web?edit=yes');
  await page.getByLabel('Value of key').fill('second');
  const release = await holdReads(page, 'apps/*/web');
  await press(page, 'Save as version 2');
  await page.getByLabel('Value of key').waitFor({ state: 'detached' });
  expect(await page.getByRole('link', { name: 'Edit' }).count()).toBe(0);
  await release();
  await page.getByRole('link', { name: 'Edit' }).click();
  expect(await page.getByLabel('Value of key').inputValue()).toBe('second');
});

browserTest('returns the focus to the Issue button after a certificate is issued', async (page) => {
  await call('POST', 'sys/mounts/pki', { type: 'pki' });
  await call('POST', 'pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '720h' });
  await call('POST', 'pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  await open(page, '#/certificates');
  await press(page, 'Issue');
  await page.getByLabel('Name', { exact: true }).fill('web.example.com');
  await page.keyboard.press('Enter');
  await press(page, 'Done');
  await page.getByRole('row', { name: /web.example.com/ }).waitFor();
  expect(await page.locator('button:focus').allInnerTexts()).toEqual(['Issue']);
});

browserTest('returns the focus after a confirmation is followed by its result', async (page) => {
  await call('POST', 'sys/mounts/transit', { type: 'transit' });
  await call('POST', 'transit/keys/orders', {});
  await open(page, '#/engines/transit/keys/orders');
  await page.getByRole('button', { name: /^Rotate/ }).press('Enter');
  await page
    .getByRole('dialog')
    .getByRole('button', { name: /^Rotate/ })
    .press('Enter');
  await press(page, 'Done');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(await page.locator('button:focus').allInnerTexts()).toEqual([expect.stringMatching(/^Rotate/)]);
});
