// Tests the everyday jobs with secrets, as an administrator and as users with narrow policies.
import type { JsonObject } from '@lockstep/console/api/fields';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import { hire } from '../integration/access/team-people/people.fixture.ts';
import { enrollHost } from '../integration/workloads/services/diagnosis.fixture.ts';
import { prepareNamespace, rule } from '../integration/workloads/services/team.fixture.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { grantPolicy } from '../support/tenants.fixture.ts';
import { logIn, logOut } from './browser.ts';
import { findButton, open, setUpTwoUsers, type TwoUsers } from './two-users.ts';

const browserTest = setUpTwoUsers(async (node) => {
  await prepareNamespace(node.client);
  await node.data('POST', 'sys/mounts/kv1', { type: 'kv' });
});

async function put(node: TestNode, name: string, ...versions: readonly JsonObject[]): Promise<void> {
  for (const data of versions) await node.data('POST', `kv2/data/${name}`, { data });
}

const readFields = async (node: TestNode, path: string): Promise<unknown> => (await node.data('GET', path))['data'];

async function switchUser({ page, node }: TwoUsers, name: string, policy: string): Promise<void> {
  await logOut(page);
  await open(page, '#/tools');
  await logIn(page, (await grantPolicy(node.client, name, policy)).token);
}

async function search(page: Page, text: string): Promise<string[]> {
  await page.getByLabel('Find a secret').fill(text);
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: text.trim().replace(/^\//, '') }).waitFor();
  await page.getByText(/\d found/).waitFor();
  return await page.locator('main .row .name').allInnerTexts();
}

browserTest('compares versions in view, rolls back, and names the author', async ({ page, node }) => {
  await put(node, 'undo', ...Array.from({ length: 9 }, (_, at) => ({ A: `v${at + 1}` })));
  await page.setViewportSize({ width: 1000, height: 500 });
  await open(page, '#/secrets/kv2/undo');
  await findButton(page, 'Compare with version 8').click();
  const box = await page.getByRole('row', { name: /^A .* changed/ }).boundingBox();
  expect(box!.y + box!.height).toBeLessThanOrEqual(500);
  await findButton(page, 'Roll back to version 2').click();
  await findButton(page.getByRole('dialog'), 'Roll back').click();
  await page.locator('.versions [aria-current]', { hasText: /Version 10.*by ada/ }).waitFor();
  expect(await readFields(node, 'kv2/data/undo')).toEqual({ A: 'v2' });

  await page.getByRole('link', { name: 'Version 3' }).click();
  await page.getByText('This is version 3').waitFor();
  expect(await findButton(page, 'Delete latest version').count()).toBe(0);
  await node.data('POST', 'kv2/rollback/undo', { version: 3 });
  await page.getByLabel('Breadcrumb').getByText('undo').click();
  await page.locator('.versions [aria-current]', { hasText: 'Version 11' }).waitFor();
  await findButton(page, 'Delete latest version').click();
  await page.getByRole('dialog', { name: 'Delete version 11 of kv2/undo?' }).waitFor();
});

browserTest('shows a scheduled deletion, and the limit on versions that holds', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/timed', { type: 'kv-v2' });
  await node.data('POST', 'timed/config', { max_versions: 50, delete_version_after: '72h' });
  await node.data('POST', 'timed/data/app', { data: { A: '1' } });
  await open(page, '#/secrets/timed/app');
  await page.getByText('will be deleted in').waitFor();
  expect(await page.locator('.versions button').allInnerTexts()).toEqual(['Delete']);
  await findButton(page, 'Edit metadata').click();
  await page.getByLabel('Max versions', { exact: true }).fill('2');
  await findButton(page, 'Save').click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.getByText(/max_versions.*50|50.*max_versions/).waitFor();
});

