import { cp, readdir, rm } from 'node:fs/promises';

const attemptsMax = 20;

/**
 * Copies the directory of an open log, as a crash would leave it. LevelDB may replace table files in the background, so
 * the copy is repeated until the directory had the same files throughout.
 */
export async function copyOpenLog(directory: string, target: string): Promise<void> {
  const listFiles = async (): Promise<string> => (await readdir(directory, { recursive: true })).toSorted().join();
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    const before = await listFiles();
    const [copy] = await Promise.allSettled([cp(directory, target, { recursive: true })]);
    if ((await listFiles()) === before) {
      if (copy.status === 'rejected') throw copy.reason;
      return;
    }
    await rm(target, { recursive: true, force: true });
  }
  throw new Error(`${directory} changed during each of ${attemptsMax} copies`);
}
