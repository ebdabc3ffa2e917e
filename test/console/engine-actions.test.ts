// Tests an administrator's actions whose effect or result goes beyond the object that the page shows.
import { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import type { Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { nextBasePort } from '../support/cluster/ports.ts';
import type { TestClient } from '../support/test-client.ts';
import { logIn, logOut } from './browser.ts';
import { findButton, holdRequest, open, setUpTwoUsers } from './two-users.ts';

const browserTest = setUpTwoUsers(async ({ client: root }) => {
  for (const type of ['totp', 'transit', 'database']) await root.write(`sys/mounts/${type}`, { type });
  await root.write('transit/keys/app', {});
  await root.write('sys/auth/approle', { type: 'approle' });
  await root.write('auth/approle/role/web', {});
  await root.write('sys/namespaces/child', {});
});

const findDialog = (page: Page): Locator => page.getByRole('dialog');

async function confirm(page: Page, label: string): Promise<void> {
  await findButton(page, label).click();
  await findButton(findDialog(page), label).click();
}

async function logInWithPolicy(page: Page, root: TestClient, policy: string): Promise<void> {
  await root.write('sys/policies/acl/limited', { policy });
  await logOut(page);
  await logIn(page, await root.write<string>('auth/token/create', { policies: ['limited'] }, 'auth.client_token'));
}

const onlyCopies = [
  {
    name: 'a secret ID',
    hash: '#/access/method/approle/role/web',
    path: 'auth/approle/role/web/secret-id',
    send: (page: Page) => confirm(page, 'Generate a secret ID'),
    shown: 'Download',
  },
  {
    name: 'an unlock key',
    hash: '#/namespaces/child',
    path: 'sys/namespaces/api-lock/lock/child',
    send: (page: Page) => confirm(page, 'Lock'),
    shown: 'Download',
  },
  {
    name: 'a TOTP key',
    hash: '#/engines/totp/keys/',
    path: 'totp/keys/shop',
    send: async (page: Page) => {
      for (const label of ['Name', 'Issuer', 'Account name'])
        await page.getByLabel(label, { exact: true }).fill('shop');
      await page.getByLabel('Generate').check();
      await findButton(page, 'Create').click();
    },
    shown: 'Download',
  },
  {
    name: 'a wrapping token',
    hash: '#/tools/wrap',
    path: 'sys/wrapping/wrap',
    send: async (page: Page) => {
      await page.getByLabel('Secret', { exact: true }).fill('made-up');
      await findButton(page, 'Wrap').click();
    },
    shown: 'Show token',
  },
];

for (const { name, hash, path, send, shown } of onlyCopies)
  browserTest(`shows ${name} although the user left the page during its request`, async ({ page }) => {
    await open(page, hash);
    const release = await holdRequest(page, path, () => send(page));
    await open(page, '#/hosts');
    release();
    await findButton(page, shown).waitFor();
    expect(new URL(page.url()).hash).toBe(hash);
  });

browserTest("does not call an SSH CA's public key the only copy", async ({ page, node }) => {
  await node.client.write('sys/mounts/people', { type: 'ssh' });
  await open(page, '#/engines/people/config%2Fca');
  await page.getByLabel('Key type').fill('ssh-ed25519');
  await findButton(page, 'Save').click();
  await page.getByRole('heading', { name: 'people/' }).waitFor();
  expect(await node.client.read('people/config/ca', 'data.public_key')).toContain('ssh-ed25519');
});

browserTest('deletes only the SSH issuers that the question names', async ({ page, node: { client: root } }) => {
  await root.write('sys/mounts/ssh', { type: 'ssh' });
  await root.write('ssh/config/ca', { key_type: 'ed25519', issuer_name: 'current' });
  await open(page, '#/engines/ssh/config%2Fca');
  const dialog = findDialog(page);
  const remove = async (): Promise<void> => {
    await dialog.getByRole('textbox').fill('CA configuration');
    await findButton(dialog, 'Delete').click();
  };
  await findButton(page, 'Delete').click();
  await root.write('ssh/issuers/import/successor', { key_type: 'ed25519' });
  await remove();
  await dialog.getByText('Nothing was done').waitFor();
  expect(await root.read('ssh/issuers?list=true', 'data.keys')).toHaveLength(2);

  await findButton(dialog, 'Cancel').click();
  await findButton(page, 'Delete').click();
  expect(await dialog.innerText()).toContain('It deletes these issuers: current, successor.');
  await remove();
  await dialog.waitFor({ state: 'detached' });
  expect(await root.status('GET', 'ssh/issuers?list=true')).toBe(404);
});

browserTest("asks before a new static role replaces an account's password", async ({ page, node }) => {
  const root = node.client;
  const server = await startDevPostgresql(nextBasePort());
  if ('missing' in server) throw new Error(server.missing);
  onTestFinished(() => server.stop());
  await root.write('database/config/shop', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${server.port}/postgres`,
    allowed_roles: '*',
    ...server.login,
  });
  await root.write('database/roles/app', { db_name: 'shop', creation_statements: 'CREATE ROLE "{{name}}" LOGIN' });
  const username = await root.read<string>('database/creds/app', 'data.username');
  await open(page, '#/engines/database/config/shop');
  await findButton(page, 'Rotate the root password').click();
  expect(await findDialog(page).innerText()).toContain(`The account is ${server.login.username}, as saved.`);
  await findButton(findDialog(page), 'Cancel').click();
  await open(page, '#/engines/database/static-roles/');
  await page.getByLabel('Name', { exact: true }).fill('ledger');
  await page.getByRole('combobox', { name: 'Db name' }).selectOption('shop');
  await page.getByLabel('Username').fill(username);
  await page.getByLabel('Rotation period').fill('24h');
  await findButton(page, 'Create').click();
  expect(await findDialog(page).innerText()).toContain(`replaces the credential of the account ${username}`);
  await findButton(findDialog(page), 'Cancel').click();
  await page.getByText('The changes are not saved').waitFor();
  expect(await root.status('GET', 'database/static-roles/ledger')).toBe(404);

  await confirm(page, 'Create');
  await page.getByRole('link', { name: 'ledger' }).waitFor();
  expect(await root.read('database/static-creds/ledger', 'data.username')).toBe(username);
});

browserTest("blames nobody for a conflict with the user's own rotation", async ({ page }) => {
  await open(page, '#/engines/transit/keys/app');
  await page.getByLabel('Auto rotate period').fill('48h');
  await confirm(page, 'Rotate the key');
  await findButton(page, 'Done').click();
  await findButton(page, 'Save').click();
  await page.getByRole('alert').getByText('Not saved').waitFor();
  expect(await page.getByRole('main').innerText()).not.toMatch(/someone|their/i);
});

browserTest('creates no transit key by encrypting with a mistyped name', async ({ page, node }) => {
  await logInWithPolicy(page, node.client, 'path "transit/encrypt/*" { capabilities = ["create", "update"] }');
  await open(page, '#/tools');
  await page.getByLabel('Key', { exact: true }).fill('transit/apq');
  await page.getByLabel('Plaintext').fill('made-up');
  await findButton(page, 'Encrypt').click();
  await page.getByRole('alert').getByText('encryption key not found').waitFor();
  expect(await node.client.status('GET', 'transit/keys/apq')).toBe(404);
  await page.getByLabel('Key', { exact: true }).fill('transit/app');
  await findButton(page, 'Encrypt').click();
  await page.getByText(/^vault:v\d:/).waitFor();
});

browserTest('takes no emergency access to another group when the chosen one is withdrawn', async ({ page, node }) => {
  const root = node.client;
  const entities = await root.read<string[]>('identity/entity/id?list=true', 'data.keys');
  await root.write('identity/group/name/on-call', { member_entity_ids: entities });
  await root.write('identity/group/name/leads', {});
  for (const group of ['billing', 'shop']) {
    await root.write(`identity/group/name/${group}`, {});
    const parties = { requesters: ['on-call'], approvers: ['leads'], emergency: ['on-call'] };
    await root.write(`sys/access-rules/${group}`, { ...parties, auth_mount: 'userpass', max_ttl: '4h' });
  }
  await page.clock.install();
  await open(page, '#/requests');
  await findButton(page, 'Take emergency access').click();
  await page.getByLabel('Group').selectOption('shop');
  await page.getByLabel('Reason').fill('Orders fail');
  await root.send('DELETE', 'sys/access-rules/shop');
  const checkTime = page.getByText('Checked at');
  const checked = await checkTime.innerText();
  await page.clock.fastForward(5_000);
  await expect.poll(() => checkTime.innerText(), { timeout: 10_000 }).not.toBe(checked);
  await findButton(page, 'Take access').click();
  await findDialog(page).getByRole('alert').waitFor();
  expect(await page.getByLabel('Group').inputValue()).toBe('shop');
  expect(await root.read('sys/access-requests?list=true', 'data.requests')).toEqual([]);
});

browserTest('tells a login link that is not valid from one that was not checked', async ({ page, node }) => {
  const query = 'client_id=unknown&redirect_uri=http://127.0.0.1:1/';
  await page.goto(`${node.http}/ui/vault/identity/oidc/provider/default/authorize?${query}`);
  await page.getByRole('heading', { name: 'This login link is not valid' }).waitFor();
  await page.route('**/verify-redirect?*', (route) => route.fulfill({ status: 500, json: { errors: ['broken'] } }));
  await page.reload();
  await page.getByText('broken').waitFor();
  expect(await page.getByRole('heading').innerText()).toBe('This login link could not be checked');
});

browserTest("asks before it fixes a SPIFFE engine's trust domain and parent", async ({ page, node }) => {
  await node.client.write('sys/mounts/fleet', { type: 'spiffe' });
  await open(page, '#/engines/fleet/config');
  await page.getByLabel('Trust domain').fill('example.org');
  expect(await page.getByLabel('Parent', { exact: true }).isVisible()).toBe(true);
  await findButton(page, 'Save').click();
  expect(await findDialog(page).innerText()).toContain('"example.org" and the parent "self" cannot be changed');
  expect(await node.client.status('GET', 'fleet/config')).toBe(404);
  await findButton(findDialog(page), 'Create').click();
  await page.getByRole('heading', { name: 'fleet/' }).waitFor();
});

browserTest('reports no fetch for a SPIFFE login with a local bundle', async ({ page, node: { client: root } }) => {
  await root.write('sys/auth/spiffe', { type: 'spiffe' });
  await root.write('auth/spiffe/config', { trust_domain: 'example.org', profile: 'local', mount: 'fleet' });
  await open(page, '#/access/method/spiffe/config');
  await page.getByLabel('Trust domain').waitFor();
  expect(await page.locator('main').innerText()).not.toMatch(/Bundle fetched|the status/);
});
