// Tests the searches for leases, secrets and certificates, which the console's lists use.
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { type LargeInventory, seedLargeInventory } from '../../support/large-inventory.fixture.ts';
import { grantPolicy, logInNewUser } from '../../support/tenants.fixture.ts';
import type { TestClient } from '../../support/test-client.ts';
import { createShop } from '../access/teams/teams.fixture.ts';
import { rule } from '../workloads/services/team.fixture.ts';

const count = 30;
let node: TestNode;
let root: TestClient;
let database: PostgresqlTestServer;
let last: LargeInventory;

beforeAll(async () => {
  [node, database] = await Promise.all([startTestNode(), startPostgresql()]);
  root = node.client;
  last = await seedLargeInventory(root, database, count);
});
afterAll(async () => {
  await node.close();
  await database.stop();
});

async function get(client: TestClient, path: string, query: Record<string, string> = {}) {
  const { status, text } = await client.call('GET', `${path}?${new URLSearchParams(query).toString()}`);
  expect(status, text).toBe(200);
  return JSON.parse(text).data;
}

/** Follows `next_after`, and returns the data of every response. */
async function readPages(client: TestClient, path: string, query: Record<string, string>) {
  const pages = [await get(client, path, query)];
  while (pages.at(-1).next_after !== undefined)
    pages.push(await get(client, path, { ...query, after: pages.at(-1).next_after }));
  return pages;
}

describe('a search for leases', () => {
  const path = 'sys/leases/search';
  const listIds = async (client: TestClient, query: Record<string, string> = {}): Promise<readonly string[]> =>
    (await readPages(client, path, query)).flatMap((page) => page.leases).map(({ id }) => id);

  test("finds no lease of a role's test after that has finished", async () => {
    const creation = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;
    await root.write('database/roles/tried', { db_name: 'main', creation_statements: creation });
    const { body } = await root.call('POST', 'database/try/main/tried', { body: {} });
    expect(body).toMatchObject({ lease_id: '', data: { success: true } });
    // The lease would last 120 seconds.
    await expect.poll(() => listIds(root, { prefix: 'database/try/' }), { timeout: 30_000 }).toEqual([]);
  });

  test('shows nothing that the caller may not list with sudo', async () => {
    expect(await (await root.createToken({ policies: ['default'] })).status('GET', path)).toBe(403);
    const withoutSudo = await grantPolicy(root, 'no-sudo', rule('*', 'read list update'));
    expect(await get(withoutSudo, path, { limit: '1' })).toEqual({ leases: [] });
    const denial = rule('*', 'read list sudo') + rule('sys/leases/lookup/database/creds/app/*', 'deny');
    const denied = await grantPolicy(root, 'denied', denial);
    expect(await get(denied, path, { limit: '1' })).toEqual({ leases: [] });
    expect(await listIds(denied, { prefix: 'auth/userpass/' })).toHaveLength(1);
  });

  test('shows nothing that the caller may list only in a wrapped response', async () => {
    const lookup = 'path "sys/leases/lookup/*" {\n capabilities = ["list", "sudo"]\n min_wrapping_ttl = "1m"\n}';
    const client = await grantPolicy(root, 'wrapped', rule(path, 'read') + lookup);
    expect(await client.status('GET', 'sys/leases/lookup/database/creds/app?list=true')).toBe(403);
    expect(await listIds(client)).toEqual([]);
  });

  test('refuses a page that is too large', async () => {
    expect(await root.status('GET', `${path}?limit=1001`)).toBe(400);
  });

  test('returns each lease once, in pages', async () => {
    const { keys } = await get(root, 'sys/leases/lookup/database/creds/app', { list: 'true' });
    expect(keys).toHaveLength(count);
    expect(await listIds(root, { limit: '7' })).toEqual(keys.map((key: string) => `database/creds/app/${key}`));
    const tokens = await listIds(root, { prefix: 'auth/' });
    expect(tokens.length).toBeGreaterThan(1);
    expect(await listIds(root, { prefix: 'auth/', limit: '1' })).toEqual(tokens);
  });

  test('finds a lease by its ID, its holder or its database user', async () => {
    const { id, username, holder } = last.lease;
    const expected = { id, credential_name: username, holder: { name: holder }, expire_time: expect.any(String) };
    for (const search of [id, ` ${username.toUpperCase()} `])
      expect(await get(root, path, { search })).toMatchObject({ leases: [expected] });
    expect(await listIds(root, { search: holder })).toContain(id);
    expect(await listIds(root, { search: 'batch' })).toHaveLength(count - 1);
  });

  test("marks the tokens whose revocation would end the caller's", async () => {
    const { session } = await logInNewUser(root, 'olivia', ['all']);
    const { leases } = await get(await session.createToken({}), path, { prefix: 'auth/' });
    const own = leases.filter((lease: { own_token: boolean }) => lease.own_token);
    expect(own).toMatchObject([{ holder: { name: 'olivia' } }, { holder: { name: 'olivia' } }]);
  });

  test("shows a team's member the accounts of its open environments", async () => {
    const { admin, lead, member } = await createShop(node, 'acme');
    await root.write('sys/config/namespace-access', { allowed_addresses: ['127.0.0.1'] });
    await admin.write('sys/mounts/database', { type: 'database' });
    const connection = { plugin_name: 'postgresql-database-plugin', connection_url: database.connectionUrl };
    await admin.write('database/config/main', { ...connection, ...database.admin, allowed_roles: '*' });
    const ids = [];
    for (const role of ['shop-dev', 'shop-production', 'bank']) {
      await admin.write(`database/roles/${role}`, { db_name: 'main', creation_statements: 'CREATE ROLE "{{name}}"' });
      ids.push(await admin.read(`database/creds/${role}`, 'lease_id'));
    }
    expect(await get(member, path, { limit: '1' })).toEqual({ leases: [expect.objectContaining({ id: ids[0] })] });
    expect(await listIds(member, { prefix: 'auth/' })).toEqual([]);
    expect(await listIds(lead)).toEqual(ids.slice(0, 2));
    expect(await listIds(admin)).toHaveLength(3);
  });
});