browserTest('stores what was meant, and imports files as the CLI does', async ({ page, node }) => {
  await put(node, 'typed', { PEM: 'a\r\nb\r\n', MIXED: 'a\r\nb\nc', KEPT: 'a\n', ENTER: '', WANTED: '' });
  await open(page, '#/secrets/kv2/typed?edit=yes');
  await page.getByLabel('Value of PEM').fill('a\nc\n');
  await page.getByLabel('Value of WANTED').fill('x\n');
  await page.getByLabel('Store the line break').check();
  await page.getByLabel('Value of ENTER').fill('x\n');
  await findButton(page, 'Add a field').click();
  await page.getByLabel('Field', { exact: true }).last().fill('NAME ');
  await page.getByLabel('Value of NAME').fill('x ');
  await page.getByText('The value ends with a space').waitFor();
  const choose = async (buffer: Buffer): Promise<void> =>
    await page.getByLabel('Or choose a file').setInputFiles({ name: '.env', mimeType: 'text/plain', buffer });
  const files = {
    BOM: Buffer.from('\ufeffBOM=päss\r\n'),
    LE: Buffer.from('\ufeffLE=päss\r\n', 'utf16le'),
    BE: Buffer.from('\ufeffBE=päss\r\n', 'utf16le').swap16(),
  };
  for (const [name, buffer] of Object.entries(files)) {
    await findButton(page, 'Paste .env').click();
    await choose(Buffer.from('PW=päss', 'latin1'));
    await page.getByRole('alert').getByText('UTF-8').waitFor();
    await choose(buffer);
    await expect.poll(() => page.getByLabel('Content').inputValue()).toContain(name);
    await findButton(page, 'Import').click();
  }
  await findButton(page, 'Save as version 2').click();
  await page.getByRole('link', { name: 'Edit' }).waitFor();
  expect(await readFields(node, 'kv2/data/typed')).toEqual({
    PEM: 'a\r\nc\r\n',
    MIXED: 'a\r\nb\nc',
    KEPT: 'a\n',
    ENTER: 'x',
    WANTED: 'x\n',
    NAME: 'x ',
    BOM: 'päss',
    LE: 'päss',
    BE: 'päss',
  });
});

browserTest('does not take a pasted key in base64 for the name of a field', async ({ page }) => {
  await open(page, '#/secrets/kv2/base64?edit=yes');
  await findButton(page, 'Paste .env').click();
  await page.getByLabel('Content').fill('c2VjcmV0LWtleQ==');
  await findButton(page, 'Import').click();
  await page.getByRole('alert').getByText('The text has no value').waitFor();
  expect(await page.getByLabel('Field', { exact: true }).inputValue()).toBe('');
});

browserTest('permanently deletes a secret whose name ends with a space', async ({ page, node }) => {
  await put(node, 'spaced%20', { A: '1' });
  await open(page, '#/secrets/kv2/spaced%20');
  await findButton(page, 'Delete permanently').click();
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('textbox').fill('spaced ');
  await findButton(dialog, 'Delete permanently').click();
  await dialog.waitFor({ state: 'detached' });
  expect(await node.client.status('GET', 'kv2/metadata/spaced%20')).toBe(404);
});

browserTest('tells the states of a version apart without its metadata', async (users) => {
  const { page, node } = users;
  await put(users.node, 'plain/app', { A: '1' }, { A: '2' }, { A: '3' });
  await node.data('POST', 'kv2/destroy/plain/app', { versions: [2] });
  await node.data('DELETE', 'kv2/data/plain/app');
  await switchUser(users, 'plain', rule('kv2/data/plain/*', 'read update'));
  const texts = {
    '': 'Version 3 is deleted',
    '?version=2': 'Version 2 is destroyed',
    '?version=99': 'Version 99 does not exist',
    '?version=1': 'the latest version, which is 3',
  };
  for (const [query, text] of Object.entries(texts)) {
    await open(page, `#/secrets/kv2/plain/app${query}`);
    await page.getByText(text).waitFor();
  }
  await findButton(page, 'Roll back to version 1').click();
  await findButton(page.getByRole('dialog'), 'Roll back').click();
  await page.getByText('This is version 1').waitFor({ state: 'detached' });
  expect(await readFields(node, 'kv2/data/plain/app')).toEqual({ A: '1' });
});

