// The routes below `sys/import` that fill and start a plugin mount.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-staged-'));
const plugin = writeScriptedPlugin(join(folder, 'scripted'), join(folder, 'state'));
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode({ change: (config) => ({ ...config, pluginDirectory: folder }) });
  await node.data('POST', 'sys/plugins/catalog/secret/scripted', { command: 'scripted', sha256: plugin.file.sha256 });
});
afterAll(async () => {
  await node.close();
  rmSync(folder, { recursive: true });
});

const enableCopy = (path: string) =>
  node.data('POST', `sys/mounts/${path}`, { type: 'scripted', options: { awaits_take_over: 'true' } });
const stage = (path: string, ...entries: readonly object[]) =>
  node.call('POST', `sys/import/staged/${path}`, { body: { entries } });

function createLease(id: string, changes: object = {}) {
  const times = { issued_ms: Date.now(), renewed_ms: 0, expires_ms: Date.now() + 3_600_000, ttl: 3600, max_ttl: 0 };
  const lease = { ...times, renewable: true, internal_data: '{}', data: '{}', ...changes };
  return { key: `leases/creds/a/${id}`, value: btoa(JSON.stringify(lease)) };
}

test('refuses an invalid entry with its whole request, and does not quote it', async () => {
  await enableCopy('invalid');
  for (const entry of [
    { key: 'owner', value: '' },
    { key: 'storage/', value: '' },
    { key: 'storage/a', value: 'hunter2!' },
    { key: 'static-roles/a', value: btoa('{}') },
    { key: 'leases/creds/a/b', value: btoa('hunter2') },
    createLease('b.namespace'),
    createLease('b', { internal_data: '{hunter2' }),
    createLease('b', { expires_ms: 0 }),
  ]) {
    const { status, text } = await stage('invalid', createLease('valid'), entry);
    expect([status, text], entry.key).toEqual([400, expect.not.stringContaining('hunter2')]);
  }
  expect(await node.data('GET', 'sys/import/staged/invalid')).toEqual({ keys: [] });
});

test('staging and the take-over need sudo, and tuning cannot replace the take-over', async () => {
  await enableCopy('guarded');
  await node.data('POST', 'sys/policies/acl/writer', { policy: 'path "*" { capabilities = ["read", "update"] }' });
  const { auth } = (await node.call('POST', 'auth/token/create', { body: { policies: ['writer'] } })).body;
  for (const path of ['staged/guarded', 'take-over'])
    expect((await node.call('POST', `sys/import/${path}`, { token: Object(auth).client_token })).status).toBe(403);
  const tuned = await node.call('POST', 'sys/mounts/guarded/tune', { body: { options: { awaits_take_over: '' } } });
  expect(tuned.text).toContain('cannot be tuned');
});

test('disabling a copy neither starts the plugin nor revokes a lease', async () => {
  await enableCopy('abandoned');
  expect((await stage('abandoned', createLease('expired', { expires_ms: 1 }))).status).toBe(200);
  await node.data('DELETE', 'sys/mounts/abandoned');
  expect(plugin.listEvents().map(({ point }) => point)).not.toContain('initialize');
  expect(plugin.listEvents().map(({ point }) => point)).not.toContain('revoke');
});

test('a take-over creates more leases than one transaction holds, and ends the staging', async () => {
  await enableCopy('large');
  for (const batch of ['a', 'b', 'c'])
    await stage('large', ...Array.from({ length: 150 }, (_, at) => createLease(`${batch}${at}`)));
  const data = JSON.stringify({ padding: 'x'.repeat(400_000) });
  for (const id of ['p', 'q', 'r', 's']) expect((await stage('large', createLease(id, { data }))).status).toBe(200);
  await stage('large', { key: 'storage/empty', value: '' }, { key: 'storage/kept', value: btoa('value') });
  await node.data('POST', 'sys/import/staged/large', { deleted: ['leases/creds/a/a0'] });
  const listed: string[] = [];
  for (let keys = ['']; keys.length > 0; listed.push(...keys))
    keys = Object(await node.data('GET', `sys/import/staged/large?after=${keys.at(-1)}`)).keys;
  expect([listed.length, ...listed.slice(-2)]).toEqual([455, 'storage/empty', 'storage/kept']);
  expect(await node.data('GET', 'sys/leases/count')).toMatchObject({ lease_count: 0 });

  for (const mounts of [['large/'], []])
    expect(await node.data('POST', 'sys/import/take-over', { mounts: ['large'] })).toEqual({ mounts });
  expect(await node.data('GET', 'sys/leases/count')).toMatchObject({ lease_count: 453 });
  expect(await node.data('POST', 'large/script', { steps: [{ do: 'get', key: 'kept' }] })).toEqual({
    results: ['value'],
  });
  expect((await stage('large', { key: 'storage/kept', value: '' })).text).toContain('does not await a take-over');
});

test('refuses times that would keep a lease from being read or revoked', async () => {
  await node.data('POST', 'sys/mounts/aws', { type: 'aws', options: { awaits_take_over: 'true' } });
  const internal_data = '{"username":"ann"}';
  const role = { username: 'a', user_id: 'a', access_key: 'a', secret_key: 'a', rotation_period: 60, rotate_at_ms: 0 };
  const createRole = (changes: object) => ({
    key: 'static-roles/a',
    value: btoa(JSON.stringify({ ...role, ...changes })),
  });
  expect((await stage('aws', createLease('a', { internal_data }), createRole({}))).status).toBe(200);
  for (const field of ['issued_ms', 'renewed_ms', 'expires_ms', 'ttl', 'max_ttl', 'rotation_period', 'rotate_at_ms']) {
    const changes = { internal_data, [field]: Number.MAX_SAFE_INTEGER };
    const entry = field in role ? createRole(changes) : createLease('a', changes);
    expect((await stage('aws', entry)).text).toContain(`${field} must be from`);
  }
});

test("a take-over cannot exceed a namespace's quota of leases", async () => {
  await node.data('POST', 'sys/namespaces/shop');
  await node.data('POST', 'sys/quotas/namespace/shop', { max_leases: 2 });
  await node.data('POST', 'shop/sys/mounts/aws', { type: 'aws', options: { awaits_take_over: 'true' } });
  const entries = ['a', 'b', 'c'].map((id) => createLease(id, { internal_data: `{"username":"${id}"}` }));
  await node.data('POST', 'shop/sys/import/staged/aws', { entries });
  expect((await node.call('POST', 'shop/sys/import/take-over')).text).toContain('max_leases');
  const check = () => node.call('POST', 'shop/sys/import/take-over', { body: { dry_run: true } });
  expect(await check()).toMatchObject({ status: 400, text: expect.stringContaining('max_leases') });
  await node.data('POST', 'sys/quotas/namespace/shop', { max_leases: 3 });
  expect((await check()).status).toBe(200);
  expect(await node.data('POST', 'shop/sys/import/take-over')).toEqual({ mounts: ['aws/'] });
});
