// Entry point of the thread of an `ActiveDatabase`.
import { assert } from '@lockstep/contract/errors';
import { type ListRequest, StateDatabase } from './state-database.ts';
import { serveCalls } from './storage-thread.ts';

export type ActiveDatabaseCalls = {
  readonly open: (path: string) => Promise<void>;
  readonly listKeys: (range: ListRequest) => Promise<readonly string[]>;
  /** Returns once each earlier list has its snapshot. A list takes that as soon as its call starts. */
  readonly awaitSnapshots: (nothing: undefined) => Promise<void>;
  readonly close: (nothing: undefined) => Promise<void>;
  readonly destroy: (nothing: undefined) => Promise<void>;
};

function createCalls(): ActiveDatabaseCalls {
  let database: StateDatabase | undefined;
  return {
    open: async (path) => {
      database = new StateDatabase(path);
    },
    listKeys: (range) => {
      assert(database !== undefined, 'a database is opened before it is read');
      return database.listKeys(range);
    },
    awaitSnapshots: async () => undefined,
    close: async () => database?.close(),
    destroy: async () => database?.destroy(),
  };
}

// A long list must not delay short ones.
serveCalls(createCalls(), 'concurrent');