browserTest('asks a write-only user before it replaces fields that she cannot see', async (users) => {
  const { page, node } = users;
  await put(node, 'write-only/app', { OLD: '1' });
  await node.data('POST', 'kv1/write-only/app', { OLD: '1' });
  await switchUser(
    users,
    'writer',
    rule('kv2/data/write-only/*', 'create update') + rule('kv1/write-only/*', 'create update'),
  );
  const save = async (path: string): Promise<void> => {
    await open(page, `#/secrets/${path}?edit=yes`);
    await page.getByLabel('Field', { exact: true }).fill('NEW');
    await findButton(page, 'Save').click();
  };
  for (const [mount, read] of Object.entries({
    kv2: () => readFields(node, 'kv2/data/write-only/app'),
    kv1: () => node.data('GET', 'kv1/write-only/app'),
  })) {
    await save(`${mount}/write-only/app`);
    await page.getByLabel('Replace the fields that I cannot see').check();
    expect(await read()).toEqual({ OLD: '1' });
    await findButton(page, 'Save').click();
    await page.getByText('The secret is saved').waitFor();
    expect(await read()).toEqual({ NEW: '' });
  }
  await save('kv2/write-only/new');
  await page.getByText('The secret is saved').waitFor();
  expect(await readFields(node, 'kv2/data/write-only/new')).toEqual({ NEW: '' });
});

browserTest('reports a save to a write-only user only until her next edit or change', async (users) => {
  const { page } = users;
  await switchUser(
    users,
    'saver',
    rule('kv2/data/saved/*', 'create update delete') + rule('kv2/metadata/saved/*', 'read'),
  );
  const saved = page.getByText('The secret is saved');
  const save = async (name: string): Promise<void> => {
    await open(page, `#/secrets/kv2/saved/${name}?edit=yes`);
    await page.getByLabel('Field', { exact: true }).fill('A');
    await findButton(page, 'Save').click();
    await saved.waitFor();
  };
  await save('left');
  await page.getByRole('link', { name: 'Edit' }).click();
  await page.getByLabel('Field', { exact: true }).fill('UNSENT');
  await page.goBack();
  await page.getByRole('link', { name: 'Edit' }).waitFor();
  expect.soft(await saved.count()).toBe(0);
  await save('deleted');
  await findButton(page, 'Delete latest version').click();
  await findButton(page.getByRole('dialog'), 'Delete latest version').click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(await saved.count()).toBe(0);
});

browserTest("finds a path that has a part of the mount's, or differs in case", async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/teams/store', { type: 'kv-v2' });
  for (const name of ['app', 'store/app']) await node.data('POST', `teams/store/data/${name}`, { data: { A: '1' } });
  const both = ['teams/store/app', 'teams/store/store/app'];
  expect.soft(await search(page, 'Teams/Store/app')).toEqual(['teams/store/app']);
  expect.soft(await search(page, 'store/app')).toEqual(both);
  expect.soft(await search(page, 'ms/sto')).toEqual(both);
});

browserTest('does not call a search complete if a mount is hidden', async (users) => {
  const { page } = users;
  await search(page, 'nowhere');
  await page.getByText('No matching secrets').waitFor();
  const rules = rule('kv2/*', 'read list');
  for (const [name, policy] of Object.entries({ narrow: rules, curious: rules + rule('sys/mounts', 'read') })) {
    await switchUser(users, name, policy);
    await search(page, 'nowhere');
    await page.getByText('No match in what you may search').waitFor();
  }
});

