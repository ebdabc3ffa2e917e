import { open } from 'node:fs/promises';
import { RocksDatabase } from '@harperfast/rocksdb-js';
import { patchSources, type SourcePatch } from './patch-sources.ts';

/** Intercepts an fsync. `realSync` performs the original call, and `unsynced` performs it without the fsync. */
export type FsyncInterceptor = <T>(realSync: () => Promise<T>, unsynced: () => Promise<T>) => Promise<T>;

type BatchWrite = (
  options: { readonly sync?: boolean },
  native: (options: { readonly sync?: boolean }) => Promise<void>,
) => Promise<void>;

/**
 * Routes this process's synchronous LevelDB writes, RocksDB log syncs and file syncs through `sync`. Must be called
 * before LevelDB is loaded.
 */
export async function interceptFsyncCalls(sync: FsyncInterceptor): Promise<void> {
  const write: BatchWrite = (options, native) => {
    if (options.sync !== true) return native(options);
    return sync(
      () => native(options),
      () => native({ ...options, sync: false }),
    );
  };
  Object.assign(globalThis, { lockstepBatchWrite: write });
  await patchFileHandles(sync);
  patchMethod(RocksDatabase.prototype, 'syncWal', sync);
  patchSources([levelDbSyncPatch]);
}

async function patchFileHandles(sync: FsyncInterceptor): Promise<void> {
  const handle = await open('/dev/null');
  const prototype: { sync: () => Promise<void>; datasync: () => Promise<void> } = Object.getPrototypeOf(handle);
  await handle.close();
  for (const name of ['sync', 'datasync'] as const) patchMethod(prototype, name, sync);
}

function patchMethod<Name extends string>(
  prototype: Record<Name, () => Promise<void>>,
  name: Name,
  sync: FsyncInterceptor,
): void {
  const native = prototype[name];
  prototype[name] = function synced(this: object): Promise<void> {
    return sync(
      () => Reflect.apply(native, this, []),
      () => Promise.resolve(),
    );
  };
}

/** Patches the LevelDB binding, because native writes bypass `node:fs`. */
export const levelDbSyncPatch: SourcePatch = {
  module: '/classic-level/chained-batch.js',
  from: 'return binding.batch_write(this[kContext], options)',
  to: 'return lockstepBatchWrite(options, (given) => binding.batch_write(this[kContext], given))',
};
