import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import type { TableFile } from '@lockstep/core/log/scan-leveldb';
import { scanLevelDbTable } from '@lockstep/core/log/scan-table';
import { deferredTableCheckBytesPerSecond, tablesCheckedAfterCrashBytes } from './limits.ts';

/** File in the state directory that lists the tables still to verify. Each line has a relative path and a size. */
const listFileName = 'unchecked';

/**
 * Verifies a database's newest table files after an unclean shutdown, and lists the others for
 * `startDeferredTableCheck`.
 *
 * A corrupt table can make LevelDB abort the process, so it may have caused the shutdown. If the list of an earlier
 * crash remains, all tables are verified now. A corrupt table therefore cannot cause a crash loop.
 *
 * @param tables - The tables in use, newest first.
 * @throws {LockstepError} `corrupt` if a table is corrupt.
 */
export async function checkTablesAfterCrash(
  databasePath: string,
  tables: readonly TableFile[],
  bytesMax: number = tablesCheckedAfterCrashBytes,
): Promise<void> {
  const listFile = join(dirname(databasePath), listFileName);
  let bytesLeft = existsSync(listFile) ? Number.POSITIVE_INFINITY : bytesMax;
  const deferred: string[] = [];
  for (const { name, bytes } of tables) {
    if (bytesLeft > 0) await scanLevelDbTable(join(databasePath, name), bytes);
    else deferred.push(`${basename(databasePath)}/${name} ${bytes}\n`);
    bytesLeft -= bytes;
  }
  if (deferred.length === 0) await rm(listFile, { force: true });
  else await writeFile(listFile, deferred.join(''), { mode: 0o600, flush: true });
}

export interface DeferredTableCheckOptions {
  /** The state directory. */
  readonly directory: string;
  readonly onCorruption: (reason: string) => void;
  readonly onFault: (error: unknown) => void;
}

/** Verifies the tables that `checkTablesAfterCrash` listed, at a limited rate, until the result is disposed. */
export function startDeferredTableCheck(options: DeferredTableCheckOptions): AsyncDisposable {
  const controller = new AbortController();
  const running = checkListedTables(options, controller.signal).catch((error: unknown) => {
    if (!controller.signal.aborted) options.onFault(error);
  });
  return {
    [Symbol.asyncDispose]: async () => {
      controller.abort();
      await running;
    },
  };
}

async function checkListedTables(
  { directory, onCorruption }: DeferredTableCheckOptions,
  signal: AbortSignal,
): Promise<void> {
  const listFile = join(directory, listFileName);
  if (!existsSync(listFile)) return;
  for (const [, name = '', size] of (await readFile(listFile, 'utf8')).matchAll(/^(\S+) (\d+)\n/gm)) {
    const [file, bytes] = [join(directory, name), Number(size)];
    await sleep((bytes / deferredTableCheckBytesPerSecond) * 1_000, undefined, { signal });
    try {
      await scanLevelDbTable(file, bytes);
    } catch (error) {
      // A compaction or a snapshot has replaced the table.
      if (!existsSync(file)) continue;
      if (!(error instanceof LockstepError) || error.code !== 'corrupt') throw error;
      return onCorruption(error.message);
    }
  }
  await rm(listFile, { force: true });
}
