import type { StateDb } from '@lockstep/storage/state-db';
import type { NodeContext } from './node-context.ts';

/**
 * Maximum interval between fsyncs of a changing state database. The Raft log is compacted only up to the synced state.
 */
const stateFsyncIntervalMs = 1_000;

interface StateSyncDependencies extends Pick<NodeContext, 'consensus' | 'log'> {
  readonly state: StateDb;
  readonly opened: AsyncDisposableStack;
}

export function startStateSync({ state, consensus, log, opened }: StateSyncDependencies): void {
  const syncing = setInterval(
    () =>
      void state.sync().then((index) => {
        log.named('storage').trace('state-synced', { index });
        consensus.stateSynced(index);
      }),
    stateFsyncIntervalMs,
  );
  opened.defer(() => clearInterval(syncing));
}

/** Syncs the state first, because the log is compacted only up to the state's durable index. */
export async function compactLog({ state, consensus }: StateSyncDependencies): ReturnType<NodeContext['compact']> {
  consensus.stateSynced(await state.sync());
  return consensus.compactNow();
}
