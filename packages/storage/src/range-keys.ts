import { LockstepError } from '@lockstep/contract/errors';
import type { KeyRange } from '@lockstep/contract/state';
import { keysPerRangeQueryMax } from './limits.ts';
import type { StateDatabase } from './state-directory.ts';
import { getPrefixUpperBound } from './state-key.ts';

/**
 * Lists a mount's keys in byte order as of the call, merging LevelDB with queued writes. Throws `invalid-input` if the
 * limit exceeds `keysPerRangeQueryMax`.
 */
export async function listKeysInRange(options: {
  readonly database: StateDatabase;
  /**
   * Writes that have not reached LevelDB yet. Each key, with its mount prefix, maps to true for a put or false for a
   * deletion.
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
  // Read more keys than the limit, because each queued deletion may remove one from the result.
  const stored = await database
    .keys<Uint8Array>({
      gte: start,
      lt: getPrefixUpperBound(prefix + range.prefix),
      limit: limit + deleted.size,
      keyEncoding: 'view',
    })
    .all();
  const merged = mergeKeys({ stored, added: added.toSorted((a, b) => Buffer.compare(a, b)), deleted, limit });
  return merged.map((fullKey) => fullKey.slice(prefix.length));
}

function mergeKeys(options: {
  readonly stored: readonly Uint8Array[];
  readonly added: readonly Buffer[];
  readonly deleted: ReadonlySet<string>;
  readonly limit: number;
}): readonly string[] {
  const { stored, added, deleted, limit } = options;
  const merged: string[] = [];
  for (let s = 0, a = 0; merged.length < limit && (s < stored.length || a < added.length); ) {
    const fromStored = stored[s];
    const fromAdded = added[a];
    const order = fromStored === undefined ? 1 : fromAdded === undefined ? -1 : Buffer.compare(fromStored, fromAdded);
    if (order <= 0) s++;
    if (order >= 0) a++;
    const key = decodeKey(order <= 0 ? fromStored : fromAdded);
    if (!deleted.has(key)) merged.push(key);
  }
  return merged;
}

function maxKey(a: Buffer, b: Buffer): Buffer {
  return Buffer.compare(a, b) >= 0 ? a : b;
}

function decodeKey(key: Uint8Array | undefined): string {
  return key === undefined ? '' : Buffer.from(key.buffer, key.byteOffset, key.length).toString();
}
