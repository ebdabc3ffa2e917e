// Entry point of the thread of a `StateView`. It serves one view at a time.
import { assert } from '@lockstep/contract/errors';
import type { DigestKeys } from './digest-verifier.ts';
import type { SnapshotHeader } from './snapshot-file.ts';
import { StateDatabase } from './state-database.ts';
import { type SnapshotBlock, StateViewReader, type StateViewReaderOptions } from './state-view-reader.ts';
import { serveCalls } from './storage-thread.ts';

export type StateViewCalls = {
  readonly open: (
    source: StateViewReaderOptions & { readonly path: string },
  ) => Promise<{ readonly header: SnapshotHeader; readonly estimatedBytes: number }>;
  readonly useKeys: (use: {
    readonly keys: DigestKeys | undefined;
    readonly runs: Uint8Array | undefined;
  }) => Promise<void>;
  readonly dropKeys: (nothing: undefined) => Promise<void>;
  readonly read: (offset: number, transferList?: ArrayBuffer[]) => Promise<SnapshotBlock>;
  /** Returns the result of `StateViewReader.exportRuns`. */
  readonly close: (nothing: undefined) => Promise<Uint8Array | undefined>;
};

function createCalls(): StateViewCalls {
  let database: StateDatabase | undefined;
  let reader: StateViewReader | undefined;
  return {
    open: async ({ path, ...options }) => {
      database = new StateDatabase(path);
      reader = new StateViewReader(database.snapshot(), options);
      return { header: reader.header, estimatedBytes: database.estimateBytes() };
    },
    useKeys: async ({ keys, runs }) => reader?.useKeys(keys, runs),
    dropKeys: async () => reader?.dropKeys(),
    read: async (offset, transferList) => {
      assert(reader !== undefined, 'a view is opened before it is read');
      return reader.read(offset, transferList);
    },
    close: async () => {
      reader?.dropKeys();
      const runs = reader?.exportRuns();
      reader = undefined;
      await database?.close();
      database = undefined;
      return runs;
    },
  };
}

serveCalls(createCalls());
