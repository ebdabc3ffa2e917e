import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { registerExitCleanup } from './exit-cleanup.ts';

export interface TemporaryFolder {
  /** Absolute path with symbolic links resolved. */
  readonly path: string;
  readonly remove: () => void;
  /** Cancels the automatic removal at exit. */
  readonly keep: () => void;
}

/** Creates a temporary directory that is removed at process exit unless `keep` is called. */
export function createTemporaryFolder(prefix: string): TemporaryFolder {
  const path = realpathSync(mkdtempSync(join(tmpdir(), prefix)));
  // Retry, because nodes that are exiting may still write to the directory.
  const remove = (): void => rmSync(path, { recursive: true, force: true, maxRetries: 5 });
  const unregister = registerExitCleanup(remove);
  return {
    path,
    keep: unregister,
    remove: () => {
      unregister();
      remove();
    },
  };
}
