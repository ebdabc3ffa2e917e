import type { RecordReplayNode } from './recorded-node.fixture.ts';
import { SnapshotSaver } from '@lockstep/server/features/cluster/snapshots/save-snapshot';

/** Creates a snapshot saver for a test node. */
export function createTestSnapshotSaver(node: RecordReplayNode): SnapshotSaver {
  return new SnapshotSaver({
    state: node.state,
    sealController: node.sealController,
    consensus: node.consensus,
    factVersion: () => node.runtime.factVersion,
    logTimeMs: node.machine.lastClusterTimeMs,
    timeOffsetMs: node.machine.timeOffsetMs,
    wallMs: node.clock.wallMs,
    nodeName: 'n1',
    clusterId: node.clusterId,
  });
}

/** Saves a snapshot and returns the whole file. */
export async function saveSnapshotToBuffer(node: RecordReplayNode): Promise<Buffer> {
  const { chunks, close } = await createTestSnapshotSaver(node).save();
  const pieces: Uint8Array[] = [];
  for await (const piece of chunks) pieces.push(piece);
  await close();
  return Buffer.concat(pieces);
}
