import type { TestNode } from '../../support/cluster/test-node.ts';
import type { ChaosHarness } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import type { LinkCondition } from '../../support/cluster/half-pipe.ts';
import { pause, pickRandom, shuffle } from '../../support/wait.ts';

const cut: LinkCondition = { kind: 'cut' };

/** Faults for network partitions and for slow, lossy, flapping or reset links. */
export const networkFaults: readonly Fault[] = [
  createIsolationFault('leader cut off', 'both', true),
  createIsolationFault('follower cut off', 'both', false),
  createIsolationFault('leader can only send', 'to', true),
  createIsolationFault('leader can only receive', 'from', true),
  createIsolationFault('follower can only send', 'to', false),
  createIsolationFault('follower can only receive', 'from', false),
  { name: 'halves', inject: (harness) => Promise.resolve(partitionInTwo(harness)) },
  { name: 'bridge', inject: async (harness) => partitionWithBridge(harness, await harness.cluster.waitForLeader()) },
  {
    name: 'ring',
    unavailable: ({ nodes }) => (nodes.length < 4 ? 'a ring of three nodes is fully connected' : undefined),
    inject: (harness) => Promise.resolve(partitionAsRing(harness)),
  },
  { name: 'flapping link', inject: async (harness) => flapLink(harness, await harness.cluster.waitForLeader()) },
  createAllLinksFault('delay', { kind: 'delay', ms: 20, spreadMs: 180 }, 'delayed'),
  createAllLinksFault('loss', { kind: 'loss', chance: 0.05, stallMs: 200 }, 'lost'),
  { name: 'resets', isMild: true, inject: (harness) => Promise.resolve(resetConnections(harness)) },
];

/** Creates a fault that cuts all links of one node, in one or both directions. */
function createIsolationFault(name: string, direction: 'to' | 'from' | 'both', isLeader: boolean): Fault {
  return {
    name,
    inject: async (harness) => {
      const leader = await harness.cluster.waitForLeader();
      const node = isLeader ? leader : pickRandom(harness.others(leader), harness.random);
      return injectPartition(harness, node.name, () => harness.network.setNodeLinks(node.name, direction, cut));
    },
  };
}

/** Partitions the cluster into two non-empty groups. */
function partitionInTwo(harness: ChaosHarness): InjectedFault {
  const [minority, majority] = split(harness);
  return injectPartition(harness, minority.map(({ name }) => name).join('+'), () =>
    cutLinks(harness, minority, majority),
  );
}

/** Partitions the cluster into two groups, with one follower connected to both. */
function partitionWithBridge(harness: ChaosHarness, leader: TestNode): InjectedFault {
  const bridgeNode = pickRandom(harness.others(leader), harness.random);
  const rest = shuffle(harness.others(bridgeNode), harness.random);
  const middle = Math.ceil(rest.length / 2);
  return injectPartition(harness, `over ${bridgeNode.name}`, () =>
    cutLinks(harness, rest.slice(0, middle), rest.slice(middle)),
  );
}

/** Connects each node only to its two neighbors, so that no two nodes see the same majority. */
function partitionAsRing(harness: ChaosHarness): InjectedFault {
  const order = shuffle(harness.nodes, harness.random);
  return injectPartition(harness, order.map(({ name }) => name).join('-'), () => {
    order.forEach((node, at) => {
      const neighbours = [order.at((at + 1) % order.length), order.at(at - 1)];
      for (const other of order)
        if (other !== node && !neighbours.includes(other)) harness.network.set(node.name, other.name, cut);
    });
  });
}

/** Repeatedly cuts and restores one of the leader's links. Links between followers carry too little traffic to test. */
function flapLink(harness: ChaosHarness, one: TestNode): InjectedFault {
  const other = pickRandom(harness.others(one), harness.random);
  let isDone = false;
  const flap = async (): Promise<void> => {
    for (let isCut = true; !isDone; isCut = !isCut) {
      const condition: LinkCondition = isCut ? cut : { kind: 'healthy' };
      harness.network.set(one.name, other.name, condition);
      harness.network.set(other.name, one.name, condition);
      await pause(100 + harness.random() * 300);
    }
  };
  const before = harness.network.counts.held;
  const flaps = flap();
  return {
    target: `${one.name}-${other.name}`,
    heal: async () => {
      isDone = true;
      await flaps;
      harness.network.heal();
      return describeCount('held', harness.network.counts.held - before);
    },
  };
}

function createAllLinksFault(name: string, condition: LinkCondition, counted: 'delayed' | 'lost'): Fault {
  return {
    name,
    isMild: true,
    inject: ({ nodes, network }) => {
      const before = network.counts[counted];
      for (const { name: node } of nodes) network.setNodeLinks(node, 'both', condition);
      const heal = (): Promise<string | undefined> => {
        network.heal();
        return Promise.resolve(describeCount(counted, network.counts[counted] - before));
      };
      return Promise.resolve({ target: 'all', heal });
    },
  };
}

/** Repeatedly resets the connections between random pairs of nodes. */
function resetConnections({ nodes, network, random }: ChaosHarness): InjectedFault {
  let isDone = false;
  const before = network.counts.resets;
  const resetting = async (): Promise<void> => {
    while (!isDone) {
      const [one = unreachable(), other = unreachable()] = shuffle(nodes, random);
      network.reset(one.name, other.name);
      await pause(100 + random() * 400);
    }
  };
  const reset = resetting();
  return {
    target: 'all',
    heal: async () => {
      isDone = true;
      await reset;
      return describeCount('reset', network.counts.resets - before);
    },
  };
}

/**
 * Partitions the network by calling `begin`. When healed, the fault reports how many data chunks the partition blocked.
 */
function injectPartition(harness: ChaosHarness, target: string, begin: () => void): InjectedFault {
  const before = harness.network.counts.held;
  begin();
  return {
    target,
    heal: () => {
      harness.network.heal();
      return Promise.resolve(describeCount('held', harness.network.counts.held - before));
    },
  };
}

function cutLinks(harness: ChaosHarness, some: readonly TestNode[], rest: readonly TestNode[]): void {
  for (const one of some) {
    for (const other of rest) {
      harness.network.set(one.name, other.name, cut);
      harness.network.set(other.name, one.name, cut);
    }
  }
}

/** Splits the nodes at random into a non-empty minority and a majority. */
function split(harness: ChaosHarness): readonly [readonly TestNode[], readonly TestNode[]] {
  const order = shuffle(harness.nodes, harness.random);
  const minority = 1 + Math.floor(harness.random() * harness.minority);
  return [order.slice(0, minority), order.slice(minority)];
}

function describeCount(what: string, count: number): string | undefined {
  return count > 0 ? `${count} chunks ${what}` : undefined;
}

function unreachable(): never {
  throw new Error('expected at least two nodes');
}
