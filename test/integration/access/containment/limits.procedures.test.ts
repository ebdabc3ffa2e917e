import { randomUUID } from 'node:crypto';
import { readContainmentCounter } from '@lockstep/auth/token/containment/records';
import { containmentCodec } from '@lockstep/auth/token/facts.generated';
import { readRetirement } from '@lockstep/auth/token/containment/retirements';
import { NamespaceId } from '@lockstep/contract/ids';
import { derivePrincipal } from '@lockstep/contract/provenance';
import { getStore, toFactRecord } from '@lockstep/server/features/access/containment/store';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { getAt } from '../../../support/get-at.ts';
import { openRestoreTestNode } from '../../../support/restoring-node.fixture.ts';
import { adminPolicy } from '../../../support/tenants.fixture.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';
import { createShopTenant, createTeam, job, manageServices } from '../../workloads/services/team.fixture.ts';

test('reserves half of the blocks for the root namespace, and a restore carries all of them', async () => {
  const { node, ask, save, restore, close } = await openRestoreTestNode();
  onTestFinished(close);
  const write = (path: string, data = {}) => ask({ operation: 'write', path, data });
  const contain = (namespace: string, name: string) =>
    write(`${namespace}sys/containment/contain`, { principal: `spiffe-id:spiffe://example.org/${name}` });
  const fill = async (tenant: string, count: number): Promise<void> => {
    for (let done = 0; done < count; done += 1000) {
      const facts = Array.from({ length: Math.min(1000, count - done) }, (_, at) => {
        const block = {
          key: `root/${tenant}${100_000 + done + at}`,
          principals: [`:e:${randomUUID()}`],
          blockedMs: 2 ** 40,
        };
        return toFactRecord(node.runtime, {
          ...containmentCodec.initial,
          ...block,
          type: 'containmentStarted',
          kind: 'entity',
          tenant,
        });
      });
      await node.runtime.recordFacts({ facts, expects: [] }, performance.now() + waitTimeoutMs);
    }
  };
  await write('sys/namespaces/limited');
  await write('limited/sys/policies/acl/admin', { policy: adminPolicy });
  const token = String(getAt(await write('limited/auth/token/create', { policies: ['admin'] }), 'auth.clientToken'));
  const containAsTenant = (name: string) =>
    node.send({
      operation: 'write',
      path: 'limited/sys/containment/contain',
      data: { principal: `spiffe-id:spiffe://example.org/${name}` },
      token,
    });
  const snapshot = await save();
  await fill('peer', 9_999);
  await containAsTenant('a');
  await expect(containAsTenant('b')).rejects.toThrow('at most 20000 blocks');
  // The node starts from the recording, which has blocks of its own.
  await fill('root', 9_999 - readContainmentCounter(getStore(node.runtime), 'blocks/root'));
  await contain('limited/', 'a');
  await restore(snapshot);
  await expect(contain('', 'b')).rejects.toThrow('at most 20000 blocks');
  await contain('limited/', 'a');
});

test('a team that creates and deletes services leaves room for other teams and for hosts', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const root = node.client;
  const { admin, team } = await createShopTenant(root, 'shop');
  const { runtime } = node;
  const tenant = String(await root.read('sys/namespaces/shop', 'data.id'));
  const other = await createTeam(admin, 'other', manageServices);
  for (const name of ['old', 'kept']) await team.write(`sys/services/shop-${name}`, { owner: 'shop', runs_on: job });
  await team.send('DELETE', 'sys/services/shop-old');
  const first = readRetirement(getStore(runtime), derivePrincipal(NamespaceId(tenant), 'login', 'shop-old'));
  const retirement = { ...(first ?? expect.unreachable()), type: 'principalRetired' } as const;
  for (let done = 0; done < 34_000; done += 1000) {
    const facts = Array.from({ length: 1000 }, () => toFactRecord(runtime, { ...retirement, principal: randomUUID() }));
    await runtime.recordFacts({ facts, expects: [] }, performance.now() + waitTimeoutMs);
  }
  await expect(team.write('sys/services/shop-orders', { owner: 'shop', runs_on: job })).rejects.toThrow('too many');
  await other.write('sys/services/shop-other', { owner: 'other', runs_on: job });
  await team.send('DELETE', 'sys/services/shop-kept');
  await root.with({ namespace: 'shop' }).write('sys/services/shop-orders', { owner: 'shop', runs_on: job });
  await admin.write('sys/hosts/groups/web/invite', { name: 'web-1' });
});
