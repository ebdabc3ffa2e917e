import { rmSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startTestNode, TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import {
  countPoints,
  createToken,
  getInstancePid,
  isAlive,
  PluginDirectory,
  readStatus,
  runScript,
  waitForPoint,
} from './scripted-mounts.fixture.ts';

const directory = new PluginDirectory();
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode({ settings: directory.settings });
});

afterAll(async () => {
  await node.close();
  directory[Symbol.dispose]();
});

describe('enabling', () => {
  it('mounts nothing if the plugin cannot start, has another type or lacks the version', async () => {
    const plugin = await directory.register(node, 'broken');
    await node.data('POST', 'sys/plugins/catalog/auth/broken', { command: 'broken', sha256: plugin.file.sha256 });
    await expect(node.data('POST', 'sys/auth/broken', { type: 'broken' })).rejects.toThrow(
      /400.*is of type secret, not auth/,
    );
    await expect(node.data('POST', 'sys/mounts/broken', { type: 'broken', plugin_version: '1.0.0' })).rejects.toThrow(
      /400.*not in the catalog/,
    );
    await expect(node.data('POST', 'sys/mounts/broken', { type: 'plugin', plugin_name: 'plugin' })).rejects.toThrow(
      '400',
    );
    plugin.failAt('setup');
    await expect(node.data('POST', 'sys/mounts/broken', { type: 'broken' })).rejects.toThrow(
      /400.*nothing was changed/,
    );
    expect(await node.data('GET', 'sys/plugins/status')).toEqual({ mounts: [], nodes: [], failed_nodes: [] });
  });

  it('prefers a plugin to the built-in engine of its name, and its highest version', async () => {
    for (const version of ['v1.9.0', 'v1.10.0', 'v1.10.0-rc1']) await directory.register(node, 'pki', { version });
    await node.data('POST', 'sys/mounts/external', { type: 'pki' });
    await node.data('POST', 'sys/mounts/built-in', { type: 'pki', config: { plugin_version: 'v0.1.0+builtin' } });
    expect(await node.data('GET', 'sys/mounts')).toMatchObject({
      'external/': { type: 'pki', plugin_version: 'v1.10.0', running_plugin_version: 'v1.10.0' },
      'built-in/': { type: 'pki', plugin_version: '', running_sha256: '' },
    });
    await node.data('DELETE', 'sys/mounts/external');
  });
});

