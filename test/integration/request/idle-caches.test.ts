import { NamespaceId, TimeMs } from '@lockstep/contract/ids';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { ResultCache } from '@lockstep/server/features/workloads/delivery/result-cache';
import { createRequesterCall } from '@lockstep/server/request/nested-requests';
import { cacheEvictionIntervalMs } from '@lockstep/server/request/runtime/runtime';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { assert, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';

test('a node evicts the cached values and ACLs that it no longer uses, and keeps the others', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  for (const name of ['used', 'idle'])
    await node.data('POST', `sys/policies/acl/${name}`, { policy: 'path "a" { capabilities = ["read"] }' });
  const state = node.runtime.state(rootNamespaceMounts.policy);
  const keys = await state.keys({ prefix: '', limit: 100 });
  const readValue = (name: string) => state.get(keys.find((key) => key.endsWith(name)) ?? '');
  const compile = (name: string) => node.runtime.acls.compile(NamespaceId(''), state, [name]);
  const idleValue = readValue('idle');
  const idleAcl = compile('deleted');
  const usedValue = readValue('used');
  const usedAcl = compile('used');
  for (let round = 0; round < 2; round++) {
    node.advance(cacheEvictionIntervalMs);
    await node.data('GET', 'auth/token/lookup-self');
    expect(readValue('used')).toBe(usedValue);
    expect(compile('used')).toBe(usedAcl);
  }
  expect(readValue('idle')).toEqual(idleValue);
  expect.soft(readValue('idle')).not.toBe(idleValue);
  expect.soft(compile('deleted')).not.toBe(idleAcl);
});

test('a node evicts the results of deliveries that it no longer uses, and keeps the others', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const cache = new ResultCache(node.runtime);
  const getResult = (key: string) => cache.get(key, () => ({ isReusable: true }));
  const idle = getResult('idle');
  const used = getResult('used');
  for (let round = 0; round < 2; round++) {
    node.advance(cacheEvictionIntervalMs);
    await node.data('GET', 'auth/token/lookup-self');
    expect(getResult('used')).toBe(used);
  }
  expect(getResult('idle')).not.toBe(idle);
});

test('a later result shares the dependencies of the results in use, but not those of evicted ones', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const cache = new ResultCache(node.runtime);
  const getDependency = (resultKey: string, stateKey: string) =>
    cache.get(resultKey, () => {
      node.runtime.state(rootNamespaceMounts.policy).get(stateKey);
      return { isReusable: true };
    }).dependencies[0];
  const idle = getDependency('first idle', 'idle');
  const used = getDependency('first used', 'used');
  for (let round = 0; round < 2; round++) {
    await node.data('POST', 'sys/policies/acl/other', { policy: `path "${round}" { capabilities = ["read"] }` });
    node.advance(cacheEvictionIntervalMs);
    await node.data('GET', 'auth/token/lookup-self');
    expect(getDependency('first used', 'used')).toBe(used);
  }
  expect.soft(getDependency('later used', 'used')).toBe(used);
  expect.soft(getDependency('later idle', 'idle')).not.toBe(idle);
});

test('an idle issuer keeps its CRL, which can have a million entries', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  await node.data('POST', 'sys/mounts/pki', { type: 'pki' });
  await node.data('POST', 'pki/root/generate/internal', { common_name: 'root', key_type: 'ec' });
  await node.data('POST', 'pki/config/crl', { auto_rebuild: true, expiry: '87600h' });
  const before = await node.data('GET', 'pki/cert/crl');
  for (let round = 0; round < 2; round++) {
    node.advance(cacheEvictionIntervalMs);
    await node.data('GET', 'auth/token/lookup-self');
  }
  // Each ECDSA signature differs.
  expect(await node.data('GET', 'pki/cert/crl')).toEqual(before);
});

test('a node closes the resources of a disabled mount, and keeps the others', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const job = { now: TimeMs(0), signal: new AbortController().signal };
  const closed: string[] = [];
  for (const name of ['kept', 'disabled']) {
    await node.data('POST', `sys/mounts/${name}`, { type: 'database' });
    const mount = findMountByPath(node.runtime.state(rootNamespaceMounts.system), name);
    assert(mount !== undefined);
    createRequesterCall(node.runtime, { job }, mount.view).keep('test', () => ({
      close: async () => void closed.push(name),
    }));
  }
  await node.data('DELETE', 'sys/mounts/disabled');
  await expect
    .poll(async () => {
      node.advance(cacheEvictionIntervalMs);
      await node.data('GET', 'auth/token/lookup-self');
      return closed;
    })
    .toEqual(['disabled']);
});
