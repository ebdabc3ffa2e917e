import { spawnSync } from 'node:child_process';
import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import { hungDiskElectionTimeouts } from '@lockstep/core/disk/disk-stall';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { exitCodeDiskFailure } from '@lockstep/server/node/exit-codes';
import type { ChaosHarness } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import { pollUntil, pickRandom } from '../../support/wait.ts';

/** File size limit, small enough that every append fails. */
const fullBytes = 4_096;
/** Maximum free space left after filling a disk. */
const freeBytesMax = 256 * 1024;
const observeTimeoutMs = 10_000;
/** How long a leader that was elected by a recent transfer keeps leadership with a hung disk. */
const hungDiskMs = hungDiskElectionTimeouts * defaultRaftTimings.electionTicks * defaultRaftTimings.tickMs;
/**
 * Delay added to each fsync. Keep it below half the minimum election timeout, or the node treats its disk as stalled.
 */
const slowMs = 250;

/** Faults for full, failing, slow and stalled disks. */
export const diskFaults: readonly Fault[] = [
  {
    name: 'full disk',
    unavailable: () => (spawnSync('prlimit', ['--version']).status === 0 ? undefined : 'there is no prlimit command'),
    inject: async (harness) => injectFileSizeLimit(harness, await pickNode(harness)),
  },
  {
    name: 'disk fills up',
    unavailable: ({ hasVolume }) => (hasVolume ? undefined : 'cannot mount a tmpfs on this machine'),
    inject: (harness) => Promise.resolve(fillDisk(harness)),
  },
  { name: 'failing fsync', inject: async (harness) => injectFailingSync(harness, await pickNode(harness)) },
  { name: 'slow fsync', inject: async (harness) => injectSlowSync(harness, await pickNode(harness)) },
  {
    name: 'stalled fsync on the leader',
    inject: async (harness) => injectStalledSync(harness, await harness.cluster.waitForLeader()),
  },
];

/** Picks the leader with probability 0.5, otherwise a random follower. */
async function pickNode(harness: ChaosHarness): Promise<TestNode> {
  const leader = await harness.cluster.waitForLeader();
  return harness.random() < 0.5 ? leader : pickRandom(harness.others(leader), harness.random);
}

function injectFileSizeLimit(harness: ChaosHarness, node: TestNode): InjectedFault {
  harness.allowExitCodes(node, [exitCodeDiskFailure]);
  const before = harness.countExits(node, exitCodeDiskFailure);
  harness.limitFileSizes(node, fullBytes);
  return trackFatalFault(harness, { node, before, end: () => harness.limitFileSizes(node, undefined) });
}

/**
 * Causes a real ENOSPC on the node with a dedicated file system. The node stops work that needs space, and exits if a
 * write fails.
 */
function fillDisk(harness: ChaosHarness): InjectedFault {
  const node = harness.cluster.first;
  harness.allowExitCodes(node, [exitCodeDiskFailure]);
  const before = harness.countExits(node, exitCodeDiskFailure);
  node.disk.fill(Math.floor(harness.random() * freeBytesMax));
  return trackFatalFault(harness, { node, before, logPattern: /"disk":"exhausted"/, end: () => node.disk.free() });
}

function injectFailingSync(harness: ChaosHarness, node: TestNode): InjectedFault {
  harness.allowExitCodes(node, [exitCodeDiskFailure]);
  const before = harness.countExits(node, exitCodeDiskFailure);
  harness.setFaults(node, { disk: { kind: 'failing-sync' } });
  return trackFatalFault(harness, { node, before, end: () => harness.setFaults(node, {}) });
}

interface FatalFaultOptions {
  readonly node: TestNode;
  readonly before: number;
  readonly end: () => void;
  /** Matches the log line of a node that detects the fault before a write fails. */
  readonly logPattern?: RegExp;
}

/** Tracks a fault that is expected to terminate the node at its next disk write. */
function trackFatalFault(
  harness: ChaosHarness,
  { node, before, end, logPattern: sign }: FatalFaultOptions,
): InjectedFault {
  const logged = harness.logBytes(node);
  const exits = (): number => harness.countExits(node, exitCodeDiskFailure) - before;
  const isSeen = (): boolean => sign?.test(harness.logSince(node, logged)) === true;
  return {
    target: node.name,
    heal: async () => {
      await pollUntil(observeTimeoutMs, () => exits() > 0 || isSeen());
      end();
      await harness.waitUntilReady(node);
      harness.allowExitCodes(node, []);
      if (exits() > 0) return `${exits()} exits with ${exitCodeDiskFailure}`;
      return isSeen() ? 'the node detected it and stopped accepting entries' : undefined;
    },
  };
}

function injectSlowSync(harness: ChaosHarness, node: TestNode): InjectedFault {
  harness.setFaults(node, { disk: { kind: 'slow-sync', ms: slowMs } });
  let slowest = 0;
  return {
    target: node.name,
    heal: async () => {
      await pollUntil(observeTimeoutMs, async () => {
        slowest = (await harness.metric(node, 'lockstep_log_last_sync_seconds')) ?? 0;
        return slowest * 1_000 >= slowMs;
      });
      harness.setFaults(node, {});
      return slowest * 1_000 >= slowMs ? `a sync took ${Math.round(slowest * 1_000)} ms` : undefined;
    },
  };
}

/** Stalls the leader's fsync. The leader must step down on its own. */
function injectStalledSync(harness: ChaosHarness, node: TestNode): InjectedFault {
  const logged = harness.logBytes(node);
  const sinceMs = performance.now();
  harness.setFaults(node, { disk: { kind: 'stalled-sync' } });
  return {
    target: node.name,
    heal: async () => {
      const hasMoved = await pollUntil(hungDiskMs + observeTimeoutMs, async () => {
        const leader = await harness.cluster.findLeader();
        return leader !== undefined && leader !== node;
      });
      const movedMs = Math.round(performance.now() - sinceMs);
      harness.setFaults(node, {});
      const isLogged = harness.logSince(node, logged).includes('disk-stalled');
      return hasMoved && isLogged ? `leadership moved within ${movedMs} ms` : undefined;
    },
  };
}