describe('upgrades', () => {
  it('lets a request in flight finish, and fails no other', async () => {
    const plugin = await directory.mount(node, 'up', { version: 'v1.0.0' });
    const next = await directory.register(node, 'up', { version: 'v2.0.0' });
    const oldPid = getInstancePid(plugin);
    const release = plugin.hold('slow');
    const slow = runScript(node, 'up', [
      { do: 'point', key: 'slow' },
      { do: 'put', key: 'data/last', value: '{"by":"old"}' },
    ]);
    await waitForPoint(plugin, 'slow');
    const progress = { isDone: false };
    const tuned = node
      .data('POST', 'sys/mounts/up/tune', { plugin_version: 'v2.0.0' })
      .finally(() => (progress.isDone = true));
    const writer = (async () => {
      while (!progress.isDone) await node.data('POST', 'up/data/busy', {});
    })();
    // The route and the leader each try the new version, before the old one is stopped.
    await waitForPoint(plugin, 'cleanup', 3);
    release();
    expect(await slow).toEqual([null, null]);
    await Promise.all([tuned, writer]);
    expect(await node.data('GET', 'up/data/last')).toEqual({ by: 'old' });
    expect(await node.data('GET', 'sys/mounts/up')).toMatchObject({
      running_plugin_version: 'v2.0.0',
      running_sha256: next.file.sha256,
    });
    expect(isAlive(oldPid)).toBe(false);
  });

  it('keeps the running version if the new one cannot start', async () => {
    const missing = await directory.register(node, 'up', { version: 'v3.0.0' });
    rmSync(missing.file.path);
    await expect(node.data('POST', 'sys/mounts/up/tune', { plugin_version: 'v3.0.0' })).rejects.toThrow(
      /400.*can't be read on this node/,
    );
    expect(await readStatus(node, 'up/')).toMatchObject({ state: 'running', version: 'v2.0.0', reason: '' });
  });

  it('says how to go back if a version passes its trials and then fails to start', async () => {
    const plugin = await directory.mount(node, 'back', { version: 'v1.0.0' });
    const next = await directory.register(node, 'failing', { version: 'v2.0.0' });
    const { name: command, sha256 } = next.file;
    await node.data('POST', 'sys/plugins/catalog/secret/back', { command, sha256, version: 'v2.0.0' });
    await node.data('POST', 'back/data/a', { is: 'kept' });
    // A request in flight delays the real start until both trials have ended.
    const release = plugin.hold('slow');
    const slow = runScript(node, 'back', [{ do: 'point', key: 'slow' }]);
    await waitForPoint(plugin, 'slow');
    const tuned = node.call('POST', 'sys/mounts/back/tune', { body: { plugin_version: 'v2.0.0' } });
    await waitForPoint(next, 'cleanup', 2);
    next.failAt('setup');
    release();
    await slow;
    expect(await tuned).toMatchObject({
      status: 409,
      text: expect.stringMatching(/the change is recorded.*tune plugin_version back/),
    });
    expect(await readStatus(node, 'back/')).toMatchObject({ state: 'failed' });
    await node.data('POST', 'sys/mounts/back/tune', { plugin_version: 'v1.0.0' });
    expect(await node.data('GET', 'back/data/a')).toEqual({ is: 'kept' });
    expect(await readStatus(node, 'back/')).toMatchObject({ state: 'running', version: 'v1.0.0', reason: '' });
  });

  it('restarts on a reload, and reports a failed initialization and a missing binary', async () => {
    const plugin = await directory.mount(node, 'again');
    const pids = [getInstancePid(plugin)];
    await node.data('POST', 'sys/plugins/reload/backend', { mounts: ['again'] });
    pids.push(getInstancePid(plugin));
    plugin.failAt('initialize');
    await node.data('POST', 'sys/plugins/reload/backend', { plugin: 'again' });
    expect([...pids, getInstancePid(plugin)].map(isAlive)).toEqual([false, false, true]);
    expect(await readStatus(node, 'again/')).toMatchObject({
      state: 'running',
      reason: expect.stringContaining('initialization failed'),
    });
    rmSync(plugin.file.path);
    await expect(node.data('POST', 'sys/plugins/reload/backend', { plugin: 'again' })).rejects.toThrow('400');
    await node.data('GET', 'again/echo');
    expect((await node.data('GET', 'sys/plugins/status'))['nodes']).toMatchObject([{ missing: [{ name: 'again' }] }]);
    await runScript(node, 'again', [{ do: 'crash' }]).catch(() => undefined);
    await expect(node.data('GET', 'again/echo')).rejects.toThrow(/503.*is not running/);
    expect((await node.call('GET', 'sys/metrics?format=prometheus')).text).toMatch(
      /^lockstep_plugin_mounts\{state="failed".*\} 1$/m,
    );
    await node.data('DELETE', 'sys/mounts/again');
  });
});

