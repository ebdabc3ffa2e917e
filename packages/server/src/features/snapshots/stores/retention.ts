import type { Place } from './place.ts';

const pattern = /^lockstep-\d{8}T\d{6}Z\.snapshot$/;
/** An empty file beside a snapshot says that it was restored, opened, and served. */
const provenMark = '.proven';

export interface KeptSnapshot {
  readonly name: string;
  readonly bytes: number;
  readonly isProven: boolean;
}

/** `lockstep-20260102T030405Z.snapshot`: names in order of time. */
export function nameAt(now: Date): string {
  return `lockstep-${now.toISOString().replace(/[-:]|\.\d+/g, '')}.snapshot`;
}

/** Those that were kept there by `nameAt`, the oldest first. */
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

/** Which go when the newest `last` stay: never the newest that was proven. */
export function tooOld(kept: readonly KeptSnapshot[], last: number): readonly KeptSnapshot[] {
  const newestProven = kept.findLast(({ isProven }) => isProven);
  return kept.slice(0, Math.max(0, kept.length - last)).filter((one) => one !== newestProven);
}

/** Deletes old snapshots and returns their names. Names after `newest` come from a wrong clock: they stay, and are not counted. */
export async function removeOld(place: Place, last: number, newest: string): Promise<readonly string[]> {
  const kept = (await keptIn(place)).filter(({ name }) => name <= newest);
  const old = tooOld(kept, last);
  for (const { name, isProven } of old) {
    // The mark first: it must not outlive what it speaks of.
    if (isProven) await place.remove(name + provenMark);
    await place.remove(name);
  }
  return old.map(({ name }) => name);
}
