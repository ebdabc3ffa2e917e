import { noRollback, type Rollback } from '@lockstep/contract/rollback';
import { memoise, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { type MessageCodec, message, uint } from '@lockstep/contract/wire';

interface LastRestore {
  readonly index: number;
  readonly timeMs: number;
  readonly versionOffset: number;
}

interface LastRecovery {
  readonly index: number;
  readonly timeMs: number;
  /** The restore that preceded the recovery, or zeros. */
  readonly restoredIndex: number;
  readonly restoredMs: number;
}

const lastRecoveryKey = 'last-recovery';
const noRestore: LastRestore = { index: 0, timeMs: 0, versionOffset: 0 };

/** As in protos/lockstep/log/v1/state.proto. */
export const lastRecoveryWire: MessageCodec<LastRecovery> = message({
  index: uint(1),
  timeMs: uint(2),
  restoredIndex: uint(3),
  restoredMs: uint(4),
});
const parseLastRecovery = memoise((bytes) => lastRecoveryWire.decode(bytes));

/** Returns the later of the last restore and the last recovery. `host` is the state of the host mount. */
export function readRollback(host: Pick<ReadableState, 'get'>, restored: LastRestore = noRestore): Rollback {
  const stored = host.get(lastRecoveryKey);
  const recovery = stored === undefined ? undefined : parseLastRecovery(stored);
  // A record that names another restore came with the snapshot. Its index may be from another cluster's log.
  const isAfterRestore = recovery?.restoredIndex === restored.index && recovery.restoredMs === restored.timeMs;
  const { index, timeMs } = isAfterRestore ? recovery : restored;
  return index === 0 ? noRollback : { index, timeMs, version: index + restored.versionOffset };
}

/** Makes the recovery entry at `index` the last rollback. */
export function writeLastRecovery(
  host: Pick<WritableState, 'put'>,
  { index, timeMs }: Pick<Rollback, 'index' | 'timeMs'>,
  { index: restoredIndex, timeMs: restoredMs }: LastRestore = noRestore,
): void {
  host.put(lastRecoveryKey, lastRecoveryWire.encode({ index, timeMs, restoredIndex, restoredMs }));
}
