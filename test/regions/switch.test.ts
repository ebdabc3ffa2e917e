// Switches between two regions of three nodes, first without faults and then with a fault at each step.
import type { Client } from '@lockstep/client/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KvRegisterWorkload } from '../faults/chaos/register-load.ts';
import { requestOrThrow } from '../faults/grants/request-or-throw.ts';
import { pause, pickRandom } from '../support/wait.ts';
import { RegionCluster } from './region-cluster.fixture.ts';
import type { RegionNode } from './region-node.fixture.ts';
import { WriteLoad } from './write-load.fixture.ts';

let cluster: RegionCluster;
let primary = 'east';

beforeAll(async () => {
  cluster = await RegionCluster.start();
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
});

const getStandby = (): string => (primary === 'east' ? 'west' : 'east');

/** Runs `action` once the standby is ready, and waits until the standby has become the primary. */
async function switchRegions(action: (target: string) => Promise<unknown>): Promise<void> {
  const target = getStandby();
  const client = cluster.openClient(target);
  await cluster.waitUntil(`all of ${target} to be ready`, async () => {
    const outcome = await client.request('write', 'sys/regions/switch', { region: target, dry_run: true });
    return outcome.kind === 'applied' && Object(outcome.data).ready_members.length === 3;
  });
  await action(target);
  await cluster.waitUntilSettled(target);
  primary = target;
}

test('a switch fails no write in either region, and loses none', async ({ annotate }) => {
  const pauses: number[] = [];
  for (let round = 0; round < 4; round++) {
    await using east = new WriteLoad(cluster.openClient('east'), 2, 20);
    await using west = new WriteLoad(cluster.openClient('west'), 2, 20);
    await switchRegions((target) => cluster.run(`lockstep region switch ${target}`));
    for (const load of [east, west]) {
      await load.stop();
      expect(load.failures).toEqual([]);
      expect(await load.findLost(cluster.openClient(primary))).toEqual([]);
    }
    pauses.push(Math.max(east.measureLongestPauseMs(), west.measureLongestPauseMs()));
  }
  await annotate(`longest pause of a region's writes in each switch: ${pauses.join(', ')} ms`);
});

test('the primary writes while the standby is cut off, and the standby catches up unaided', async () => {
  cluster.network.cut();
  await using load = new WriteLoad(cluster.openClient(primary, { fallbackAddresses: [] }), 4, 20);
  await cluster.waitUntil('a reported lag', async () => {
    const { data } = await requestOrThrow(cluster.openClient(primary), ['read', 'sys/regions']);
    const standby = [data['regions']]
      .flat()
      .map(Object)
      .find(({ role }) => role === 'standby');
    return standby.lag_seconds >= 10 && standby.lag_entries > 0;
  });
  await load.stop();
  cluster.network.heal();
  expect(load.failures).toEqual([]);
  expect(await load.findLost(cluster.openClient(getStandby(), { fallbackAddresses: [], attemptsMax: 100 }))).toEqual(
    [],
  );
});

/** Each fault takes the node that has begun a step, and returns a function that ends the fault. */
const faults: { readonly [name: string]: (leader: RegionNode, target: string) => Promise<() => void> } = {
  'the leader is killed': async (leader) => {
    await leader.stop('SIGKILL');
    return () => leader.start();
  },
  'the new primary is killed': async (_leader, target) => {
    await Promise.all(cluster.listNodes(target).map((node) => node.stop('SIGKILL')));
    return () => cluster.listNodes(target).forEach((node) => node.start());
  },
  'the leader is isolated': async (leader) => {
    cluster.network.isolate(leader.name);
    return () => cluster.network.heal();
  },
  'the link is cut': async () => {
    cluster.network.cut();
    return () => cluster.network.heal();
  },
};

/** Long enough for an election. */
const faultDurationMs = 4_000;

test.for(
  ['promote', 'transfer', 'switch'].flatMap((step) =>
    Object.entries(faults).map(([name, inject]) => ({ step, name, inject })),
  ),
)('histories are linearizable if $name in the step $step', async ({ step, inject }, { annotate }) => {
  await using registers = startRegisterLoad();
  await switchRegions(async (target) => {
    const begun = cluster.waitForLine(new RegExp(`"autopilot-step".*"step":"${step}"`));
    await requestOrThrow(cluster.openClient(primary), ['write', 'sys/regions/switch', { region: target }]);
    const leader = await begun;
    // A step takes one or two round trips, so the fault can precede or follow its commit.
    await pause(Math.random() * 160);
    const repair = await inject(leader, target);
    await pause(faultDurationMs);
    repair();
  });
  await registers[Symbol.asyncDispose]();
  expect(await registers.workload.readAll(cluster.openClient(primary), 4)).toBe(0);
  const { violations, operations } = registers.workload.check();
  expect(violations).toEqual([]);
  expect(cluster.nodes.flatMap(({ exits }) => exits)).toEqual([]);
  await annotate(`${operations} operations, of which ${registers.workload.counts.unknown} have an unknown outcome`);
});

let loadCount = 0;

/** Sends reads, writes and check-and-sets to each node, without retries. */
function startRegisterLoad(): AsyncDisposable & { readonly workload: KvRegisterWorkload } {
  const workload = new KvRegisterWorkload(Math.random, `secret/data/registers-${loadCount++}`);
  const options = { fallbackAddresses: [], attemptsMax: 1, deadlineMs: 3_000, idempotencyKeys: 'none' } as const;
  const clients: readonly Client[] = cluster.nodes.map(({ region, address }) =>
    cluster.openClient(region, { ...options, addresses: [address], learnMembers: false }),
  );
  const stopping = new AbortController();
  const run = async (): Promise<void> => {
    for (; !stopping.signal.aborted; await pause(40)) await workload.runOnce(pickRandom(clients, Math.random));
  };
  const loops = Promise.all(Array.from({ length: 8 }, run));
  return {
    workload,
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await loops;
    },
  };
}
