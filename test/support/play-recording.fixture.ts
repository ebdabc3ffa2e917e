import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { LogIndex } from '@lockstep/contract/ids';
import type { MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import type { Entry, Membership, SnapshotMeta } from '@lockstep/core/raft/types';
import {
  openRecordReplayNode,
  type RecordReplayNode,
  recordReplayNodeId,
  waitForCondition,
} from './recorded-node.fixture.ts';
import { readRecordedLogEntries, readRecording, listSavedSnapshots } from './recording.fixture.ts';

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
    /** Overrides the recorded membership. */
    readonly membership?: Membership;
    readonly freeBytes?: (directory: string) => Promise<number>;
  },
): Promise<RecordReplayNode> {
  const { clusterId, staticKey, endMs, snapshot } = readRecording(folder);
  const entries = readRecordedLogEntries(folder);
  const [first, last] = [entries.at(0), entries.at(-1)];
  if (first === undefined || last === undefined) throw new Error('the recording is empty');
  const membership = options.membership ?? snapshot.membership;
  const start = { id: '', index: LogIndex(0), term: first.term, membership };
  const restores = join(options.directory, 'restores');
  mkdirSync(restores, { recursive: true });
  for (const name of listSavedSnapshots(folder)) copyFileSync(join(folder, name), join(restores, name));
  const node = await openRecordReplayNode({
    image: buildLogImage(entries, options.from === 'the snapshot' ? { ...snapshot, membership } : start),
    directory: options.directory,
    clusterId,
    staticKey: Buffer.from(staticKey, 'hex'),
    startMs: endMs,
    ...(options.freeBytes === undefined ? {} : { freeBytes: options.freeBytes }),
  });
  await waitForCondition('the log is applied', () => node.state.appliedIndex >= last.index);
  return node;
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
