import { readTokenRecordByValue } from '@lockstep/auth/token/lookup';
import { Secret } from '@lockstep/contract/secret';
import { ContainmentScanner } from '@lockstep/server/features/containment/scanner';
import { clusterMounts } from '@lockstep/storage/mounts';
import { expect, onTestFinished, test } from 'vitest';
import { openRestoreTestNode } from '../../support/restoring-node.fixture.ts';
import { createUseFlush } from '../../support/recorded-node.fixture.ts';

test('older tokens match by entity and parent, also after the restore of a snapshot from before the upgrade', async () => {
  const old = await openRestoreTestNode();
  onTestFinished(old.close);
  const { runtime, consensus } = old.node;
  const write = (path: string, data = {}) => old.ask({ operation: 'write', path, data });
  const create = async (token: string, path: string): Promise<string> =>
    (await old.node.send({ operation: 'write', path: `auth/token/${path}`, token })).auth?.clientToken ?? '';
  const works = (token: string): Promise<boolean> =>
    old.node.send({ operation: 'read', path: 'auth/token/lookup-self', token }).then(
      () => true,
      () => false,
    );
  await write('sys/policy/tokens', { policy: 'path "auth/token/*" { capabilities = ["update"] }' });
  await write('sys/auth/hosts', { type: 'approle' });
  await write('auth/hosts/role/web', { role_id: 'web', token_policies: 'tokens' });
  const login = { role_id: 'web', secret_id: (await write('auth/hosts/role/web/secret-id')).data?.['secret_id'] };
  const token = (await write('auth/hosts/login', login)).auth?.clientToken ?? '';
  const [child, orphan] = [await create(token, 'create'), await create(token, 'create-orphan')];
  for (const value of [token, child])
    expect(readTokenRecordByValue(runtime.state(clusterMounts.token), Secret.fromText(value))).toMatchObject({
      links: [],
      loginRole: '',
    });
  await expect(write('sys/containment/contain', { principal: 'hosts/web' })).rejects.toThrow('upgrade finish');
  const snapshot = await old.save();
  await write('sys/cluster/upgrade');
  const newOrphan = await create(child, 'create-orphan');
  await write('sys/containment/contain', { principal: token });
  expect(await Promise.all([child, newOrphan, orphan].map(works))).toEqual([false, false, true]);
  await write('sys/containment/contain', { principal: 'hosts/web' });
  const readStatus = async (): Promise<unknown> =>
    (await write('sys/containment/status', { principal: 'hosts/web' })).data;
  expect(await readStatus()).toMatchObject({ is_resolved: false, scan_time: null, evidence: { is_complete: false } });

  await old.restore(snapshot);
  expect(await Promise.all([token, child].map(works))).toEqual([false, false]);
  await expect(write('auth/hosts/login', login)).rejects.toThrow('permission denied');
  expect((await old.ask({ operation: 'read', path: 'sys/containment' })).data?.['containments']).toHaveLength(2);
  await write('sys/cluster/upgrade');
  const scanner = new ContainmentScanner({
    runtime,
    flushMembers: createUseFlush(runtime, consensus),
  });
  expect([await scanner.run(new AbortController().signal), await scanner.run(new AbortController().signal)]).toEqual([
    true,
    false,
  ]);
  expect(await readStatus()).toMatchObject({
    is_resolved: false,
    revoked: { tokens: 2, secret_ids: 1 },
    evidence: { problems: expect.arrayContaining([expect.stringContaining('no origin were not revoked')]) },
  });
});