browserTest('searches the listing of a mount whose server neither searches nor pages', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/forwarded', { type: 'kv-v2' });
  const listNames = (count: number): string[] => Array.from({ length: count }, (_, at) => `s${1_000 + at}`);
  const folders = { '': ['deep/', ...listNames(1_200)], 'deep/': ['needle', ...listNames(999)] };
  for (const [folder, keys] of Object.entries(folders))
    await page.route(
      ({ pathname }) => pathname === `/v1/forwarded/metadata/${folder}`,
      (route) => route.fulfill({ json: { data: { keys } } }),
    );
  expect(await search(page, 'needle')).toEqual(['forwarded/deep/needle']);
  await page.getByText(/The custom metadata of 2,?200 secrets was not searched/).waitFor();
});

browserTest('finds pasted paths and metadata, and says what it did not search', async (users) => {
  const { page, node } = users;
  for (const name of ['found/a/db', 'found/b/db']) {
    await put(node, name, { A: '1' });
    await node.data('POST', `kv2/metadata/${name}`, { custom_metadata: { owner: 'finance' } });
  }
  await node.data('POST', 'kv1/deep/er/ledger', { A: '1' });
  expect(await search(page, ' /kv2/data/found/a/db ')).toEqual(['kv2/found/a/db']);
  expect(await search(page, 'LEDGER')).toEqual(['kv1/deep/er/ledger']);
  await switchUser(
    users,
    'finder',
    rule('kv2/metadata/found/a/*', 'read list') + rule('kv2/metadata/found/b/*', 'list'),
  );
  expect(await search(page, 'finance')).toEqual(['kv2/found/a/db']);
  await page.getByText('The custom metadata of 1 secret was not searched').waitFor();
  expect(await search(page, 'absent')).toEqual([]);
  await page.getByText('No match in what you may search').waitFor();
});

browserTest('reads a large folder in pages, and searches it on the server', async ({ page, node }) => {
  await Promise.all(Array.from({ length: 230 }, (_, at) => put(node, `large/s${1_000 + at}`, { A: '1' })));
  const rows = page.locator('main .row');
  await open(page, '#/secrets/kv2/large/');
  for (const count of [100, 200]) {
    await expect.poll(() => rows.count()).toBe(count);
    await findButton(page, 'Show more').press('Enter');
  }
  await page.getByLabel('Filter names').waitFor();
  expect(new Set(await rows.allInnerTexts()).size).toBe(230);
  expect(await search(page, 'large/s1')).toHaveLength(200);
  await page.getByText('More than 200 found').waitFor();
  await open(page, '#/secrets/kv2/large/');
  await page.getByLabel('Search this folder').fill('s1229');
  const urls: string[] = [];
  page.on('request', (request) => urls.push(request.url()));
  await page.keyboard.press('Enter');
  await page.getByRole('link', { name: 'kv2/large/s1229' }).waitFor();
  expect(urls.filter((url) => url.includes('/metadata/'))).toHaveLength(1);
});

