import { expect, onTestFinished, test } from 'vitest';
import type { JsonObject } from '../client.ts';
import type { EndpointOptions } from './endpoint-list.ts';
import { EndpointPool, type JudgedResult } from './endpoint-pool.ts';
import type { ReadHealth } from './endpoint-prober.ts';
import { returnDelayMsMax } from './limits.ts';
import { learnedAddressesMax } from './endpoint-list.ts';

const at = (port: number): string => `https://127.0.0.1:${port}`;
const member = (port: number, region = ''): JsonObject => ({ api_address: at(port), region, keys_proven: true });

/** The pool is configured with node 1. `nodes` overrides the health of a node, by port. */
function open(members: readonly JsonObject[], options: Partial<EndpointOptions> = {}) {
  const cluster = { initialized: true, cluster_id: 'ours', members_index: 5, members };
  const nodes: { [port: number]: JsonObject | 'down' | 'hung' } = {};
  let nowMs = 0;
  const readHealth: ReadHealth = async ({ address }) => {
    const node = nodes[address.port] ?? {};
    if (node === 'hung') return await new Promise(() => undefined);
    if (node !== 'down' && node['isSlow'] === true) await new Promise(setImmediate);
    return node === 'down' ? undefined : { status: Number(node['status'] ?? 200), body: { ...cluster, ...node } };
  };
  const pool = new EndpointPool({ addresses: [at(1)], caPem: 'ca', ...options }, 'http', readHealth, () => nowMs);
  onTestFinished(() => pool.close());
  const wait = async (ms: number): Promise<number> => {
    nowMs += ms;
    await pool.select();
    await new Promise(setImmediate);
    return (await pool.select()).address.port;
  };
  const learn = async (): Promise<void> => {
    nowMs += 1_000;
    await pool.checkSilence(await pool.select());
  };
  /** Returns the port of the next request. */
  const fail = async (result: JudgedResult = { kind: 'not-sent' }): Promise<number> => {
    pool.record(await pool.select(), result);
    return await wait(1_000);
  };
  return { pool, cluster, nodes, learn, fail, wait };
}

test.each<[string, Partial<EndpointOptions>]>([
  ['learning is off', { learnMembers: false }],
  ['certificates are not verified', { skipVerify: true }],
  ['the node does not use TLS', { addresses: ['http://127.0.0.1:1'] }],
])('learns nothing if %s', async (_name, options) => {
  const { learn, fail } = open([member(2)], options);
  await learn();
  expect(await fail()).toBe(1);
});

test('ignores plaintext, malformed and surplus addresses', async () => {
  const { pool, cluster, learn } = open(
    ['http://127.0.0.1:2', 'a/b', null].map((api_address) => ({ ...member(2), api_address })),
  );
  await learn();
  expect(pool.size).toBe(1);
  cluster.members = Array.from({ length: 100 }, (_, index) => member(index + 2));
  await learn();
  expect(pool.size).toBe(1 + learnedAddressesMax);
});

test('never selects a learned address of another cluster, even if nothing else responds', async () => {
  const { nodes, learn, fail } = open([member(2), member(3)]);
  await learn();
  Object.assign(nodes, { 1: 'down', 2: { cluster_id: 'theirs' } });
  expect(await fail()).toBe(3);
  nodes[3] = { cluster_id: 'theirs', status: 503 };
  expect([await fail(), await fail(), await fail()]).toEqual([1, 1, 1]);
});

test('prefers a configured address, and returns to one of the same cluster', async () => {
  const { nodes, learn, fail, wait } = open([member(2)], { addresses: [at(1), at(3)] });
  await learn();
  expect([await fail(), await fail()]).toEqual([3, 2]);
  nodes[1] = { cluster_id: 'theirs' };
  expect([await wait(returnDelayMsMax), await wait(returnDelayMsMax)]).toEqual([2, 3]);
});

