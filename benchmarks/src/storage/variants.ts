import { mkdirSync } from 'node:fs';
import { NodeId } from '@lockstep/contract/ids';
import { defaultLogStorageTuning, type LogStorageTuning, openLevelLog } from '@lockstep/core/log/level-log';
import type { LogStore } from '@lockstep/core/log/log-store';
import { AppendLog } from './append-log.ts';

const MiB = 1024 * 1024;

/** Name of the baseline variant: one record per entry, with LevelDB's default settings. */
export const baselineStorageVariantName = 'a record for each entry, LevelDB as it comes';
export const defaultStorageVariantName = 'the default: a record for each write';

const naive: LogStorageTuning = {
  recordEntriesMax: 1,
  reclaimBytesMin: Number.POSITIVE_INFINITY,
  compression: true,
  writeBufferBytes: 4 * MiB,
  blockCacheBytes: 8 * MiB,
  blockBytes: 4096,
};

const layouts: { readonly [name: string]: LogStorageTuning } = {
  [baselineStorageVariantName]: naive,
  'a record for each entry, otherwise the default': { ...defaultLogStorageTuning, recordEntriesMax: 1 },
  'a record for each write, LevelDB as it comes': {
    ...naive,
    recordEntriesMax: defaultLogStorageTuning.recordEntriesMax,
  },
  [defaultStorageVariantName]: defaultLogStorageTuning,
  'the default with a write buffer of 4 MiB': { ...defaultLogStorageTuning, writeBufferBytes: 4 * MiB },
  'the default with a write buffer of 128 MiB': { ...defaultLogStorageTuning, writeBufferBytes: 128 * MiB },
  'the default with blocks of 64 KiB': { ...defaultLogStorageTuning, blockBytes: 64 * 1024 },
  'the default with a cache of 64 MiB': { ...defaultLogStorageTuning, blockCacheBytes: 64 * MiB },
  'the default with compression': { ...defaultLogStorageTuning, compression: true },
};

export interface StorageVariant {
  readonly name: string;
  readonly open: (directory: string) => Promise<LogStore>;
}

export const storageVariants: readonly StorageVariant[] = [
  ...Object.entries(layouts).map(([name, layout]) => ({ name, open: (path: string) => openLevel(path, layout) })),
  {
    name: 'no LevelDB: files that are only appended to',
    open: async (directory) => {
      mkdirSync(directory, { recursive: true });
      return await Promise.resolve(new AppendLog(directory));
    },
  },
];

async function openLevel(directory: string, layout: LogStorageTuning): Promise<LogStore> {
  const membership = { voters: [NodeId(1)], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  const { store } = await openLevelLog({
    directory,
    clusterId: 'bench',
    node: NodeId(1),
    format: { incarnation: 1, membership },
    onFatal: (error) => {
      throw error;
    },
    layout,
  });
  return store;
}