browserTest("copies a field on a team's page, and keeps the input of a dialog", async ({ page, node }) => {
  await node.data('POST', 'sys/teams/shop', {});
  const mia = await hire(node.client, 'mia');
  const data = { PORT: 80, EMPTY: 'x', KEY: 'k', URL: 'k' };
  await node.data('POST', 'secret/data/shop/dev/web', { data, references: { URL: '${KEY}' } });
  await node.data('POST', 'secret/data/shop/production/web', { data: { KEY: 'p' } });
  await open(page, '#/teams/shop');
  await page.reload();
  const add = (key: string): Promise<void> => findButton(page, `Add ${key} to secret/shop/production/web`).click();
  const save = async (key: string): Promise<void> => {
    await findButton(page, 'Save').click();
    await findButton(page, `Add ${key} to secret/shop/production/web`).waitFor({ state: 'detached' });
  };
  await add('PORT');
  await findButton(page, 'Copy from dev').click();
  await page.getByText('Every member can read that source').waitFor();
  await save('PORT');
  await add('EMPTY');
  await save('EMPTY');
  await add('URL');
  await findButton(page, 'Copy from dev').click();
  await page.getByRole('alert').getByText('URL follows KEY').waitFor();
  await findButton(page, 'Cancel').click();
  expect(await readFields(node, 'secret/data/shop/production/web')).toEqual({ KEY: 'p', PORT: 80, EMPTY: '' });

  await findButton(page, 'Add a person').click();
  await page.getByRole('textbox', { name: 'Name' }).fill('sam');
  await open(page, '#/tools');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await open(page, '#/teams/shop');
  expect(await page.getByRole('textbox', { name: 'Name' }).inputValue()).toBe('sam');
  await findButton(page, 'Cancel').click();

  await node.data('POST', 'pki/roles/shop-dev', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  await mia.write('pki/issue/shop-dev', { common_name: 'web.example.com' });
  await findButton(page, 'Remove mia').click();
  await findButton(page, 'Remove').click();
  await page.getByText('Revoked 1 certificate.').waitFor();
});

async function forceRollback(page: Page): Promise<void> {
  const dialog = page.getByRole('dialog');
  await findButton(dialog, 'Roll back').click();
  await dialog.getByText('"EXTRA", which service').waitFor();
  await dialog.getByLabel('Roll back although this breaks a service').check();
  await findButton(dialog, 'Roll back').click();
  await dialog.waitFor({ state: 'detached' });
}

browserTest('rolls back past an added field that a service maps', async ({ page, node }) => {
  await node.client.write('sys/teams/undo', {});
  const path = 'secret/data/undo/dev/web';
  const write = (data: JsonObject) => node.data('POST', path, { data });
  await write({ KEY: 'good' });
  await node.data('POST', 'sys/services/undo-dev-web', { env_from: ['secret/undo/dev/web'] });
  for (const KEY of ['typo', 'other typo']) await write({ KEY, EXTRA: 'x' });
  await open(page, '#/secrets/secret/undo/dev/web');
  await findButton(page, 'Roll back to version 1').click();
  await forceRollback(page);
  expect(await readFields(node, path)).toEqual({ KEY: 'good' });
});

browserTest('rolls back a halted rollout past an added field, and restores nothing twice', async ({ page, node }) => {
  await node.client.write('sys/teams/halt', {});
  const path = 'secret/data/halt/dev/web';
  const service = 'sys/services/halt-dev-web';
  const write = (data: JsonObject) => node.data('POST', path, { data });
  const definition = { env_from: ['secret/halt/dev/web'] };
  await write({ KEY: 'good' });
  await node.data('POST', service, definition);
  const agent = await enrollHost(node.client, 'halt-1', [], 'halt-dev');
  const send = (body: JsonObject) => agent.write(`${service}/rollout`, body, 'data.id');
  const revision = await send({ revision: '' });
  for (const KEY of ['typo', 'other typo']) await write({ KEY, EXTRA: 'x' });
  await node.data('POST', service, { ...definition, env: { ALIAS: 'secret/halt/dev/web#KEY' } });
  await send({ revision, trial: await send({ revision }), result: 'failed', error: 'the health check failed' });
  await send({ revision });
  await open(page, '#/services/halt-dev-web');
  await findButton(page, 'Roll back').click();
  await forceRollback(page);
  expect(await readFields(node, path)).toEqual({ KEY: 'good' });
  expect(await node.data('GET', service)).toMatchObject({ version: 3 });
});

browserTest("a halted rollout's rollback undoes no deletion that the page has not shown", async ({ page, node }) => {
  await node.client.write('sys/teams/leak', {});
  const path = 'secret/data/leak/dev/web';
  await node.data('POST', path, { data: { KEY: 'leaked' } });
  await node.data('POST', 'sys/services/leak-dev-web', { env_from: ['secret/leak/dev/web'] });
  const agent = await enrollHost(node.client, 'leak-1', [], 'leak-dev');
  const send = (body: JsonObject) => agent.write('sys/services/leak-dev-web/rollout', body, 'data.id');
  const revision = await send({ revision: '' });
  await node.data('POST', path, { data: { KEY: 'typo' } });
  await send({ revision, trial: await send({ revision }), result: 'failed', error: 'the health check failed' });
  await send({ revision });
  await open(page, '#/services/leak-dev-web');
  await findButton(page, 'Roll back').click({ trial: true });
  await node.call('DELETE', path);
  await findButton(page, 'Roll back').click();
  await findButton(page.getByRole('dialog'), 'Roll back').click();
  await page.getByText('someone has changed this').waitFor();
  expect(await node.client.status('GET', path)).toBe(404);
});

browserTest('asks before a lower limit on versions destroys some', async ({ page, node }) => {
  await put(node, 'kept', { A: '1' }, { A: '2' }, { A: '3' });
  const lower = async (effect: string): Promise<void> => {
    await page.getByLabel('Max versions', { exact: true }).fill('2');
    await findButton(page, 'Save').click();
    const dialog = page.getByRole('dialog', { name: 'Keep fewer versions' });
    await dialog.getByText(effect).waitFor();
    await findButton(dialog, 'Cancel').click();
    await page.getByText('The changes are not saved').waitFor();
  };
  await open(page, '#/secrets/kv2/kept');
  await findButton(page, 'Edit metadata').click();
  await lower('destroys versions 1 to 2');
  await open(page, '#/engines/kv2/config');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await lower('Each secret of the mount then keeps only 2 versions');
  for (const path of ['kv2/metadata/kept', 'kv2/config'])
    expect(await node.data('GET', path)).toMatchObject({ max_versions: 0 });
});

browserTest("asks before it clears a limit on versions if the mount's is unknown", async (users) => {
  const { page, node } = users;
  await put(node, 'cleared', { A: '1' }, { A: '2' }, { A: '3' });
  await node.data('POST', 'kv2/metadata/cleared', { max_versions: 10 });
  await switchUser(users, 'clearer', rule('kv2/+/cleared', 'read update'));
  await open(page, '#/secrets/kv2/cleared');
  await findButton(page, 'Edit metadata').click();
  await page.getByLabel('Max versions', { exact: true }).fill('');
  await findButton(page, 'Save').click();
  await page.getByText(/The mount's limit then applies.*may be lower.*versions 1 to 3/).waitFor();
  expect(await node.data('GET', 'kv2/metadata/cleared')).toMatchObject({ max_versions: 10 });
});

browserTest('says that the secret in the editor has a deleted version', async ({ page, node }) => {
  await put(node, 'buried', { A: '1' });
  await node.data('DELETE', 'kv2/data/buried');
  await open(page, '#/secrets/kv2/buried?edit=new');
  await page.getByText('This secret already exists').waitFor();
  await open(page, '#/secrets/kv2/buried?edit=yes');
  await page.getByText('This secret already exists').waitFor({ state: 'detached' });
  await page.getByText('The latest version is deleted').waitFor();
});

browserTest('returns to the dialog that has unfinished input, also after its gap is filled', async ({ page, node }) => {
  await node.client.write('sys/teams/back', {});
  await node.data('POST', 'secret/data/back/dev/web', { data: { KEY: 'a' } });
  await node.data('POST', 'sys/services/back-dev-web', { env: { KEY: 'secret/back/dev/lost#key' } });
  for (const [hash, button, label, filled] of [
    ['#/secrets/secret/back/dev/web', 'Edit metadata', 'Custom metadata', 'dev/web'],
    ['#/services/back-dev-web', 'Add the secret: secret/back/dev/lost', 'Value of key', 'dev/lost'],
    ['#/teams/back', 'Add KEY to secret/back/staging/web', 'Value of KEY', 'staging/web'],
  ] as const) {
    await open(page, hash);
    await findButton(page, button).click();
    const input = page.getByRole('dialog').getByLabel(label);
    await input.fill('a=b');
    await open(page, '#/tools');
    await input.waitFor({ state: 'detached' });
    await node.data('POST', `secret/data/back/${filled}`, { data: { key: 'theirs', KEY: 'theirs' } });
    await page.getByText('Return to unfinished input').click();
    expect(await input.inputValue()).toBe('a=b');
    await findButton(page, 'Cancel').click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  }
});

browserTest('"New secret" says that a name is taken or not allowed', async (users) => {
  const { page, node } = users;
  await put(node, 'new/dev/taken', { A: '1' });
  await switchUser(users, 'creator', rule('kv2/data/new/dev/*', 'create read update'));
  await open(page, '#/secrets/kv2/new/');
  await findButton(page, 'New secret').click();
  await page.getByLabel('Name in').fill('outside');
  await findButton(page, 'Continue').click();
  await page.getByRole('alert').getByText('You may not write kv2/new/outside').waitFor();
  await page.getByLabel('Name in').fill('dev/taken');
  await findButton(page, 'Continue').click();
  await page.getByText('This secret already exists').waitFor();
});

browserTest('discards unfinished input after the access to its secret has ended', async ({ page, node }) => {
  await node.client.write('sys/teams/gone', {});
  await node.data('POST', 'secret/data/gone/production/web', { data: { KEY: 'a' } });
  await logOut(page);
  await open(page, '#/secrets/secret/gone/production/web');
  await logIn(page, (await grantPolicy(node.client, 'gone', rule('secret/data/gone/*', 'read update'))).token);
  await page.getByRole('main').getByText('Edit', { exact: true }).click();
  await page.getByLabel('Value of KEY').fill('b');
  await node.data('POST', 'sys/policies/acl/gone', { policy: rule('secret/data/other', 'read') });
  await open(page, '#/tools');
  await findButton(page, 'Return to unfinished input').click();
  await findButton(page, 'Discard unfinished input').click();
  const dialog = page.getByRole('dialog', { name: 'Discard your input at secrets/secret/gone/production/web?' });
  await findButton(dialog, 'Discard unfinished input').click();
  await open(page, '#/tools');
  await page.getByRole('heading', { level: 1, name: 'Tools' }).waitFor();
  expect(await findButton(page, /unfinished input/).count()).toBe(0);
});

browserTest('"Add" asks before it replaces a field that someone has just added', async ({ page, node }) => {
  const path = 'secret/data/both/dev/web';
  await node.client.write('sys/teams/both', {});
  await node.data('POST', 'sys/services/both-dev-web', { env: { KEY: 'secret/both/dev/web#key' } });
  await open(page, '#/services/both-dev-web');
  await findButton(page, 'Add the secret: secret/both/dev/web').click();
  await page.getByLabel('Value of key').fill('mine');
  await node.data('POST', path, { data: { key: 'theirs', other: 'kept' } });
  await findButton(page, 'Save').click();
  await page.getByText('Saving again replaces the newer change to key.').waitFor();
  await findButton(page, 'Save').click();
  expect(await readFields(node, path)).toEqual({ key: 'theirs', other: 'kept' });
  await page.getByLabel('Replace the newer change').check();
  await findButton(page, 'Save').click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(await readFields(node, path)).toEqual({ key: 'mine', other: 'kept' });
});

browserTest('"New service" lists only the names that are allowed', async (users) => {
  const rules = ['shop-dev', 'shop-dev/*', 'shop-dev-*'].map((name) => rule(`sys/services/${name}`, 'create read'));
  await switchUser(users, 'declarer', rules.join('\n'));
  await open(users.page, '#/services?new=yes');
  expect(await users.page.getByText(/^Allowed:/).innerText()).toBe('Allowed: shop-dev, shop-dev-*');
});

browserTest('asks again if an edit changes after the consent to break a service', async ({ page, node }) => {
  const path = 'secret/data/force/dev/app';
  await node.data('POST', 'sys/teams/force', {});
  await node.data('POST', path, { data: { A: '1', B: '2', C: '3' } });
  await node.data('POST', 'sys/services/force-dev-a', { env: { A: 'secret/force/dev/app#A' } });
  await node.data('POST', 'sys/services/force-dev-b', { env: { B: 'secret/force/dev/app#B' } });
  await open(page, '#/secrets/secret/force/dev/app?edit=yes');
  const consent = page.getByLabel('Save although this breaks a service');
  await findButton(page, 'Remove A').click();
  await findButton(page, /^Save/).click();
  await consent.check();
  await page.getByLabel('Field', { exact: true }).first().fill('A');
  await findButton(page, /^Save/).click();
  await page.getByRole('alert').getByText('force-dev-b').waitFor();
  expect(await readFields(node, path)).toEqual({ A: '1', B: '2', C: '3' });
  await consent.check();
  await findButton(page, /^Save/).click();
  await expect.poll(() => readFields(node, path)).toEqual({ A: '2', C: '3' });
});

browserTest('reports the readers of the latest version that the page shows', async ({ page, node }) => {
  await put(node, 'readers', { A: '1' }, { A: '2' });
  await node.data('POST', 'kv2/delete/readers', { versions: [1] });
  await open(page, '#/secrets/kv2/readers');
  await page.getByRole('heading', { name: 'Who has not read version 2' }).waitFor();
  await put(node, 'readers', { A: '3' });
  await findButton(page, 'Undelete version 1').click();
  await page.getByRole('link', { name: 'Version 3' }).waitFor();
  await page.getByRole('heading', { name: 'Who has not read version 3' }).waitFor();
});

browserTest('names the source of a copied value only until the value is changed', async ({ page, node }) => {
  await put(node, 'source/dev', { A: '1', B: '2' });
  await put(node, 'source/production', { A: '1' });
  await open(page, '#/environments/kv2%2Fsource%2Fdev/kv2%2Fsource%2Fproduction');
  await findButton(page, 'Add B to kv2/source/production').click();
  await findButton(page, 'Copy from dev').click();
  const note = page.getByText('Filled in from version 1');
  await note.waitFor();
  await page.getByLabel('Value of B').fill('typed');
  await note.waitFor({ state: 'detached' });
});

browserTest('shows that a scheduled deletion has happened while the page was open', async ({ page, node }) => {
  await node.data('POST', 'kv2/metadata/brief', { delete_version_after: '1m' });
  await put(node, 'brief', { key: 'one' });
  await page.clock.install();
  await open(page, '#/secrets/kv2/brief');
  await page.getByText('will be deleted in').waitFor();
  node.advance(61_000);
  await page.clock.runFor(70_000);
  await findButton(page, 'Undelete version 1').waitFor();
});

browserTest('does not wrap a masked value, which takes Chromium quadratic time', async ({ page, node }) => {
  await put(node, 'keystore', { key: 'QUJD'.repeat(5_000) });
  await open(page, '#/secrets/kv2/keystore?edit');
  const value = page.getByLabel('Value of key');
  await value.blur();
  const style = await value.evaluate((box) => ({ ...box.ownerDocument.defaultView.getComputedStyle(box) }));
  expect(style).toMatchObject({ webkitTextSecurity: 'disc', whiteSpace: 'pre' });
});

browserTest("copies a secret's current input, without the values that it replaces", async ({ page, node }) => {
  await put(node, 'copied', { key: 'leaked' });
  await open(page, '#/secrets/kv2/copied?edit');
  await page.getByLabel('Value of key').fill('new');
  await open(page, '#/tools');
  await findButton(page, 'Return to unfinished input').click();
  await page.getByLabel('Value of key').fill('newer');
  await findButton(page, 'Copy unfinished input').click();
  await findButton(page, 'Copied').waitFor();
  expect(JSON.parse(await page.evaluate('navigator.clipboard.readText()'))).toEqual({ key: 'newer' });
});
