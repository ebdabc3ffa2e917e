// Tests that an administrator's pages change only what they name, keep her input, and show no outdated answer.
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import type { Page } from 'playwright-core';
import { afterAll, describe, expect } from 'vitest';
import type { TestNode } from '../support/cluster/test-node.ts';
import { getAt } from '../support/get-at.ts';
import { findButton, open, setUpTwoUsers, type TwoUsers } from './two-users.ts';

let database: PostgresqlTestServer;
let accessor = '';

const browserTest = setUpTwoUsers(async (node) => {
  database = await startPostgresql();
  await node.data('POST', 'sys/auth/ldap', { type: 'ldap' });
  accessor = String((await node.data('GET', 'sys/auth/ldap'))['accessor']);
});
afterAll(() => database?.stop());

/** Creates an external group with an alias, and returns the alias's ID. */
async function createGroup(node: TestNode, name: string, alias: string): Promise<string> {
  const { id } = await node.data('POST', 'identity/group', { name, type: 'external' });
  const body = { name: alias, mount_accessor: accessor, canonical_id: id };
  return String((await node.data('POST', 'identity/group-alias', body))['id']);
}

async function readAliasName(node: TestNode, group: string): Promise<unknown> {
  return getAt(await node.data('GET', `identity/group/name/${group}`), 'alias.name');
}

async function leaveAndReturn(page: Page): Promise<void> {
  await open(page, '#/access');
  await page.getByText('Token capabilities').waitFor();
  await findButton(page, 'Return to unfinished input').click();
}

describe('a group alias', () => {
  browserTest('is not replaced by a new one', async ({ page, node }) => {
    await createGroup(node, 'engineers', 'eng');
    await open(page, '#/identity/group-alias%2Fid/');
    await page.getByLabel('Name', { exact: true }).fill('ops');
    await page.getByLabel('Mount accessor').selectOption({ label: 'ldap/' });
    await page.getByLabel('Canonical ID').selectOption({ label: 'engineers' });
    await findButton(page, 'Create').click();
    await page.getByRole('alert').getByText('the group already has an alias').waitFor();
    expect(await readAliasName(node, 'engineers')).toBe('eng');
  });

  browserTest('is replaced by a moved one only after a question that names it', async ({ page, node }) => {
    const replaced = await createGroup(node, 'target', 'first');
    await open(page, `#/identity/group-alias%2Fid/${await createGroup(node, 'origin', 'moved')}`);
    await page.getByLabel('Canonical ID').selectOption({ label: 'target' });
    await findButton(page, 'Save').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('deletes the alias first of the group target').waitFor();
    await node.data('POST', `identity/group-alias/id/${replaced}`, { name: 'second' });
    await findButton(dialog, 'Save').click();
    await page.getByRole('alert').getByText('Not saved').waitFor();
    expect(await readAliasName(node, 'target')).toBe('second');
    await findButton(page, 'Save').click();
    await dialog.getByText('deletes the alias second of the group target').waitFor();
    await findButton(dialog, 'Save').click();
    await expect.poll(() => readAliasName(node, 'target')).toBe('moved');
  });
});

browserTest('names the holder of an alias before its deletion', async ({ page, node }) => {
  const { id: entityId } = await node.data('POST', 'identity/entity', { name: 'carol' });
  const body = { name: 'c1', mount_accessor: accessor, canonical_id: entityId };
  for (const [kind, id, holder] of [
    ['group', await createGroup(node, 'finance', 'fin'), 'finance'],
    ['entity', String((await node.data('POST', 'identity/entity-alias', body))['id']), 'carol'],
  ] as const) {
    await open(page, `#/identity/${kind}-alias%2Fid/${id}`);
    await page.locator('.notes').getByText(id).waitFor();
    await findButton(page, 'Delete').click();
    await page.getByRole('dialog').getByText(`It is held by the ${kind} ${holder}, at auth/ldap/.`).waitFor();
    await findButton(page.getByRole('dialog'), 'Cancel').click();
  }
});

