import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { enrollAppRole } from '../../../support/fleet.fixture.ts';
import { containPrincipal } from '../../access/containment/containment.fixture.ts';
import { FakeExternalSystem, getExternalSystemPlugin } from '../leases/interrupted/external-system.fixture.ts';
import { countPoints, createToken, PluginDirectory, runScript, waitForPoint } from './scripted-mounts.fixture.ts';

const directory = new PluginDirectory();
let node: TestNode;
let plugin: ScriptedPlugin;

beforeAll(async () => {
  node = await startTestNode({ settings: directory.settings });
  plugin = await directory.mount(node, 'acme');
});

afterAll(async () => {
  await node.close();
  directory[Symbol.dispose]();
});

async function issue(role: string, token?: string): Promise<{ readonly leaseId: string; readonly user: string }> {
  const { status, body } = await node.call('POST', `acme/creds/${role}`, {
    body: { ttl: 60, max_ttl: 600 },
    token: token ?? node.rootToken,
  });
  expect(status, JSON.stringify(body)).toBe(200);
  return { leaseId: String(body['lease_id']), user: String(Object(body['data']).username) };
}

const listUsers = (role: string): readonly string[] => plugin.listUsers().filter((name) => name.startsWith(`${role}-`));

it('neither issues nor renews a lease that ends within a delayed clock step', async () => {
  const renewal = { lease_id: (await issue('early')).leaseId };
  onTestFinished(() => {
    node.clockErrorMs = 0;
  });
  node.clockErrorMs = 3_600_000;
  expect((await node.call('POST', 'sys/leases/renew', { body: renewal })).status).toBe(503);
  expect((await node.call('POST', 'acme/creds/stepped', { body: { ttl: 60 } })).status).toBe(503);
  expect(listUsers('stepped')).toEqual([]);
  node.clockErrorMs = 0;
  await node.data('POST', 'sys/leases/renew', renewal);
  await node.data('POST', 'sys/leases/revoke', renewal);
});

it('treats an undeclared route of a plugin as unknown, also after a remount', async () => {
  const root = node.client;
  await root.write('sys/mounts/before', { type: 'acme' });
  await root.write('before/data/key', { value: 'secret' });
  await root.write('sys/auth/approle', { type: 'approle' });
  await root.write('sys/policy/reader', { policy: 'path "before/*" { capabilities = ["read", "list"] }' });
  const thief = await enrollAppRole(root, 'thief', 'reader');
  for (const path of ['before/data/key', 'before/data?list=true', 'auth/token/lookup-self']) await thief.read(path);
  await root.write('sys/remount', { from: 'before', to: 'after' });
  expect(await containPrincipal(root, 'entity:thief')).toMatchObject({
    review: { items: [{ path: 'after/data' }, { path: 'after/data/key' }] },
  });
  const changes = [{ operation: 'delete', path: 'after/data/key' }];
  expect(await root.write('sys/access/impact', { changes }, 'data.unevaluated')).toEqual([
    { change: 0, reason: expect.stringContaining('not evaluated') },
  ]);
});

