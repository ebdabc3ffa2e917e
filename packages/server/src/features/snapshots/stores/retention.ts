import type { Place } from './place.ts';

const pattern = /^lockstep-\d{8}T\d{6}Z\.snapshot$/;
/** Suffix of the empty marker file which records that a snapshot passed a test restore. */
const provenMark = '.proven';

export interface KeptSnapshot {
  readonly name: string;
  readonly bytes: number;
  readonly isProven: boolean;
}

/** Returns a name such as `lockstep-20260102T030405Z.snapshot`, which sorts chronologically. */
export function nameAt(now: Date): string {
  return `lockstep-${now.toISOString().replace(/[-:]|\.\d+/g, '')}.snapshot`;
}

/** Lists the snapshots named by `formatBackupName`, oldest first. */
export async function keptIn(place: Place): Promise<readonly KeptSnapshot[]> {
  const files = await place.list();
  const names = new Set(files.map(({ name }) => name));
  return files
    .filter(({ name }) => pattern.test(name))
    .map(({ name, bytes }) => ({ name, bytes, isProven: names.has(name + provenMark) }));
}

export async function markProven(place: Place, name: string): Promise<void> {
  await place.add(name + provenMark, async () => undefined);
}

/** Returns all backups except the newest `retainCount` and the newest verified one. */
export function tooOld(kept: readonly KeptSnapshot[], last: number): readonly KeptSnapshot[] {
  const newestProven = kept.findLast(({ isProven }) => isProven);
  return kept.slice(0, Math.max(0, kept.length - last)).filter((one) => one !== newestProven);
}

/**
 * Deletes old snapshots and returns their names. Names later than `newest` come from a wrong clock, and are neither
 * counted nor deleted.
 */
export async function removeOld(place: Place, last: number, newest: string): Promise<readonly string[]> {
  const kept = (await keptIn(place)).filter(({ name }) => name <= newest);
  const old = tooOld(kept, last);
  for (const { name, isProven } of old) {
    // Delete the marker first, so that it never outlives its snapshot.
    if (isProven) await place.remove(name + provenMark);
    await place.remove(name);
  }
  return old.map(({ name }) => name);
}
