import type { NodeOptions } from '../node-options.ts';
import { type SnapshotPullOptions, startSnapshotPull } from './snapshot-pull.ts';
import type { SnapshotPuller } from './snapshot-install.ts';
import type { RaftDriverLoop } from '../driver/driver-loop.ts';

/** Returns a snapshot downloader whose callbacks and timers run in the driver loop. */
export function createSnapshotPuller(
  { machine, pullSnapshot, clock }: NodeOptions,
  loop: RaftDriverLoop,
): SnapshotPuller {
  const options: SnapshotPullOptions = {
    machine,
    setTimer: (ms, run) => clock.setTimer(ms, () => loop.enter(run)),
    pull: (from, id, offset, { onChunk, onEnd }) =>
      pullSnapshot(from, id, offset, {
        onChunk: (data, at, total, next) => loop.enter(() => onChunk(data, at, total, next)),
        onEnd: (error) => loop.enter(() => (error === undefined ? onEnd() : onEnd(error))),
      }),
  };
  return ({ from, meta }, done) => startSnapshotPull(options, { from, id: meta.id }, done);
}