browserTest('returns to the step of a guide that has unfinished input', async ({ page, node }) => {
  await open(page, '#/setup/database');
  await page.getByLabel('Mount path').fill('orders');
  await findButton(page, 'Continue').click();
  await page.getByLabel('Connection URL').fill(database.connectionUrl);
  await page.getByLabel('Name', { exact: true }).fill('main');
  await page.getByLabel('Username', { exact: true }).fill(database.admin.username);
  await page.getByLabel('Password', { exact: true }).fill(database.admin.password);
  await findButton(page, 'Continue').click();
  await page.getByLabel('Max TTL').fill('48h');
  await leaveAndReturn(page);
  expect(await page.getByLabel('Max TTL').inputValue()).toBe('48h');
  await findButton(page, 'Continue').click();
  await page.getByText('Dynamic credentials work').waitFor();
  expect(await node.data('GET', 'orders/roles/app')).toMatchObject({ db_name: 'main', max_ttl: 48 * 3600 });
  await page.getByText('Cluster file').click();
  expect(await page.getByLabel('Cluster file YAML').innerText()).toContain('orders/config/main');
  await open(page, '#/access');
  await page.getByText('Token capabilities').waitFor();
  await open(page, '#/setup/database');
  await page.getByLabel('Mount path').waitFor();
});

browserTest('rotates only the static accounts that its question names', async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/static', { type: 'database' });
  await node.data('POST', 'static/config/main', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: database.connectionUrl,
    allowed_roles: '*',
    ...database.admin,
  });
  for (const name of ['shown', 'later']) {
    await database.query(`CREATE ROLE ${name} LOGIN ADMIN ${database.admin.username}`);
    await node.data('POST', `static/static-roles/${name}`, { db_name: 'main', username: name, rotation_period: '24h' });
  }
  await node.data('POST', 'auth/userpass/users/eve', { password: 'made-up', token_policies: ['administrator'] });
  const readAsEve = async (name: string): Promise<void> => {
    const login = await node.call('POST', 'auth/userpass/login/eve', { body: { password: 'made-up' } });
    const token = String(getAt(JSON.parse(login.text), 'auth.client_token'));
    expect((await node.call('GET', `static/static-creds/${name}`, { token })).status).toBe(200);
  };
  await readAsEve('shown');
  const id = getAt(await node.data('POST', 'sys/containment/contain', { principal: 'eve' }), 'containment.id');
  const readStatus = (): Promise<unknown> => node.data('POST', 'sys/containment/status', { principal: id });
  await expect.poll(async () => getAt(await readStatus(), 'containment.state'), { timeout: 30_000 }).toBe('contained');
  await node.data('POST', 'sys/containment/release', { principal: id });
  await open(page, `#/access/containment/${String(id)}`);
  await findButton(page, 'Rotate static accounts').click();
  await page.getByRole('dialog').getByText('static/static-creds/shown').waitFor();
  await readAsEve('later');
  await expect.poll(async () => getAt(await readStatus(), 'replace.total')).toBe(2);
  const { password } = await node.data('GET', 'static/static-creds/later');
  await findButton(page.getByRole('dialog'), 'Rotate static accounts').click();
  await page.getByText('Rotated static/static-creds/shown.').waitFor();
  expect((await node.data('GET', 'static/static-creds/later'))['password']).toBe(password);
});

describe("a containment's rotation", () => {
  const buildItem = (kind: string, path: string, count = 0): object => ({
    kind,
    namespace: '',
    path,
    display_path: path,
    last_used: '2026-03-01T00:00:00Z',
    valid_until: null,
    last_written: null,
    is_written_after_block: null,
    rotation: count === 0 ? null : { path: path.replace('static-creds', 'rotate-role'), count },
    place: '',
    action: '',
  });

  /** Contains a new user, and opens a page whose list of what to replace has `items`. */
  async function openContainment({ page, node }: TwoUsers, name: string, items: readonly object[]): Promise<void> {
    await node.data('POST', `auth/userpass/users/${name}`, { password: 'made-up' });
    const id = getAt(await node.data('POST', 'sys/containment/contain', { principal: name }), 'containment.id');
    const status = await node.data('POST', 'sys/containment/status', { principal: id });
    await page.route('**/v1/sys/containment/status', (route) => {
      const { limit = 100 } = route.request().postDataJSON();
      const replace = { total: items.length, items: items.slice(0, limit) };
      return route.fulfill({ json: { data: { ...status, replace } } });
    });
    await open(page, `#/access/containment/${String(id)}`);
  }

  browserTest('says that it revokes a public certificate that is not on the first page', async (users) => {
    const secrets = Array.from({ length: 100 }, (_, index) => buildItem('secret', `kv2/data/${index}`));
    await openContainment(users, 'kai', [...secrets, buildItem('certificate-key', 'public/bundle/shop/web', 1)]);
    await findButton(users.page, /^Rotate/).click();
    const question = await users.page.getByRole('dialog').innerText();
    expect(question).toContain('Rotate accounts and keys?');
    expect(question).toContain('revokes the public certificates of public/bundle/shop/web');
  });

  browserTest('tells a refusal from a lost response and from a partial rotation', async (users) => {
    const { page } = users;
    const accounts = Object.entries({ refused: 1, lost: 1, pair: 2 });
    const items = accounts.map(([name, count]) => buildItem('static-account', `db/static-creds/${name}`, count));
    await openContainment(users, 'lou', items);
    await page.route('**/rotate-role/lost', (route) => route.abort());
    await page.route('**/rotate-role/pair', (route) => route.fulfill({ json: { warnings: ['made-up'] } }), {
      times: 1,
    });
    await findButton(page, 'Rotate static accounts').click();
    await findButton(page.getByRole('dialog'), 'Rotate static accounts').click();
    await page.getByText('db/static-creds/refused was not rotated').waitFor();
    const text = await page.locator('main').innerText();
    expect(text).toContain('db/static-creds/lost may not have been rotated');
    expect(text).toContain('db/static-creds/pair is only partly rotated, by 1 of 2 requests');
    expect(text).toContain('Warning: made-up');
  });
});