describe('requests', () => {
  it('stores, lists and deletes entries, and keeps the digits of numbers', async () => {
    await node.data('POST', 'acme/data/a', { n: 1 });
    await node.data('POST', 'acme/data/dir/b', { n: 2 });
    await node.data('POST', 'acme/data/dir/c', { n: 3 });
    expect(await node.data('LIST', 'acme/data')).toEqual({ keys: ['a', 'dir/'] });
    expect(await node.data('GET', 'acme/data/dir/b')).toEqual({ n: 2 });
    expect((await node.call('DELETE', 'acme/data/a')).status).toBe(204);
    expect((await node.call('GET', 'acme/data/a')).status).toBe(404);
    expect((await node.call('GET', 'acme/nothing')).status).toBe(404);
    const text = '{"big":9007199254740993}';
    await node.client.write('acme/data/big', Buffer.from(text));
    expect((await node.call('GET', 'acme/data/big')).text).toContain(text);
  });

  it("confines the plugin to its entries, apart from the mount's own records and other mounts", async () => {
    await node.data('POST', 'sys/mounts/other', { type: 'plugin', plugin_name: 'acme' });
    const steps = ['owner', 'stored-bytes', 'running'].map((key) => ({ do: 'get', key }) as const);
    expect(await runScript(node, 'other', [...steps, { do: 'list', key: '' }])).toEqual([null, null, null, []]);
    await runScript(node, 'other', [{ do: 'put', key: 'owner', value: 'x' }]);
    expect(await runScript(node, 'other', [{ do: 'get', key: 'owner' }])).toEqual(['x']);
  });

  it('lists the names after a folder that has more keys than one read returns', async () => {
    await runScript(node, 'other', [
      { do: 'flood', count: 1_100, bytes: 1 },
      { do: 'put', key: 'flood0', value: '' },
    ]);
    const [top, inner] = Object(
      await runScript(node, 'other', [
        { do: 'list', key: '' },
        { do: 'list', key: 'flood/' },
      ]),
    );
    expect([top, inner.length]).toEqual([['flood/', 'flood0', 'owner'], 1_100]);
  });

  it('requires create for a new entry and update for an existing one', async () => {
    const creator = await createToken(node, 'path "acme/data/*" { capabilities = ["create"] }');
    const updater = await createToken(node, 'path "acme/data/*" { capabilities = ["update"] }');
    const write = async (token: string): Promise<number> =>
      (await node.call('POST', 'acme/data/once', { token, body: {} })).status;
    expect([await write(updater), await write(creator), await write(creator), await write(updater)]).toEqual([
      403, 204, 403, 204,
    ]);
  });

  it("follows the plugin's special paths, and a policy's parameter constraints", async () => {
    const token = await createToken(
      node,
      'path "acme/*" { capabilities = ["read", "update"]\n denied_parameters = { "admin" = [] } }',
    );
    const sudoer = await createToken(node, 'path "acme/sudo" { capabilities = ["read", "sudo"] }');
    expect((await node.call('GET', 'acme/echo', { token: '' })).status).toBe(403);
    expect((await node.call('GET', 'acme/sudo', { token })).status).toBe(403);
    expect((await node.call('GET', 'acme/sudo', { token: sudoer })).status).toBe(200);
    expect((await node.call('POST', 'acme/echo', { token, body: { admin: true } })).status).toBe(403);
  });

  it('gives no token for a login that a secret plugin returns', async () => {
    const { status, body } = await node.call('POST', 'acme/login/ann', { token: '', body: { password: 'correct' } });
    expect([status, body['auth']]).toEqual([500, undefined]);
  });

  it("passes only the allowed headers, and never the client's token", async () => {
    const all = {
      passthrough_request_headers: ['X-Team', 'X-Vault-Token', 'Authorization', 'X-Copy'],
      allowed_response_headers: ['X-Seen', 'Set-Cookie'],
    };
    await node.data('POST', 'sys/mounts/acme/tune', all);
    const headers = {
      'X-Team': 'blue',
      'X-Other': 'no',
      'X-Copy': node.rootToken,
      Authorization: `Bearer ${node.rootToken}`,
    };
    const echoed = JSON.stringify((await node.call('GET', 'acme/echo', { headers })).body);
    expect(echoed).toContain('X-Team');
    expect(echoed).not.toMatch(/X-Other|Authorization/);
    expect(echoed).not.toContain(node.rootToken);
    const reply = { data: '{}', headers: { 'X-Seen': '1', 'X-Unlisted': '1', 'Set-Cookie': 'a=b' } };
    const response = await node.call('POST', 'acme/script', { body: { reply } });
    expect(['x-seen', 'x-unlisted', 'set-cookie'].filter((name) => name in response.headers)).toEqual(['x-seen']);
  });

  it('returns a raw response in a sandbox, and wraps it on request', async () => {
    const data = JSON.stringify({ http_status_code: 202, http_content_type: 'text/html', http_raw_body: btoa('<p>') });
    const response = await node.call('POST', 'acme/script', { body: { reply: { data } } });
    expect([response.status, response.headers['content-security-policy'], response.text]).toEqual([
      202,
      'sandbox',
      '<p>',
    ]);
    const wrapped = await node.call('POST', 'acme/script', {
      body: { reply: { data } },
      headers: { 'X-Vault-Wrap-TTL': '1m' },
    });
    expect(wrapped.body).toMatchObject({ data: null, wrap_info: { creation_path: 'acme/script' } });
  });

  it("hashes every value in the audit log, and names the plugin's type", async () => {
    await node.data('POST', 'sys/mounts/acme/tune', {
      audit_non_hmac_request_keys: ['key'],
      audit_non_hmac_response_keys: ['key'],
    });
    await node.data('POST', 'acme/data/audited', { key: 'plain-value' });
    await node.data('GET', 'acme/data/audited');
    expect(node.audited).toMatch(/"mount_type":"acme"/);
    expect(node.audited).not.toContain('plain-value');
  });

  it('refuses an idempotency key before the plugin acts, without spending a use of the token', async () => {
    const token = await createToken(node, 'path "acme/data/*" { capabilities = ["create"] }', { num_uses: 1 });
    const refused = await node.call('POST', 'acme/data/key', { token, headers: { 'Idempotency-Key': 'k' }, body: {} });
    expect([refused.status, refused.headers['x-lockstep-field']]).toEqual([400, 'idempotency-key']);
    const conditional = await node.call('POST', 'acme/data/key', { headers: { 'If-None-Match': '*' } });
    expect([conditional.status, conditional.text]).toEqual([400, expect.stringContaining('a plugin serves its path')]);
    expect((await node.call('POST', 'acme/data/key', { token, body: {} })).status).toBe(204);
    expect((await node.call('POST', 'acme/data/key2', { token, body: {} })).status).toBe(403);
  });

  it("serves the plugin's help and OpenAPI paths", async () => {
    expect((await node.call('GET', 'acme/creds/web?help=1')).body).toMatchObject({ help: 'Help for "creds/web"' });
    expect(Object.keys(Object((await node.call('GET', 'sys/internal/specs/openapi')).body['paths']))).toContain(
      '/acme/creds/{name}',
    );
  });
});

