import { createRouteFactory, defineEngine } from '@lockstep/contract/engine';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { NestedRequests } from '@lockstep/server/request/nested-requests';
import { clusterMounts } from '@lockstep/storage/mounts';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { observeHost } from '../namespaces/tenants.fixture.ts';

test('commits the nested writes of a route without facts of its own, once for an idempotency key', async () => {
  const observed = observeHost();
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const runtime = observed.runtime();
  const route = createRouteFactory<SystemFact>().reviewed({
    operation: 'write',
    path: 'entity',
    summary: 'Create an entity',
    fields: {},
    handle: async (call) => {
      const requests = new NestedRequests(runtime, call);
      await requests.write('identity/entity', {});
      return { parentFacts: await requests.finish(), reply: {} };
    },
  });
  const engine = defineEngine({
    kind: 'nested',
    description: 'nested writes',
    facts: systemFacts,
    routes: [route],
    apply: () => undefined,
  });
  const mounts = [{ path: 'sys/nested/', id: clusterMounts.system, engine }, ...runtime.features.mounts];
  Object.assign(runtime.features, { mounts });
  const send = () => node.call('POST', 'sys/nested/entity', { headers: { 'idempotency-key': 'one-nested-write' } });
  expect([await send(), await send()]).toMatchObject([{ status: 204 }, { status: 204 }]);
  expect((await node.call('GET', 'identity/entity/id?list=true')).body).toHaveProperty('data.keys.length', 1);
});
