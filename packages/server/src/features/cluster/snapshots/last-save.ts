// Each node records when it last sent a whole snapshot to a client. The record is a file outside the replicated state,
// so that a save needs no write to the log, and a restore does not undo it.
import { constants, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const fileName = 'last-snapshot';

/** Records the time of a save. The text has a fixed length and is overwritten in place, which needs no free space. */
export async function recordSnapshotSave(dataDirectory: string, nowMs: number): Promise<void> {
  const flag = constants.O_WRONLY | constants.O_CREAT;
  await writeFile(join(dataDirectory, fileName), new Date(nowMs).toISOString(), { flag, mode: 0o600 });
}

/** Returns the time of the last save in RFC 3339 format, or undefined if the node has no readable record. */
export async function readLastSnapshotSave(dataDirectory: string): Promise<string | undefined> {
  const text = await readFile(join(dataDirectory, fileName), 'utf8').catch(() => '');
  return Number.isNaN(Date.parse(text)) ? undefined : text;
}