describe('leases', () => {
  it('renews within the maximum TTL, and revokes', async () => {
    const { leaseId, user } = await issue('renewed');
    expect(await runScript(node, 'acme', [{ do: 'list', key: 'wal/' }])).toEqual([[]]);
    const renewed = await node.call('PUT', 'sys/leases/renew', { body: { lease_id: leaseId, increment: 3_600 } });
    expect(renewed.body['lease_duration']).toBeGreaterThan(500);
    expect(renewed.body['lease_duration']).toBeLessThanOrEqual(600);
    expect(listUsers('renewed')).toEqual([user]);
    await node.data('PUT', 'sys/leases/revoke', { lease_id: leaseId, sync: true });
    expect(listUsers('renewed')).toEqual([]);
  });

  it('calls the plugin once for a lease that requests and the scheduler revoke concurrently', async () => {
    const token = await createToken(node, 'path "acme/creds/*" { capabilities = ["update"] }');
    const [{ leaseId }] = await Promise.all([issue('raced'), issue('raced', token)]);
    const release = plugin.hold('revoke');
    const before = countPoints(plugin, 'revoke');
    onTestFinished(release);
    const revocations = [1, 2].map(() => node.data('PUT', 'sys/leases/revoke', { lease_id: leaseId, sync: true }));
    await waitForPoint(plugin, 'revoke', before + 1);
    // The scheduler reaches the token's lease after the first lease.
    await node.data('POST', 'auth/token/revoke', { token });
    await waitForPoint(plugin, 'revoke', before + 2);
    release();
    await Promise.all(revocations);
    await expect.poll(() => listUsers('raced')).toEqual([]);
    expect(countPoints(plugin, 'revoke')).toBe(before + 2);
  });

  it('revokes by prefix, with the token, and at expiry', async () => {
    const token = await createToken(node, 'path "acme/creds/*" { capabilities = ["update"] }');
    await Promise.all([issue('prefix'), issue('prefix'), issue('owned', token), issue('expiring')]);
    await node.data('PUT', 'sys/leases/revoke-prefix/acme/creds/prefix', { sync: true });
    expect(listUsers('prefix')).toEqual([]);
    await node.data('POST', 'auth/token/revoke', { token });
    await expect.poll(() => listUsers('owned')).toEqual([]);
    expect(listUsers('expiring')).toHaveLength(1);
    node.advance(61_000);
    await expect.poll(() => listUsers('expiring')).toEqual([]);
  });

  it('revokes a credential at once if its token is revoked while the plugin creates it', async () => {
    const token = await createToken(node, 'path "acme/creds/*" { capabilities = ["update"] }');
    const release = plugin.hold('user-created');
    const before = countPoints(plugin, 'user-created');
    const response = node.call('POST', 'acme/creds/late', { token, body: {} });
    await waitForPoint(plugin, 'user-created', before + 1);
    await node.data('POST', 'auth/token/revoke', { token });
    release();
    expect([(await response).status, listUsers('late')]).toEqual([403, []]);
  });

  it('revokes a credential beyond the lease quota, and keeps trying if the plugin fails to', async () => {
    await node.data('POST', 'sys/quotas/lease-count/one', { path: 'acme/', max_leases: 1 });
    onTestFinished(async () => {
      await node.data('DELETE', 'sys/quotas/lease-count/one');
    });
    const responses = await Promise.all([1, 2, 3].map(() => node.call('POST', 'acme/creds/quota', { body: {} })));
    expect(responses.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 429, 429]);
    expect(listUsers('quota')).toHaveLength(1);
    const repair = plugin.failAt('revoke');
    expect((await node.call('POST', 'acme/creds/stuck', { body: {} })).status).toBe(429);
    expect(listUsers('stuck')).toHaveLength(1);
    repair();
    await expect.poll(() => listUsers('stuck')).toEqual([]);
  });

  it('revokes the leases of a contained entity', async () => {
    await node.data('POST', 'sys/auth/people', { type: 'userpass' });
    await node.data('POST', 'sys/policies/acl/creds', { policy: 'path "acme/creds/*" { capabilities = ["update"] }' });
    await node.data('POST', 'auth/people/users/ann', { password: 'secret', token_policies: 'creds' });
    const auth = Object(
      (await node.call('POST', 'auth/people/login/ann', { token: '', body: { password: 'secret' } })).body['auth'],
    );
    await issue('contained', auth.client_token);
    await node.data('POST', 'sys/containment/contain', { principal: auth.entity_id });
    await expect.poll(() => listUsers('contained')).toEqual([]);
  });

  it('keeps the entries of a moved mount, and revokes leases on a move and an unmount', async () => {
    await issue('moved');
    await node.data('POST', 'sys/remount', { from: 'acme', to: 'moved' });
    await expect.poll(() => plugin.listUsers()).toEqual([]);
    expect(await node.data('GET', 'moved/data/dir/b')).toEqual({ n: 2 });
    await node.data('POST', 'moved/creds/last', {});
    await node.data('DELETE', 'sys/mounts/moved');
    expect(plugin.listUsers()).toEqual([]);
  });
});

