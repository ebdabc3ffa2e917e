// Builds before fact version 6 download a snapshot as a file: they need its hash and exact size before the first chunk.
// Delete this module when no supported build is that old.
import type { SnapshotRecipient } from '@lockstep/core/port';
import { fileInstallTimeFactor, viewStallTimeoutMs } from './limits.ts';
import type { SnapshotSummary, StateView } from './state-view.ts';

const streamedSnapshotsFactVersion = 6;

export function needsSnapshotFile({ supportedVersion }: SnapshotRecipient): boolean {
  return supportedVersion < streamedSnapshotsFactVersion;
}

/** Reads the view once to learn the ID and size that it would have as a file. Throws the errors of `StateView.read`. */
export async function describeAsFile(view: StateView): Promise<SnapshotSummary> {
  const startMs = performance.now();
  let block = await view.read(0);
  while (block.end === undefined) block = await view.read(block.offset + block.data.length);
  view.restartStallTimer(Math.max(viewStallTimeoutMs, fileInstallTimeFactor * (performance.now() - startMs)));
  return block.end;
}
