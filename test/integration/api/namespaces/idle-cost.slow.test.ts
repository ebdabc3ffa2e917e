import { StateDb } from '@lockstep/storage/state-db';
import { afterAll, expect, test, vi } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

/** Any read per namespace already shows with this many. */
const namespaceCount = 100;

let node: TestNode;
afterAll(() => node.close());

/**
 * Restarts the node, and returns the distinct keys and ranges that it reads to start, become leader, sweep and report
 * metrics.
 */
async function listIdleReads(): Promise<readonly string[]> {
  await node.stop();
  const reads = new Set<string>();
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its receiver below.
  const { mountState } = StateDb.prototype;
  const spy = vi.spyOn(StateDb.prototype, 'mountState').mockImplementation(function recordReads(this: StateDb, mount) {
    const state = mountState.call(this, mount);
    const record = (key: string): string => {
      reads.add(`${mount} ${key}`);
      return key;
    };
    return {
      get: (key) => state.get(record(key)),
      rewoundMs: state.rewoundMs,
      version: (key) => state.version(record(key)),
      keys: async (range) => {
        record(`${range.prefix}*`);
        return (await state.keys(range)).map(record);
      },
    };
  });
  await node.start();
  await waitUntil(async () => reads.has('namespace sweep/*') && reads.has('host wake/*'));
  expect((await node.call('GET', 'sys/metrics')).status).toBe(200);
  spy.mockRestore();
  return [...reads].sort();
}

test('start, election and idle time read as many keys with many namespaces as with one', async () => {
  node = await startTestNode();
  const root = node.client;
  const create = async (name: string): Promise<void> => {
    await root.write(`sys/namespaces/${name}`);
    await root.write(`${name}/sys/mounts/kv`, { type: 'kv-v2' });
    await root.write(`${name}/kv/data/a`, { data: { a: 'b' } });
  };
  await create('first');
  const withOne = await listIdleReads();
  await Promise.all(
    Array.from({ length: 20 }, async (_, worker) => {
      for (let at = worker; at < namespaceCount; at += 20) await create(`n${at}`);
    }),
  );
  const withMany = await listIdleReads();
  // Periodic jobs of the root namespace may or may not have run yet, so only their total is bounded.
  const concernsNamespaces = (read: string): boolean => /^(?:namespace |\S+\.)/.test(read);
  expect(withMany.filter(concernsNamespaces)).toEqual(withOne.filter(concernsNamespaces));
  expect(withMany.length).toBeLessThan(withOne.length + 10);
});