test('keeps its load balancer and its connections if only a request fails', async () => {
  const { pool, learn, fail } = open([member(2)]);
  let dropCount = 0;
  pool.onDrop(() => (dropCount += 1));
  await learn();
  expect([await fail({ kind: 'refused', code: 'unavailable' }), dropCount]).toEqual([1, 0]);
});

test('waits for the probe of its only address before it selects that address again', async () => {
  const { pool, nodes, learn, wait } = open([member(2)]);
  await learn();
  await wait(1_000);
  nodes[1] = { status: 474, isSlow: true };
  pool.record(await pool.select(), { kind: 'refused', code: 'unavailable' });
  expect((await pool.select()).address.port).toBe(2);
});

test('waits only once for a learned address that a firewall blocks', async () => {
  const { pool, nodes, learn, fail } = open([member(2)]);
  await learn();
  nodes[2] = 'hung';
  expect(await fail()).toBe(1);
  pool.record(await pool.select(), { kind: 'not-sent' });
  expect(await Promise.race([pool.select(), new Promise(setImmediate)])).toBe(pool.configured[0]);
});

test('leaves a node that does not respond, even if every caller gives up early', async () => {
  const { pool, nodes, wait } = open([], { addresses: [at(1), at(2)] });
  nodes[1] = 'down';
  pool.recordGiveUp(await pool.select());
  await expect.poll(() => wait(0)).toBe(2);
});

test('forgets a member that has left', async () => {
  const { pool, cluster, nodes, learn, fail, wait } = open([member(2), member(3)]);
  await learn();
  nodes[1] = 'down';
  expect(await fail()).toBe(2);
  cluster.members = [member(3)];
  await learn();
  expect([await wait(0), pool.size]).toEqual([3, 2]);
});

test.each([
  [4, 2],
  [6, 3],
])('takes the list of a removed node only if it is newer: index %i', async (members_index, port) => {
  const { nodes, learn, wait } = open([member(2)]);
  await learn();
  nodes[1] = { status: 530, members_index, members: [member(3)] };
  await learn();
  expect(await wait(0)).toBe(port);
});

test.each([
  [[], [3, 1, 3]],
  [[at(4)], [3, 4, 2]],
])('uses members of another region only with the fallback addresses %j', async (fallbackAddresses, ports) => {
  const { learn, fail } = open([member(2, 'west'), member(3)], { fallbackAddresses });
  await learn();
  expect([await fail(), await fail(), await fail()]).toEqual(ports);
});

test('uses saved members only with the addresses for which they were saved', async () => {
  const memberStore = {
    saved: '{',
    onChange: (text: string) => {
      memberStore.saved = text;
    },
  };
  await open([member(2)], { memberStore }).learn();
  expect(await open([], { memberStore }).fail()).toBe(2);
  expect(await open([], { memberStore, addresses: [at(9)] }).fail()).toBe(9);
  expect(await open([], { memberStore, learnMembers: false }).fail()).toBe(1);
});

test("learns a member only after it has proven the cluster's keys, and then keeps it", async () => {
  const memberStore = {
    saved: '',
    onChange: (text: string) => {
      memberStore.saved = text;
    },
  };
  const unproven = (port: number): JsonObject => ({ ...member(port), keys_proven: false });
  const { cluster, learn, fail } = open([unproven(2), member(3)], { memberStore });
  await learn();
  cluster.members = [unproven(2), unproven(3)];
  await learn();
  expect([await fail(), await open([], { memberStore }).fail()]).toEqual([3, 3]);
});

test('leaves a learned address that another cluster has taken, although it answers requests', async () => {
  const { pool, nodes, learn, fail, wait } = open([member(2), member(3)]);
  await learn();
  nodes[1] = 'down';
  expect(await fail()).toBe(2);
  nodes[2] = { cluster_id: 'theirs' };
  await fail({ kind: 'refused', code: 'denied' });
  pool.members.noteChange();
  await expect.poll(() => wait(0)).toBe(3);
});