describe('a search for secrets', () => {
  const search = (client: TestClient, text: string, more = {}) =>
    get(client, 'secret/metadata', { list: 'true', search: text, ...more });

  test.each([
    ['a rule for its metadata', 'secret/metadata/flat/*'],
    ['a rule without the prefix of version 2', 'secret/flat/*'],
  ])('does not enter a folder that %s denies', async (_, denied) => {
    const client = await grantPolicy(root, 'no-flat', rule('secret/metadata/*', 'read list') + rule(denied, 'deny'));
    expect(await client.status('GET', 'secret/metadata/flat?list=true')).toBe(403);
    const found = await search(client, last.secret.ticket);
    expect(found).toMatchObject({ keys: [], searched: count / 2, unlisted_folders: ['flat/'] });
    // The response must not reveal whether a name follows the cursor.
    expect(await search(client, 'key', { after: 'flat/a' })).toEqual(await search(client, 'key', { after: 'flat/z' }));
  });

  test('counts the secrets whose metadata the caller may not read', async () => {
    const policy = rule('secret/metadata/*', 'list') + rule('secret/metadata/teams/*', 'list read');
    const client = await grantPolicy(root, 'names', policy);
    const found = await search(client, last.secret.ticket);
    expect(found).toMatchObject({ keys: [], searched: count, searched_by_name_only: count / 2, unlisted_folders: [] });
    expect(await search(client, 'ops-29')).toMatchObject({ keys: ['teams/app-1/key-29'] });
  });

  test('finds a secret by its path or its custom metadata', async () => {
    const { path, ticket } = last.secret;
    expect((await search(root, path.toUpperCase())).key_info).toEqual({ [path]: {} });
    expect((await search(root, ticket)).key_info).toEqual({ [path]: { custom_metadata: { ticket } } });
    expect(await get(root, 'secret/metadata/flat', { list: 'true', search: path })).toMatchObject({ keys: ['key-30'] });
  });

  test('reports no match as a missing list, if it has searched everything', async () => {
    expect(await root.status('GET', 'secret/metadata?list=true&search=unknown')).toBe(404);
  });

  test('returns each match once, in pages', async () => {
    const pages = await readPages(root, 'secret/metadata', { list: 'true', search: 'key', limit: '4' });
    expect(pages.flatMap(({ keys }) => keys)).toEqual((await get(root, 'secret/metadata', { scan: 'true' })).keys);
  });
});

describe('a search for certificates', () => {
  const path = 'pki/certs/detailed';

  test('continues after a certificate that is no longer stored', async () => {
    const { keys } = await get(root, path, { list: 'true' });
    expect((await get(root, path, { list: 'true', after: `${keys[9]}:00` })).keys).toEqual(keys.slice(10));
  });

  test('finds a revoked and expired certificate by its serial number or part of its name', async () => {
    const { name, serial } = last.certificate;
    await root.write('pki/revoke', { serial_number: serial });
    node.advance(100 * 3_600_000);
    const digits = serial.replaceAll(':', '').toUpperCase();
    for (const search of [name, ' ST-30.', serial, `serial=${digits}`, serial.replaceAll(':', ' ')]) {
      const found = await get(root, path, { list: 'true', search });
      expect(found.keys, search).toEqual([serial]);
      expect(found.key_info[serial].revocation_time).toBeGreaterThan(0);
    }
    expect(await root.status('GET', `${path}?list=true&search=${serial}&expires_after=0s`)).toBe(404);
    expect(await root.status('GET', `${path}?list=true&search=unknown`)).toBe(404);
  });
});