/** A tenant's leases must not prevent the removal of a plugin. */
async function deregisterAndRestore(entry: string, mount: string): Promise<void> {
  const { command, sha256, args } = await node.data('GET', entry);
  expect
    .soft(await node.call('DELETE', entry))
    .toMatchObject({ status: 200, text: expect.stringContaining(`leases of ${mount}`) });
  await node.data('POST', entry, { command, sha256, args });
}

it('revokes the leases of a withdrawn plugin, and starts it for nothing else', async () => {
  const own = await directory.register(node, 'withdrawn');
  const access = 'sys/config/namespace-access/former';
  const entry = 'sys/plugins/catalog/secret/withdrawn';
  await node.data('POST', 'sys/namespaces/former', {});
  await node.data('POST', access, { plugins: ['withdrawn'] });
  await node.data('POST', 'former/sys/mounts/p', { type: 'withdrawn' });
  const lease = { lease_id: (await node.call('GET', 'former/p/creds/web')).body['lease_id'] };
  await node.data('POST', access, { plugins: [] });
  await expect(node.data('POST', 'former/sys/leases/renew', lease)).rejects.toThrow('may not use the plugin');
  const tuned = node.data('POST', 'former/sys/mounts/p/tune', { options: { mode: 'other' } });
  await expect(tuned).rejects.toThrow('may not use the plugin');
  const countProcesses = (): number => new Set(own.listEvents().map(({ pid }) => pid)).size;
  const before = countProcesses();
  await node.data('POST', 'sys/plugins/reload/backend', { plugin: 'withdrawn' });
  expect(countProcesses()).toBe(before);
  await deregisterAndRestore(entry, 'former/p/');
  expect(own.listUsers()).toHaveLength(1);
  await node.data('POST', 'former/sys/leases/revoke', { ...lease, sync: true });
  expect(own.listUsers()).toEqual([]);
  await node.data('DELETE', entry);
});

it('issues no lease from the instance of a deregistered plugin', async () => {
  const own = await directory.mount(node, 'deregistered');
  await node.data('DELETE', 'sys/plugins/catalog/secret/deregistered');
  await expect(node.data('GET', 'deregistered/creds/web')).rejects.toThrow('not in the catalog');
  expect(own.listUsers()).toEqual([]);
});

it('revokes the leases of a withdrawn database plugin, with their own statements', async () => {
  const system = new FakeExternalSystem();
  const connection = { plugin_name: 'ledger', address: await system.start(), allowed_roles: '*' };
  onTestFinished(() => system.stop());
  const script = readFileSync(getExternalSystemPlugin().path);
  writeFileSync(join(directory.path, 'ledger.ts'), script, { mode: 0o644 });
  const access = 'sys/config/namespace-access/bank';
  const entry = 'sys/plugins/catalog/database/ledger';
  await node.data('POST', entry, { command: 'ledger.ts', sha256: hash('sha256', script) });
  await node.data('POST', 'sys/namespaces/bank', {});
  await node.data('POST', access, { plugins: ['ledger'] });
  await node.data('POST', 'bank/sys/mounts/db', { type: 'database' });
  await node.data('POST', 'bank/db/config/main', connection);
  await node.data('POST', 'bank/db/roles/web', { db_name: 'main', creation_statements: ['create'] });
  const { lease_id } = (await node.call('GET', 'bank/db/creds/web')).body;
  await node.data('DELETE', access);
  await deregisterAndRestore(entry, 'bank/db/');
  await node.data('POST', 'bank/db/roles/web', { db_name: 'main', revocation_statements: ['create'] });
  expect(system.accounts.size).toBe(1);
  await node.data('POST', 'bank/sys/leases/revoke', { lease_id, sync: true });
  expect(system.accounts.size).toBe(0);
  await node.data('DELETE', entry);
  await expect(node.data('GET', 'bank/db/creds/web')).rejects.toThrow('plugin not found');
});
