// Entry point of the thread of an `ActiveDatabase`.
import { assert } from '@lockstep/contract/errors';
import type { KeyRange } from '@lockstep/contract/state';
import { StateDatabase } from './state-database.ts';
import { serveCalls } from './storage-thread.ts';

export type ActiveDatabaseCalls = {
  readonly open: (path: string) => Promise<void>;
  readonly listKeys: (range: KeyRange) => Promise<readonly string[]>;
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
    close: async () => database?.close(),
    destroy: async () => database?.destroy(),
  };
}

// A long list must not delay short ones.
serveCalls(createCalls(), 'concurrent');
