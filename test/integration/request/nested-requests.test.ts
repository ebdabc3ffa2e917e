import { type Call, createRouteFactory, type Decision, defineEngine } from '@lockstep/contract/engine';
import { type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { NestedRequests } from '@lockstep/server/request/nested-requests';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { clusterMounts } from '@lockstep/storage/mounts';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';

/** Starts a node on which `handle` serves `sys/nested/entity`. */
async function startNode(handle: (runtime: Runtime, call: Call) => Promise<Decision<SystemFact>>) {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const { runtime } = node;
  const route = createRouteFactory<SystemFact>().reviewed({
    operation: 'write',
    path: 'entity',
    summary: 'Create an entity',
    fields: {},
    handle: (call) => handle(runtime, call),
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
  return node;
}

async function writeEntity(runtime: Runtime, call: Call, data = {}): Promise<Decision<SystemFact>> {
  const requests = new NestedRequests(runtime, call);
  await requests.write('identity/entity', data);
  return { parentFacts: await requests.finish(), reply: {} };
}

test('decides nested writes again if a key that they read has changed', async () => {
  let runs = 0;
  const node = await startNode(async (runtime, call) => {
    const decision = await writeEntity(runtime, call, { name: 'ann' });
    if (++runs === 1) await node.data('POST', 'identity/entity', { name: 'ann' });
    return decision;
  });
  await node.data('POST', 'sys/nested/entity');
  expect((await node.call('GET', 'identity/entity/id?list=true')).body).toHaveProperty('data.keys.length', 1);
});

test('commits the nested writes of an effect', async () => {
  const node = await startNode(async (runtime) => ({ effect: (call) => writeEntity(runtime, call), reply: {} }));
  await node.data('POST', 'sys/nested/entity');
  expect((await node.call('GET', 'identity/entity/id?list=true')).body).toHaveProperty('data.keys.length', 1);
});

test('commits the nested writes of a route without facts of its own, once for an idempotency key', async () => {
  const node = await startNode(writeEntity);
  const send = () => node.call('POST', 'sys/nested/entity', { headers: { 'idempotency-key': 'one-nested-write' } });
  expect([await send(), await send()]).toMatchObject([{ status: 204 }, { status: 204 }]);
  expect((await node.call('GET', 'identity/entity/id?list=true')).body).toHaveProperty('data.keys.length', 1);
});
