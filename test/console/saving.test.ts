// Tests what the console saves, what it does until the reload that follows, and where the focus goes after a dialog.
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import {
  type ConsolePage,
  findChromium,
  logIn,
  openBrowser,
  openSeparateConsolePage,
  closeOnlyCopy,
} from './browser.ts';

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

browserTest('saves a return to the old value after a save', async (page) => {
  const path = await openQuotas(page, 'reverted');
  await save(page, 'Max mounts', '5');
  await save(page, 'Max mounts', '3');
  expect(await call('GET', path)).toMatchObject({ max_mounts: 3 });
});

browserTest('shows a saved value in the cluster file while it is being reloaded', async (page) => {
  const release = await holdReads(page, await openQuotas(page, 'previewed'));
  await page.getByLabel('Max mounts').fill('5');
  const response = page.waitForResponse((one) => one.request().method() === 'POST');
  await press(page, 'Save');
  await response;
  await page.locator('summary', { hasText: 'Cluster file' }).press('Enter');
  const yaml = await page.getByLabel('Cluster file YAML').innerText();
  await release();
  expect(yaml).toContain('max_mounts: 5');
});

browserTest("does not send a saved input again over someone else's change", async (page) => {
  const path = await openQuotas(page, 'repeated');
  // The stored value stays 3, so the reload brings no change.
  await save(page, 'Max mounts', '03');
  await expect.poll(() => page.getByLabel('Max mounts').inputValue()).toBe('3');
  await call('POST', path, { max_mounts: 9 });
  await page.getByLabel('Max leases').fill('7');
  await press(page, 'Save');
  await page.getByRole('alert').getByText('there is a newer change to Max mounts').waitFor();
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
  await closeOnlyCopy(page);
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

async function paste(page: Page, text: string): Promise<void> {
  await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
  await page.getByLabel('Field', { exact: true }).last().press('ControlOrMeta+V');
}

browserTest('shows the masked difference of a pasted .env file, and keeps the types of other values', async (page) => {
  const kept = { PORT: 80, FLAGS: { beta: true }, UNSET: null };
  await call('POST', 'apps/data/pasted', { data: { ...kept, API_KEY: 'made-up-old', LEGACY_URL: 'made-up' } });
  await open(page, '#/secrets/apps/pasted?edit=yes');
  await press(page, 'Remove LEGACY_URL');
  await press(page, 'Add a field');
  await paste(page, 'A=1\nmade-up');
  await page.getByRole('alert').getByText('line 2: expected NAME=value').waitFor();
  await paste(page, 'PORT=80\nexport API_KEY=made-up#new\nconstructor="a\\"b"\n');
  await page.getByLabel('Value of constructor').waitFor();
  const changes = await page.locator('.compared tbody tr').allTextContents();
  expect(changes.map((row) => row.replace(/[•–]+/, ' '))).toEqual([
    'API_KEY changed',
    'LEGACY_URL removed',
    'constructor added',
  ]);
  await press(page, 'Show values');
  await page.getByRole('row', { name: 'API_KEY made-up-old made-up#new' }).waitFor();
  await press(page, 'Save as version 2');
  await page.getByRole('link', { name: 'Edit' }).waitFor();
  expect((await call('GET', 'apps/data/pasted')).data).toEqual({ ...kept, API_KEY: 'made-up#new', constructor: 'a"b' });
});

browserTest('asks before it leaves the old password in a URL', async (page) => {
  await call('POST', 'sys/mounts/copies', { type: 'kv-v2' });
  await call('POST', 'copies/data/app', { data: { PASSWORD: 'first', URL: 'db://app:first@db' } });
  await open(page, '#/secrets/copies/app?edit=yes');
  await page.getByLabel('Value of PASSWORD').fill('second');
  await press(page, 'Save as version 2');
  await page.getByText('Not saved: URL has the old value of PASSWORD').waitFor();
  await page.getByLabel('Replace the old value with the new one').check();
  await page.getByRole('row', { name: /^URL .* changed/ }).waitFor();
  await press(page, 'Save as version 2');
  await page.getByRole('link', { name: 'Edit' }).waitFor();
  expect(await call('GET', 'copies/data/app?references=true')).toMatchObject({
    data: { URL: 'db://app:second@db' },
    references: { URL: 'db://app:${PASSWORD}@db' },
  });
});

browserTest('offers only the choices that apply to an old password', async (page) => {
  await call('POST', 'sys/mounts/dashed', { type: 'kv-v2' });
  await call('POST', 'dashed/data/app', { data: { 'db-password': 'first', URL: 'db://app:first@db' } });
  await open(page, '#/secrets/dashed/app?edit=yes');
  await page.getByLabel('Value of db-password').fill('second');
  await press(page, 'Save as version 2');
  await page.getByLabel('Keep the old value there').waitFor();
  expect.soft(await page.getByRole('radio').count()).toBe(1);
  await page.getByLabel('Value of URL').fill('db://app:second@db');
  await page.getByRole('row', { name: /^URL .* changed/ }).waitFor();
  expect.soft(await page.getByRole('radio').count()).toBe(0);
  await press(page, 'Save as version 2');
  await page.getByRole('link', { name: 'Edit' }).waitFor();
});

browserTest('keeps a reference that holds for a pasted value, and names one that does not', async (page) => {
  await call('POST', 'sys/mounts/exported', { type: 'kv-v2' });
  const kept = { URL: 'db://app:${KEY}@db', DSN: '${URL}/a', MIRROR: '${DSN}' };
  await call('POST', 'exported/data/app', { data: { KEY: 'first' }, references: { ...kept, OLD: '${KEY}' } });
  await open(page, '#/secrets/exported/app?edit=yes');
  await press(page, 'Paste .env');
  await page.getByLabel('Content').fill('KEY=next\nURL=db://app:next@db\nMIRROR=db://app:next@db/a\nOLD=other');
  await press(page, 'Import');
  await page.getByRole('row', { name: /^OLD .* changed/ }).waitFor();
  expect
    .soft(await page.getByText('the reference in').allInnerTexts())
    .toEqual([expect.stringMatching(/OLD is removed/)]);
  await press(page, 'Save as version 2');
  await page.getByRole('link', { name: 'Edit' }).click();
  expect((await call('GET', 'exported/data/app?references=true')).references).toEqual(kept);
  await page.getByLabel('Value of MIRROR').fill('db://app:next@db/a');
  await page.getByText('the reference in MIRROR is changed').waitFor();
  expect(await page.getByText('Unsaved changes: none').count()).toBe(0);
  await press(page, 'Cancel');
});

for (const type of ['kv', 'kv-v2'])
  browserTest(`keeps the changes of both writers in a ${type} mount`, async (page) => {
    await call('POST', `sys/mounts/${type}`, { type });
    const path = type === 'kv' ? 'kv/shared' : 'kv-v2/data/shared';
    const put = (data: { readonly [name: string]: unknown }) => call('POST', path, type === 'kv' ? data : { data });
    const read = async () => (type === 'kv' ? await call('GET', path) : (await call('GET', path)).data);
    await put({ a: '1', b: '1', c: '1', d: '1' });
    await open(page, `#/secrets/${type}/shared?edit=yes`);
    await page.getByLabel('Value of a').fill('mine');
    await press(page, 'Remove b');
    const theirs = { a: '1', b: '1', c: 'theirs', e: 5 };
    await put(theirs);
    await page.getByRole('button', { name: /^Save/ }).click();
    await page.getByRole('alert').getByText('there is a newer change to c, d, e').waitFor();
    expect(await read()).toEqual(theirs);
    await page.getByRole('button', { name: /^Save/ }).click();
    await page.getByRole('link', { name: 'Edit' }).waitFor();
    expect(await read()).toEqual({ a: 'mine', c: 'theirs', e: 5 });
  });

browserTest('fills the gaps of an environment in the grid', async (page) => {
  await call('POST', 'apps/data/shop/staging/web', { data: { PORT: 80, SESSION_KEY: 'staging' } });
  await call('POST', 'apps/data/shop/staging/mail', { data: { SMTP_PASSWORD: 'staging' } });
  await call('POST', 'apps/data/shop/production/web', { data: { PORT: 443 } });
  await open(page, '#/environments');
  for (const [name, key] of Object.entries({ web: 'SESSION_KEY', mail: 'SMTP_PASSWORD' })) {
    await press(page, `Add ${key} to apps/shop/production/${name}`);
    await page.getByLabel(`Value of ${key}`).fill('new');
    await press(page, 'Save');
    await page.getByRole('row', { name: `${key} Present Present` }).waitFor();
  }
  expect((await call('GET', 'apps/data/shop/production/web')).data).toEqual({ PORT: 443, SESSION_KEY: 'new' });
  await open(page, '#/secrets/apps/shop/');
  await page.getByRole('link', { name: 'Compare the keys of these folders' }).click();
  await page.getByText('Every environment has the 3 keys').waitFor();
});

browserTest("asks before it saves a group whose services would lose their owner's access", async (page) => {
  await call('POST', 'sys/mounts/team', { type: 'kv' });
  await call('POST', 'sys/auth/jwt', { type: 'jwt' });
  await call('POST', 'sys/policies/acl/team', { policy: 'path "team/*" { capabilities = ["read"] }' });
  await call('POST', 'identity/group/name/team', { policies: ['team'] });
  const place = { github: { repository: 'acme/shop', branch: 'main' } };
  await call('POST', 'sys/services/deploy', { owner: 'team', runs_on: place, env: { API: 'team/api' } });
  const readPolicies = async (): Promise<unknown> => (await call('GET', 'identity/group/name/team')).policies;
  await open(page, '#/identity/group%2Fname/team');
  await page.getByRole('button', { name: /^Remove team/ }).click();
  const dialog = page.getByRole('dialog');
  for (const answer of ['Cancel', 'Save']) {
    expect(await readPolicies()).toEqual(['team']);
    await press(page, 'Save');
    await dialog.getByRole('row', { name: /deploy.*the owner "team"/ }).waitFor();
    await dialog.getByRole('button', { name: answer, exact: true }).click();
    await dialog.waitFor({ state: 'detached' });
  }
  await expect.poll(readPolicies).not.toEqual(['team']);
});

browserTest('imports, shows and changes a reference between fields', async (page) => {
  await call('POST', 'sys/mounts/linked', { type: 'kv-v2' });
  const fill = (name: string, value: string): Promise<void> => page.getByLabel(`Value of ${name}`).fill(value);
  const edit = (): Promise<unknown> => open(page, '#/secrets/linked/app?edit=yes');
  await edit();
  await press(page, 'Paste .env');
  await page.getByLabel('Content').fill("KEY=first\nURL=db://app:${KEY}@db\nTEXT='${KEY}'");
  await press(page, 'Import');
  await press(page, 'Save');
  await page.getByText('Follows KEY', { exact: true }).waitFor();

  await edit();
  expect(await page.getByLabel('Value of URL').inputValue()).toBe('db://app:${KEY}@db');
  await fill('KEY', '${URL}');
  await page.getByLabel('Expand the references in KEY').check();
  await press(page, 'Save as version 2');
  await page.getByRole('alert').getByText('the references form a cycle').waitFor();
  await page.getByLabel('Expand the references in KEY').uncheck();
  await fill('KEY', 'p@ss');
  await page.getByText('These fields follow the change: URL').waitFor();
  await fill('URL', 'db://app:${KEY}@other');
  await press(page, 'Save as version 2');
  await page.getByText('Follows KEY', { exact: true }).waitFor();
  expect(await call('GET', 'linked/data/app?references=true')).toMatchObject({
    data: { KEY: 'p@ss', URL: 'db://app:p%40ss@other', TEXT: '${KEY}' },
    references: { URL: 'db://app:${KEY}@other' },
  });
});
