import { cpSync, existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { ChaosHarness } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import { corruptDataExitCode } from './corruption-faults.ts';
import { pollUntil, pause, waitUntil } from '../../support/wait.ts';

/**
 * Minimum number of log entries written after the data directory is copied, so that the copy is certain to be out of
 * date.
 */
const lostEntriesMin = 100;
const writtenWithinMs = 60_000;
/** Time to wait for a node to report its last persisted log index to its peers. Nodes report once per second. */
const statusReportWaitMs = 1_500;
const detectionTimeoutMs = 15_000;

/**
 * Faults that replace a node's data with an older copy or an empty disk. The cluster must detect this and exclude the
 * node.
 */
export const diskRollbackFaults: readonly Fault[] = [
  { name: 'disk set back to an older copy', inject: async (harness) => await rollBackDisk(harness) },
  { name: 'disk wiped', inject: async (harness) => await wipeDisk(harness) },
];

/** Restores an older copy of a follower's data, so that it loses acknowledged entries and possibly a vote. */
async function rollBackDisk(harness: ChaosHarness): Promise<InjectedFault> {
  const { node, data, backup: retained, older } = await pickFollower(harness);
  const lastIndex = async (): Promise<number> => (await harness.metric(node, 'lockstep_raft_last_index')) ?? 0;
  const before = await lastIndex();
  await harness.stop(node);
  copyInto(data, older);
  harness.start(node);
  await harness.waitUntilReady(node);
  await pollUntil(writtenWithinMs, async () => (await lastIndex()) >= before + lostEntriesMin);
  await pause(statusReportWaitMs);
  await harness.kill(node);
  copyInto(data, retained);
  copyInto(older, data);
  return startAndExpectDetection(harness, {
    node,
    logPattern: /"event":"quarantined".*|a backup of an older time.*/,
    observers: [node],
  });
}

/** Empties a follower's data directory. */
async function wipeDisk(harness: ChaosHarness): Promise<InjectedFault> {
  const { node, data, backup: retained } = await pickFollower(harness);
  await harness.kill(node);
  copyInto(data, retained);
  emptyFolder(data);
  return startAndExpectDetection(harness, {
    node,
    logPattern: /came back with another disk[^"]*|another incarnation[^"]*|data directory \S+ is incomplete[^"\n]*/,
    observers: harness.nodes,
  });
}

interface ExpectedDetection {
  readonly node: TestNode;
  readonly logPattern: RegExp;
  /** Nodes whose logs are searched for the pattern. */
  readonly observers: readonly TestNode[];
}

/**
 * Starts a node that has lost data, and watches the logs until the cluster detects the loss.
 *
 * If the loss was detected, ending the fault restores the node's backup. If not, the node has rejoined the cluster, so
 * the backup is not restored: it would erase the node's new writes.
 */
function startAndExpectDetection(
  harness: ChaosHarness,
  { node, logPattern: sign, observers: by }: ExpectedDetection,
): InjectedFault {
  const logged = by.map((one) => ({ one, bytes: harness.logBytes(one) }));
  const ownBytes = harness.logBytes(node);
  harness.allowExitCodes(node, [corruptDataExitCode]);
  harness.start(node);
  return {
    target: node.name,
    heal: async () => {
      // Loading the server can take longer than the detection.
      await waitUntil(() => harness.logBytes(node) > ownBytes, `${node.name} to start`);
      let observed: string | undefined;
      await pollUntil(detectionTimeoutMs, () => {
        observed ??= logged.map(({ one, bytes }) => sign.exec(harness.logSince(one, bytes))?.[0]).find((one) => one);
        return observed !== undefined;
      });
      const { data, backup: retained } = getFolders(node);
      if (observed !== undefined) {
        await harness.kill(node);
        copyInto(retained, data);
        harness.start(node);
      }
      harness.allowExitCodes(node, []);
      await harness.waitUntilReady(node);
      return observed?.slice(0, 120);
    },
  };
}

async function pickFollower(harness: ChaosHarness): Promise<Folders & { readonly node: TestNode }> {
  const node = await harness.pickFollower();
  return { node, ...getFolders(node) };
}

interface Folders {
  readonly data: string;
  readonly backup: string;
  readonly older: string;
}

function getFolders({ folder: home }: TestNode): Folders {
  return { data: join(home, 'data'), backup: join(home, 'data.kept'), older: join(home, 'data.older') };
}

/** Removes only the contents, because the directory may be a mount point. */
function emptyFolder(folder: string): void {
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
}

function copyInto(from: string, to: string): void {
  if (existsSync(to)) emptyFolder(to);
  else mkdirSync(to, { mode: 0o700 });
  cpSync(from, to, { recursive: true, preserveTimestamps: true });
}