describe('namespaces', () => {
  it('runs a plugin only while the namespace may use it, within its storage quota', async () => {
    const plugin = await directory.register(node, 'tenant');
    await node.data('POST', 'sys/namespaces/team', {});
    await expect(node.data('POST', 'team/sys/mounts/p', { type: 'tenant' })).rejects.toThrow(/400.*not supported/);
    await node.data('POST', 'sys/config/namespace-access/team', { plugins: ['tenant'] });
    await node.data('POST', 'team/sys/mounts/p', { type: 'tenant' });
    await node.data('POST', 'sys/quotas/namespace/team', { max_storage_bytes: 100_000 });
    const steps = [
      { do: 'put', key: 'a', value: 'x', repeat: 50_000 },
      { do: 'put', key: 'b', value: 'x', repeat: 50_000 },
    ] as const;
    expect(await runScript(node, 'team/p', steps)).toEqual([null, { error: expect.stringContaining('quota') }]);
    const rootEntity = String((await node.data('POST', 'identity/entity', { name: 'outside' }))['id']);
    expect(await runScript(node, 'team/p', [{ do: 'entity', key: rootEntity }])).toEqual([null]);

    await node.data('POST', 'sys/config/namespace-access/team', { plugins: [] });
    await expect(node.data('GET', 'team/p/echo')).rejects.toThrow(/400.*may not use the plugin/);
    await expect.poll(() => isAlive(getInstancePid(plugin))).toBe(false);
    await node.data('POST', 'sys/config/namespace-access/team', { plugins: ['tenant'] });
    await node.data('GET', 'team/p/echo');
  });

  it('stops with a lock, and still revokes leases then and when the namespace is deleted', async () => {
    const plugin = await directory.register(node, 'locked');
    await node.data('POST', 'sys/namespaces/shop', {});
    await node.data('POST', 'sys/config/namespace-access/shop', { plugins: ['locked'] });
    await node.data('POST', 'shop/sys/mounts/p', { type: 'locked' });
    await waitForPoint(plugin, 'rollback');
    for (const role of ['first', 'second']) await node.data('POST', `shop/p/creds/${role}`, {});
    await node.data('POST', 'sys/namespaces/api-lock/lock/shop', {});
    await expect.poll(() => isAlive(getInstancePid(plugin))).toBe(false);
    await node.data('PUT', 'shop/sys/leases/revoke-prefix/p/creds/first', { sync: true });
    expect(plugin.listUsers()).toEqual([expect.stringMatching(/^second/)]);
    await node.data('POST', 'sys/namespaces/api-lock/unlock/shop', {});
    await node.data('DELETE', 'sys/namespaces/shop');
    await expect.poll(() => plugin.listUsers()).toEqual([]);
    await expect.poll(() => isAlive(getInstancePid(plugin))).toBe(false);
    expect(await readStatus(node, 'shop/p/')).toBeUndefined();
  });
});

it('reports on a plugin path without calling the plugin', async () => {
  const plugin = await directory.mount(node, 'reported');
  await directory.mount(node, 'people', { type: 'auth' });
  const token = await createToken(node, 'path "reported/creds/*" { capabilities = ["read"] }');
  expect((await node.call('GET', 'reported/creds/web', { token })).status).toBe(200);
  const { body } = await node.call('POST', 'auth/people/login/ann', { token: '', body: { password: 'correct' } });
  expect(JSON.stringify(await node.data('GET', 'sys/access/path?path=reported/creds/web'))).toContain('policy-');
  await node.data('POST', 'sys/access/principal', { name: Object(body['auth']).entity_id });
  await node.data('GET', 'sys/access/unused');
  await node.data('POST', 'sys/access/impact', {
    changes: [
      { operation: 'delete', path: 'sys/mounts/reported' },
      { operation: 'write', path: 'reported/creds/web' },
    ],
  });
  expect(countPoints(plugin, 'user-created')).toBe(1);
});

it('stops every plugin after a restore, until an operator resumes, and then serves the restored entries', async () => {
  await using cluster = await TestCluster.start({ isInProcess: true, settings: directory.settings });
  const restored = cluster.first;
  const plugin = await directory.mount(restored, 'saved');
  await restored.data('POST', 'saved/data/a', { is: 'saved' });
  await restored.data('POST', 'saved/creds/saved', {});
  const { bytes: snapshot } = await restored.call('GET', 'sys/storage/raft/snapshot');
  await restored.data('POST', 'saved/data/a', { is: 'lost' });
  await restored.client.write('sys/storage/raft/snapshot', snapshot);
  await expect(restored.data('GET', 'saved/data/a')).rejects.toThrow(/400.*lease resume/);
  await expect.poll(() => isAlive(getInstancePid(plugin))).toBe(false);
  await restored.data('POST', 'sys/leases/resume', {});
  expect(await restored.data('GET', 'saved/data/a')).toEqual({ is: 'saved' });
  await restored.data('PUT', 'sys/leases/revoke-prefix/saved/creds', { sync: true });
  expect(plugin.listUsers()).toEqual([]);
});

it('sends the rollback request every minute, and stops the plugin while the node is sealed', async () => {
  const plugin = await directory.mount(node, 'periodic');
  node.advance(60_000);
  await waitForPoint(plugin, 'rollback', 2);
  await node.data('PUT', 'sys/seal');
  await expect.poll(() => isAlive(getInstancePid(plugin))).toBe(false);
});
