import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { DiskBudget } from '@lockstep/storage/disk-budget';
import { LogIndex } from '@lockstep/contract/ids';
import type { MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import type { Entry, Membership, SnapshotMeta } from '@lockstep/core/raft/types';
import { openStateDb } from '@lockstep/storage/state-db';
import { installSnapshotFile } from './snapshot-files.fixture.ts';
import { openRecordReplayNode, type RecordReplayNode, recordReplayNodeId } from './recorded-node.fixture.ts';
import {
  getRecordedSnapshotPath,
  readRecordedLogEntries,
  readRecording,
  listSavedSnapshots,
} from './recording.fixture.ts';
import { waitUntil } from './wait.ts';

export type LogReplayStartPoint = 'the first entry' | 'the snapshot';

/**
 * Starts a node on a recorded log and waits until all entries are applied. `directory` must be empty or contain the
 * state at the recorded snapshot.
 */
export async function playRecording(
  folder: string,
  options: {
    readonly directory: string;
    readonly from: LogReplayStartPoint;
    /** The last entry to replay. Defaults to the end of the log. */
    readonly lastIndex?: LogIndex;
    /** Overrides the recorded membership. */
    readonly membership?: Membership;
    readonly diskBudget?: DiskBudget;
    /** Receives the state machine's fatal errors. The first one ends the wait. */
    readonly fatalErrors?: unknown[];
  },
): Promise<RecordReplayNode> {
  const { clusterId, staticKey, endMs, snapshot } = readRecording(folder);
  const entries = readRecordedLogEntries(folder).filter(({ index }) => index <= (options.lastIndex ?? index));
  const first = entries.at(0);
  const last = entries.at(-1);
  if (first === undefined || last === undefined) throw new Error('the recording is empty');
  const membership = options.membership ?? snapshot.membership;
  const start = { id: '', index: LogIndex(0), term: first.term, membership };
  const { fatalErrors } = options;
  const restores = join(options.directory, 'restores');
  mkdirSync(restores, { recursive: true });
  for (const name of listSavedSnapshots(folder)) copyFileSync(join(folder, name), join(restores, name));
  const node = await openRecordReplayNode({
    image: buildLogImage(entries, options.from === 'the snapshot' ? { ...snapshot, membership } : start),
    directory: options.directory,
    clusterId,
    staticKey: Buffer.from(staticKey, 'hex'),
    startMs: endMs,
    ...(fatalErrors === undefined ? {} : { onFatal: (error: unknown) => void fatalErrors.push(error) }),
    ...(options.diskBudget === undefined ? {} : { diskBudget: options.diskBudget }),
  });
  await waitUntil(() => node.state.appliedIndex >= last.index || fatalErrors?.[0] !== undefined, 'the log is applied');
  return node;
}

/** Installs the recorded snapshot into a new state directory and closes the state. */
export async function installRecordedSnapshot(folder: string, directory: string): Promise<void> {
  const { clusterId, snapshot } = readRecording(folder);
  const rethrow = (error: unknown): never => {
    throw error;
  };
  const state = await openStateDb({
    directory: join(directory, 'state'),
    clusterId,
    values: () => undefined,
    hashKey: () => undefined,
    onFatal: rethrow,
    onSnapshotFailure: rethrow,
  });
  const isInstalled = await installSnapshotFile(state, getRecordedSnapshotPath(folder), snapshot);
  await state.close();
  if (!isInstalled) throw new Error('the recorded snapshot was not installed');
}

/** Builds an in-memory log from the committed entries after `snapshot`. */
function buildLogImage(entries: readonly Entry[], snapshot: SnapshotMeta): MemoryLogImage {
  const last = entries.at(-1);
  if (last === undefined) throw new Error('the recording is empty');
  return {
    hardState: { term: last.term, vote: recordReplayNodeId, commit: last.index },
    snapshot,
    membership: snapshot.membership,
    appliedMembershipIndex: snapshot.index,
    entries: entries.filter((entry) => entry.index > snapshot.index),
  };
}
