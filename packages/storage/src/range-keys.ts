import { LockstepError } from '@lockstep/contract/errors';
import type { KeyRange } from '@lockstep/contract/state';
import { getCurrentTurnKey, yieldIfInHandler } from '@lockstep/contract/work-budget';
import type { StateDatabase } from './state-database.ts';

/** Maximum keys per range query: 100,000 (a few megabytes of JSON), plus one to detect truncation. */
export const keysPerRangeQueryMax = 100_001;
/** A handler yields after a range read that returns more keys than this. A shorter read does not justify the delay. */
const keysWithoutYieldMax = 16;

/**
 * Lists a mount's keys in byte order as of the call, merging the database with queued writes.
 * Throws `invalid-input` if the limit exceeds `keysPerRangeQueryMax`, or `unavailable` if too many lists are waiting.
 */
export async function listKeysInRange(options: {
  readonly database: Pick<StateDatabase, 'listKeys'>;
  /**
   * Writes that have not reached the database yet. Each key, with its mount prefix, maps to true for a put or false for
   * a deletion.
   */
  readonly pending: ReadonlyMap<string, boolean>;
  /** Key prefix of the mount. */
  readonly prefix: string;
  readonly range: KeyRange;
}): Promise<readonly string[]> {
  const { database, pending, prefix, range } = options;
  const { limit } = range;
  if (!Number.isInteger(limit) || limit < 0 || limit > keysPerRangeQueryMax)
    throw new LockstepError('invalid-input', `limit must be between 0 and ${keysPerRangeQueryMax}, not ${limit}`);
  const start = maxKey(Buffer.from(prefix + range.prefix), Buffer.from(prefix + (range.from ?? range.prefix)));
  const added: Buffer[] = [];
  const deleted = new Set<string>();
  for (const [fullKey, isPut] of pending) {
    if (!isPut) deleted.add(fullKey);
    const key = Buffer.from(fullKey);
    if (isPut && Buffer.compare(key, start) >= 0) added.push(key);
  }
  const stored = await database.listKeys({
    prefix: prefix + range.prefix,
    from: start.toString(),
    // Read more keys than the limit, because each queued deletion may remove one from the result.
    limit: limit + deleted.size,
    // Outside a handler, each mount has a turn.
    turnKey: getCurrentTurnKey() ?? prefix,
  });
  // Many range reads can finish in one turn, and each handler then reads a record for each key.
  if (Math.min(limit, stored.length + added.length) > keysWithoutYieldMax) await yieldIfInHandler();
  const merged =
    pending.size === 0
      ? stored
      : mergeKeys({ stored, added: added.toSorted((a, b) => Buffer.compare(a, b)), deleted, limit });
  return merged.map((fullKey) => fullKey.slice(prefix.length));
}

function mergeKeys(options: {
  readonly stored: readonly string[];
  readonly added: readonly Buffer[];
  readonly deleted: ReadonlySet<string>;
  readonly limit: number;
}): readonly string[] {
  const { stored, added, deleted, limit } = options;
  const merged: string[] = [];
  for (let s = 0, a = 0; merged.length < limit && (s < stored.length || a < added.length);) {
    const fromStored = stored[s];
    const fromAdded = added[a];
    // Compare bytes, because JavaScript orders strings by UTF-16 code unit.
    const order =
      fromStored === undefined ? 1 : fromAdded === undefined ? -1 : Buffer.compare(Buffer.from(fromStored), fromAdded);
    if (order <= 0) s++;
    if (order >= 0) a++;
    const key = (order <= 0 ? fromStored : fromAdded?.toString()) ?? '';
    if (!deleted.has(key)) merged.push(key);
  }
  return merged;
}

function maxKey(a: Buffer, b: Buffer): Buffer {
  return Buffer.compare(a, b) >= 0 ? a : b;
}
