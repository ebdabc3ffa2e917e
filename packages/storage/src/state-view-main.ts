// Entry point of the thread of a `StateView`.
import { assert } from '@lockstep/contract/errors';
import type { DigestKeys } from './digest-verifier.ts';
import type { SnapshotHeader } from './snapshot-file.ts';
import { type SnapshotBlock, StateViewReader } from './state-view-reader.ts';
import { serveCalls } from './storage-thread.ts';

export type StateViewCalls = {
  readonly open: (source: {
    readonly path: string;
    readonly clusterId: string;
  }) => Promise<{ readonly header: SnapshotHeader; readonly estimatedBytes: number }>;
  readonly useKeys: (keys: DigestKeys | undefined) => Promise<void>;
  readonly dropKeys: (nothing: undefined) => Promise<void>;
  readonly read: (offset: number) => Promise<SnapshotBlock>;
  readonly close: (nothing: undefined) => Promise<void>;
};

function createCalls(): StateViewCalls {
  let reader: StateViewReader | undefined;
  return {
    open: async ({ path, clusterId }) => {
      reader = await StateViewReader.open(path, clusterId);
      return { header: reader.header, estimatedBytes: await reader.estimateBytes() };
    },
    useKeys: async (keys) => reader?.useKeys(keys),
    dropKeys: async () => reader?.dropKeys(),
    read: (offset) => {
      assert(reader !== undefined, 'a view is opened before it is read');
      return reader.read(offset);
    },
    close: async () => reader?.close(),
  };
}

serveCalls(createCalls());
