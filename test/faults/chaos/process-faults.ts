import type { TestNode } from '../../support/cluster/test-node.ts';
import type { ChaosHarness } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import { isProcessStopped } from './process-state.ts';
import { pollUntil, pause, shuffle } from '../../support/wait.ts';

const startedWithinMs = 30_000;
const compactTimeoutMs = 5_000;
const crashes = 5;
/** Maximum uptime before a crash: twice the time a node needs to start and catch up. */
const crashAfterMsMax = 3_000;
/** Time to keep a node down. The node must miss enough log entries to need a snapshot. */
const missedMs = 1_000;

/** Faults that kill, pause and restart node processes. */
export const processFaults: readonly Fault[] = [
  {
    name: 'leader killed',
    inject: async (harness) => await killNodes(harness, [await harness.cluster.waitForLeader()]),
  },
  { name: 'follower killed', inject: async (harness) => await killNodes(harness, [await harness.pickFollower()]) },
  {
    name: 'minority killed',
    unavailable: ({ minority }) => (minority < 2 ? 'one node is a minority already' : undefined),
    inject: async (harness) =>
      await killNodes(harness, shuffle(harness.nodes, harness.random).slice(0, harness.minority)),
  },
  { name: 'killed, back by a snapshot', inject: async (harness) => await forceSnapshotCatchUp(harness) },
  { name: 'crash loop', inject: async (harness) => await injectCrashLoop(harness, { isBehind: false }) },
  {
    name: 'crash loop on the way to a snapshot',
    inject: async (harness) => await injectCrashLoop(harness, { isBehind: true }),
  },
  { name: 'all killed', inject: async (harness) => await killNodes(harness, harness.nodes) },
  { name: 'leader paused', inject: async (harness) => await pauseNodes([await harness.cluster.waitForLeader()]) },
  { name: 'follower paused', inject: async (harness) => await pauseNodes([await harness.pickFollower()]) },
  {
    name: 'all but one paused',
    inject: async (harness) => await pauseNodes(shuffle(harness.nodes, harness.random).slice(1)),
  },
  { name: 'rolling restart', inject: async (harness) => await restartInTurn(harness) },
];

async function killNodes(harness: ChaosHarness, nodes: readonly TestNode[]): Promise<InjectedFault> {
  const pids = nodes.map((node) => node.process.pid);
  await Promise.all(nodes.map((node) => harness.kill(node)));
  return {
    target: joinNames(nodes),
    heal: async () => {
      for (const node of nodes) harness.start(node);
      await Promise.all(nodes.map((node) => harness.waitUntilReady(node)));
      const hasRestarted = nodes.every((node, at) => node.process.pid !== pids[at]);
      return hasRestarted ? `${nodes.length} new processes` : undefined;
    },
  };
}

/** Kills a follower and compacts the other nodes' logs, so that it must catch up from a snapshot. */
async function forceSnapshotCatchUp(harness: ChaosHarness): Promise<InjectedFault> {
  const node = await harness.pickFollower();
  await harness.kill(node);
  return {
    target: node.name,
    heal: async () => {
      await compactOthers(harness, node);
      harness.start(node);
      await harness.waitUntilReady(node);
      let installed = 0;
      await pollUntil(startedWithinMs, async () => {
        installed = (await harness.metric(node, 'lockstep_raft_snapshots_installed_total')) ?? 0;
        return installed > 0;
      });
      return installed > 0 ? `${installed} snapshots installed` : undefined;
    },
  };
}

async function compactOthers(harness: ChaosHarness, node: TestNode): Promise<void> {
  for (const other of harness.others(node))
    await other
      .call('POST', 'sys/storage/raft/compact', { body: {}, withinMs: compactTimeoutMs })
      .catch(() => undefined);
}

/** Repeatedly kills a follower while it starts, catches up or installs a snapshot. */
async function injectCrashLoop(
  harness: ChaosHarness,
  { isBehind }: { readonly isBehind: boolean },
): Promise<InjectedFault> {
  const node = await harness.pickFollower();
  await harness.kill(node);
  const loop = async (): Promise<void> => {
    if (isBehind) await pause(missedMs);
    for (let crash = 0; crash < crashes; crash++) {
      if (isBehind) await compactOthers(harness, node);
      harness.start(node);
      await pause(harness.random() * crashAfterMsMax);
      await harness.kill(node);
    }
  };
  const looping = loop();
  return {
    target: node.name,
    heal: async () => {
      await looping;
      harness.start(node);
      await harness.waitUntilReady(node);
      return `${crashes + 1} kills`;
    },
  };
}

async function pauseNodes(nodes: readonly TestNode[]): Promise<InjectedFault> {
  for (const node of nodes) node.process.pause();
  const areStopped = await pollUntil(startedWithinMs, () =>
    nodes.every((node) => node.process.pid !== undefined && isProcessStopped(node.process.pid)),
  );
  return {
    target: joinNames(nodes),
    heal: () => {
      for (const node of nodes) node.process.resume();
      return Promise.resolve(areStopped ? `${nodes.length} processes stopped` : undefined);
    },
  };
}

async function restartInTurn(harness: ChaosHarness): Promise<InjectedFault> {
  const pids = harness.nodes.map((node) => node.process.pid);
  for (const node of harness.nodes) {
    await harness.stop(node);
    harness.start(node);
    await harness.waitUntilReady(node);
  }
  const hasRestarted = harness.nodes.every((node, at) => node.process.pid !== pids[at]);
  const observed = hasRestarted ? `${harness.nodes.length} new processes` : undefined;
  return { target: 'all in turn', holdMs: 0, heal: () => Promise.resolve(observed) };
}

function joinNames(nodes: readonly TestNode[]): string {
  return nodes.map(({ name }) => name).join('+');
}