browserTest("does not take a first configuration's empty fields for another person's changes", async (users) => {
  const { page, node } = users;
  await node.data('POST', 'sys/auth/aws', { type: 'aws' });
  await open(page, '#/access/method/aws/config%2Fclient');
  await page.getByText('More settings').click();
  await page.getByLabel('IAM endpoint').fill('http://127.0.0.1:9');
  await node.data('POST', 'auth/aws/config/client', { iam_server_id_header_value: 'theirs' });
  await findButton(page, 'Save').click();
  const message = await page.getByRole('alert').innerText();
  expect(message).toContain('IAM server ID header value');
  expect(message).not.toContain('IAM endpoint');
  await findButton(page, 'Save').click();
  await page.getByRole('heading', { name: 'auth/aws/' }).waitFor();
  expect(await node.data('GET', 'auth/aws/config/client')).toMatchObject({
    iam_server_id_header_value: 'theirs',
    iam_endpoint: 'http://127.0.0.1:9',
  });
});

browserTest("does not take a first configuration's defaults for another person's changes", async ({ page, node }) => {
  await node.data('POST', 'sys/mounts/aws', { type: 'aws' });
  await open(page, '#/engines/aws/config%2Froot');
  await page.getByText('More settings').click();
  await page.getByLabel('Max retries').fill('3');
  await node.data('POST', 'aws/config/root', { sts_region: 'eu-west-1' });
  await findButton(page, 'Save').click();
  expect(await page.getByRole('alert').innerText()).toContain('a newer change to STS region. The form now has');
  const rows = page.getByRole('region', { name: 'Conflict' }).locator('tbody tr');
  expect(await rows.allInnerTexts()).toEqual([expect.stringContaining('sts_region')]);
  await findButton(page, 'Save').click();
  await expect
    .poll(() => node.data('GET', 'aws/config/root'))
    .toMatchObject({ sts_region: 'eu-west-1', max_retries: 3 });
});

browserTest("drops a conflict's message with the discarded input", async ({ page, node }) => {
  await open(page, '#/engines/kv2/-settings');
  await page.getByLabel('Description').fill('mine');
  await node.data('POST', 'sys/mounts/kv2/tune', { description: 'theirs' });
  await findButton(page, 'Save').click();
  await page.getByText('Saving again replaces the newer change').waitFor();
  await findButton(page, 'Discard my input').click();
  await page.getByText('Saving again replaces the newer change').waitFor({ state: 'detached' });
  expect(await page.getByLabel('Description').inputValue()).toBe('theirs');
});

browserTest('drops the result of an audit search when a filter changes', async ({ page }) => {
  await open(page, '#/audit?user=nobody');
  const answer = page.getByText(/^No (recent )?matching requests/);
  await answer.waitFor();
  await page.getByLabel('User', { exact: true }).fill('ada');
  await answer.waitFor({ state: 'detached' });
  await page.getByLabel('User', { exact: true }).fill('nobody');
  await findButton(page, 'Search').click();
  await answer.waitFor();
});

browserTest('refreshes the secrets that are due, and shows the time of the check', async ({ page, node }) => {
  await page.clock.install();
  await page.reload();
  await open(page, '#/access/rotations');
  await page.getByText('No secret is due. Set').waitFor();
  await page.getByText('Checked at').waitFor();
  await node.data('POST', 'kv2/data/due', { data: { key: 'made-up' } });
  await node.data('POST', 'kv2/metadata/due', { rotation_period: '24h' });
  await page.clock.fastForward(30_000);
  await page.getByRole('link', { name: 'kv2/due' }).waitFor();
});
