// Restores snapshots that 0.1.0-rc.1 has saved. testdata/rc.1/README.md describes their contents.
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rc1FactVersion } from '@lockstep/contract/fact-version';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { findMountByPath, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts, getNamespaceMounts } from '@lockstep/storage/mounts';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { enrollHost } from '../services/diagnosis.fixture.ts';
import { job, logInOnHost } from '../services/team.fixture.ts';

const folder = join(import.meta.dirname, 'testdata/rc.1');
const keys = JSON.parse(readFileSync(join(folder, 'keys.json'), 'utf8'));

/** Starts a new cluster at the time of the snapshots, so that their CAs are still valid. */
async function startCluster(): Promise<TestCluster> {
  const cluster = await TestCluster.create({ isInProcess: true });
  onTestFinished(() => cluster.close());
  writeFileSync(join(cluster.directory, 'seal.key'), Buffer.from(keys.staticKey, 'hex'));
  cluster.advance(keys.savedMs + 60_000 - Date.now());
  await cluster.start();
  return cluster;
}

async function restore(node: TestNode, name: string): Promise<void> {
  const response = await fetch(`${node.http}/v1/sys/storage/raft/snapshot-force`, {
    method: 'POST',
    headers: { 'X-Vault-Token': node.rootToken },
    body: readFileSync(join(folder, name)),
  });
  if (!response.ok) throw new Error(await response.text());
}

/** Lists the keys of the token store and of the mounts in a namespace. */
async function listStorageKeys({ runtime }: TestNode, namespace: NamespaceId): Promise<readonly string[]> {
  const { mounts } = readMountTable(runtime.state(getNamespaceMounts(namespace).system));
  const ids = [clusterMounts.token, ...mounts.map(({ id }) => MountId(id))];
  return (await Promise.all(ids.map((id) => runtime.state(id).keys({ prefix: '', limit: 1_000 })))).flat();
}

test('restores the blocks and services, and deletes the hashes of passwords and values', async () => {
  const node = (await startCluster()).first;
  await restore(node, 'plain-static.snap');
  node.rootToken = keys.rootToken;
  await node.waitUntilServing();
  const admin = new Session(node, node.rootToken, 'acme');
  const logIn = (user: string) =>
    admin.as('').writeFor('auth.client_token', `auth/userpass/login/${user}`, { password: 'correct horse' });
  await expect(logIn('ann')).rejects.toThrow();
  const bob = admin.as(await logIn('bob'));
  expect(await admin.write('sys/containment/status', { principal: 'ann' })).toMatchObject({
    data: { containment: { state: 'contained' }, replace: { items: [{ path: 'secret/data/shop/orders' }] } },
  });
  const service = await logInOnHost(await enrollHost(admin, 'web-2', []), 'web', 'shop-orders');
  expect(await service.read('data.data.key', 'secret/data/shop/orders')).toBe('one');
  const env = { API: 'secret/shop/copy' };
  await bob.write('sys/services/shop-orders', { owner: 'shop-web', runs_on: { hosts: 'web' }, env });
  expect(await service.read('data.data.key', 'secret/data/shop/copy')).toBe('one');
  expect(await admin.status('DELETE', 'sys/policies/acl/service/shop-job')).toBe(400);

  await expect.poll(() => node.runtime.factVersion).toBe(rc1FactVersion + 1);
  const stored = await listStorageKeys(
    node,
    NamespaceId(String((await node.data('GET', 'sys/namespaces/acme'))['id'])),
  );
  expect(stored).toContain('role/ann');
  expect(stored.filter((key) => /^(password-history|containment-item|copies)\//.test(key))).toEqual([]);
});

test('refuses a snapshot with a suspended service or an edited object, names them, and changes nothing', async () => {
  const node = (await startCluster()).first;
  const problems = [
    'acme/auth/approle/role/hosts-web was edited in secret_id_bound_cidrs',
    'acme/auth/spiffe/role/service-shop-orders was edited in token_bound_cidrs',
    'acme/pki/roles/service-shop-pod was deleted',
    'acme/policies/acl/service/shop-gone has a retained edit',
    'acme/sys/policies/acl/service/shop-job was edited',
    'acme/sys/services/shop-free is suspended',
  ];
  await expect(restore(node, 'edited-static.snap')).rejects.toThrow(`0.1.0-rc.1: ${problems.join('; ')}. Nothing`);
  // The leader cannot check this file, because only key shares decrypt it.
  await expect(restore(node, 'edited-shares.snap')).rejects.toThrow('--force --verify');
  expect(node.runtime.restoredIndex).toBe(0);
});

test('deletes the digest of an imported password that was replaced', async () => {
  const node = (await startCluster()).first;
  await restore(node, 'root-static.snap');
  node.rootToken = keys.secondRootToken;
  await node.waitUntilServing();
  await expect.poll(() => node.runtime.factVersion).toBe(rc1FactVersion + 1);
  const { view } = findMountByPath(node.runtime.state(clusterMounts.system), 'auth/userpass/') ?? expect.unreachable();
  const stored = Buffer.from(node.runtime.state(view.id).get('role/mia') ?? expect.unreachable());
  const formerHash = '$2a$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy';
  expect(stored.includes(hash('sha256', formerHash, 'base64url'))).toBe(false);
});

/** Restores `restricted-static.snap`, and returns two sessions. Returns undefined if the restore is refused, and names `name`. */
async function restoreUnlessNamed(name: string): Promise<{ admin: Session; member: Session } | undefined> {
  const node = (await startCluster()).first;
  try {
    await restore(node, 'restricted-static.snap');
  } catch (error) {
    expect(String(error)).toContain(name);
    return undefined;
  }
  node.rootToken = keys.secondRootToken;
  await node.waitUntilServing();
  const admin = new Session(node, node.rootToken);
  const token = await admin
    .as('')
    .writeFor('auth.client_token', 'auth/userpass/login/bob', { password: 'correct horse' });
  return { admin, member: admin.as(token) };
}

test("refuses or keeps a restriction of a host group's role", async () => {
  const restored = await restoreUnlessNamed('hosts-batch');
  if (restored === undefined) return;
  const { admin, member } = restored;
  await member.send('DELETE', 'sys/services/shop-batch');
  await member.write('sys/services/shop-batch', { owner: 'shop', runs_on: { hosts: 'batch' } });
  expect(await admin.read('data.secret_id_bound_cidrs', 'auth/approle/role/hosts-batch')).toEqual(['127.0.0.2/32']);
});

test("refuses or keeps a deny rule of a service's entity", async () => {
  const restored = await restoreUnlessNamed('shop-job');
  if (restored === undefined) return;
  const definition = { owner: 'shop', runs_on: job, env: { API: 'secret/shop/cards/key' } };
  await expect(restored.member.write('sys/services/shop-job', definition)).rejects.toThrow();
});

test('accepts a retained edit of a role whose mount was disabled', async () => {
  const node = (await startCluster()).first;
  await expect(restore(node, 'unmounted-static.snap')).resolves.toBeUndefined();
});
