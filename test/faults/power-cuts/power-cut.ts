import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { type DirectoryDurabilityModel, findPathsSurvivingPowerCut } from './surviving-entries.ts';
import { type DirectoryEntry, type DirectoryTree, readSyncJournal } from './sync-journal.ts';

/** A node's files at power-on, all of which are considered durable. */
export interface DiskStateAtPowerOn {
  readonly names: DirectoryTree;
  /** Size of each file, by inode. */
  readonly sizes: ReadonlyMap<string, number>;
}

export interface PowerCutDataLossModel {
  readonly names: DirectoryDurabilityModel;
  /** Returns the fraction of a file's unsynced bytes that survives, from 0 to 1. Called once per file. */
  readonly survivingTailFraction: () => number;
}

export interface PowerCutDataLossCounts {
  readonly syncs: number;
  /** Number of directory entries lost in the power cut. */
  readonly namesLost: number;
  readonly namesBack: number;
  readonly bytesLost: number;
}

const shadows = 'cut/shadow';
const trash = 'cut/trash';

/** Starts tracking a stopped node's files. `home` is the directory of its configuration. */
export function captureDiskStateAtPowerOn(home: string): DiskStateAtPowerOn {
  rmSync(join(home, 'cut'), { recursive: true, force: true });
  mkdirSync(join(home, shadows), { recursive: true });
  mkdirSync(join(home, trash), { recursive: true });
  const names = scanEntries(home);
  const files = [...names.values()].filter(({ isDirectory }) => !isDirectory);
  return { names, sizes: new Map(files.map(({ path, inode }) => [inode, statSync(join(home, path)).size])) };
}

/** Rewrites a killed node's files to simulate a power cut, discarding unsynced changes. */
export function simulatePowerCut(
  home: string,
  before: DiskStateAtPowerOn,
  cut: PowerCutDataLossModel,
): PowerCutDataLossCounts {
  const journalFile = join(home, 'cut/journal');
  const synced = existsSync(journalFile) ? readSyncJournal(readFileSync(journalFile, 'latin1')) : [];
  const now = scanEntries(home);
  const surviving = findPathsSurvivingPowerCut(before.names, synced, cut.names);
  const rebuilt = join(home, 'cut/rebuilt');
  mkdirSync(join(rebuilt, 'data'), { recursive: true, mode: 0o700 });
  let bytesLost = 0;
  const current = new Map([...now.values()].map((name) => [name.inode, join(home, name.path)]));
  for (const name of [...surviving.values()].toSorted((a, b) => (a.path < b.path ? -1 : 1))) {
    const target = join(rebuilt, name.path);
    if (name.isDirectory) mkdirSync(target, { recursive: true, mode: 0o700 });
    else bytesLost += rebuildFile(home, { name, target, cut, before, current: current.get(name.inode) });
  }
  for (const top of ['data', 'audit.log']) {
    rmSync(join(home, top), { recursive: true, force: true });
    if (existsSync(join(rebuilt, top))) renameSync(join(rebuilt, top), join(home, top));
  }
  return {
    syncs: synced.length,
    namesLost: [...now.keys()].filter((path) => !surviving.has(path)).length,
    namesBack: [...surviving.keys()].filter((path) => !now.has(path)).length,
    bytesLost,
  };
}

interface RebuildOptions {
  readonly name: DirectoryEntry;
  readonly target: string;
  readonly cut: PowerCutDataLossModel;
  readonly before: DiskStateAtPowerOn;
  /** Current path of the file, or undefined if it was unlinked. */
  readonly current: string | undefined;
}

/** Writes a file's surviving content to `target` and returns the number of bytes lost. */
function rebuildFile(home: string, { name, target, cut, before, current }: RebuildOptions): number {
  const { inode } = name;
  const content = current ?? join(home, trash, inode);
  const size = existsSync(content) ? statSync(content).size : 0;
  const shadow = join(home, shadows, inode);
  mkdirSync(dirname(target), { recursive: true });
  let durable = 0;
  if (existsSync(shadow)) {
    cpSync(shadow, target);
    durable = statSync(shadow).size;
  } else if (before.sizes.has(inode)) {
    // The file existed at power-on and has not been synced since.
    durable = Math.min(before.sizes.get(inode) ?? 0, size);
    cpSync(content, target);
    truncateSync(target, durable);
  } else writeFileSync(target, '');
  // Use the same file mode as the node.
  chmodSync(target, 0o600);
  if (size <= durable) return 0;
  const retained = Math.floor((size - durable) * cut.survivingTailFraction());
  if (retained > 0) writeFileSync(target, readFileSync(content).subarray(durable, durable + retained), { flag: 'a' });
  return size - durable - retained;
}

/** Lists the tracked entries: the data directory's contents and the audit log. */
function scanEntries(home: string): DirectoryTree {
  const names = new Map<string, DirectoryEntry>();
  const note = (path: string): void => {
    const stat = statSync(join(home, path), { bigint: true });
    names.set(path, { path, inode: String(stat.ino), isDirectory: stat.isDirectory() });
  };
  if (existsSync(join(home, 'audit.log'))) note('audit.log');
  if (!existsSync(join(home, 'data'))) return names;
  for (const below of readdirSync(join(home, 'data'), { recursive: true })) note(join('data', String(below)));
  return names;
}
