import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { ChaosHarness } from './chaos-harness.ts';
import type { Fault, InjectedFault } from './fault.ts';
import { pickRandom, waitUntil } from '../../support/wait.ts';

/** Exit code of a node whose data is corrupt or incomplete. */
export const corruptDataExitCode = 65;

/** Faults that corrupt a stopped node's files. The node must either refuse to start, with a reason, or lose no data. */
export const corruptionFaults: readonly Fault[] = [
  createCorruptionFault('flipped bit in the log', 'data/log', /^\d+\.log$/, flipBit),
  createCorruptionFault('truncated log', 'data/log', /^\d+\.log$/, truncateRandomly),
  createCorruptionFault('lost log file', 'data/log', /^(\d+\.log|CURRENT|MANIFEST-\d+)$/, (file) => rmSync(file)),
  createCorruptionFault('flipped bit in the state', 'data/state', /^\d+\.(log|sst|blob)$|^MANIFEST-\d+$/, flipBit),
  createCorruptionFault('truncated state', 'data/state', /^\d+\.(log|sst|blob)$/, truncateRandomly),
];

type Change = (file: string, random: () => number) => void;

function createCorruptionFault(name: string, folder: string, files: RegExp, change: Change): Fault {
  return { name, inject: async (harness) => await corruptFile(harness, { folder, files, change }) };
}

/**
 * Stops a node, corrupts one file and restarts the node. If the node refuses to start, its files are restored from a
 * backup when the fault ends.
 */
async function corruptFile(
  harness: ChaosHarness,
  options: { readonly folder: string; readonly files: RegExp; readonly change: Change },
): Promise<InjectedFault> {
  const node = pickRandom(harness.nodes, harness.random);
  await harness.stop(node);
  const home = node.folder;
  const data = join(home, 'data');
  const backup = join(home, 'data.kept');
  cpSync(data, backup, { recursive: true, preserveTimestamps: true });
  const file = pickRandom(findFiles(join(home, options.folder), options.files), harness.random);
  options.change(file, harness.random);
  const logged = harness.logBytes(node);
  harness.allowExitCodes(node, [corruptDataExitCode]);
  const before = harness.countExits(node, corruptDataExitCode);
  harness.start(node);
  const isRefused = (): boolean => harness.countExits(node, corruptDataExitCode) > before;
  return {
    target: `${node.name}, ${file.slice(home.length + 1)}`,
    heal: async () => {
      await waitUntil(async () => isRefused() || (await harness.isReady(node)), `${node.name} to start or to refuse`);
      const reason = isRefused() ? /^lockstep: (.*)$/m.exec(harness.logSince(node, logged))?.[1] : undefined;
      // Restore the backup only if the node refused to start. A node that rejoined the cluster may have cast Raft
      // votes, which the backup would erase.
      if (isRefused()) await restore(harness, node, { data, backup });
      rmSync(backup, { recursive: true });
      harness.allowExitCodes(node, []);
      await harness.waitUntilReady(node);
      if (isRefused()) return reason === undefined ? undefined : `refused: ${reason}`;
      const isFetched = harness.logSince(node, logged).includes('"event":"state-refetch"');
      return isFetched ? 'started and is refetching its state' : 'started without encountering the corruption';
    },
  };
}

async function restore(
  harness: ChaosHarness,
  node: TestNode,
  { data, backup }: { readonly data: string; readonly backup: string },
): Promise<void> {
  await harness.stop(node);
  // Remove only the contents, because the directory may be a mount point.
  for (const name of readdirSync(data)) rmSync(join(data, name), { recursive: true });
  cpSync(backup, data, { recursive: true, preserveTimestamps: true });
  harness.start(node);
}

function findFiles(folder: string, names: RegExp): readonly string[] {
  const found = readdirSync(folder, { recursive: true, withFileTypes: true });
  return found
    .filter((entry) => entry.isFile() && names.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((file) => statSync(file).size > 0);
}

function flipBit(file: string, random: () => number): void {
  const bytes = readFileSync(file);
  const at = Math.floor(random() * bytes.length);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << Math.floor(random() * 8));
  writeFileSync(file, bytes);
}

function truncateRandomly(file: string, random: () => number): void {
  truncateSync(file, Math.floor(statSync(file).size * random()));
}
