import { NamespaceId } from '@lockstep/contract/ids';
import { cacheEvictionIntervalMs } from '@lockstep/server/limits';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { expect, onTestFinished, test } from 'vitest';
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
  const [idleValue, idleAcl, usedValue, usedAcl] = [
    readValue('idle'),
    compile('deleted'),
    readValue('used'),
    compile('used'),
  ];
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
