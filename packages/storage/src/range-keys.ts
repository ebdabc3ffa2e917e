import { LockstepError } from '@lockstep/contract/errors';
import type { KeyRange } from '@lockstep/contract/state';
import { keysPerRangeQueryMax, rangeReadBytesMax } from './limits.ts';
import type { StateDatabase } from './state-directory.ts';

/**
 * Lists a mount's keys in byte order as of the call, merging LevelDB with queued writes. Throws `invalid-input` if the
 * limit exceeds `keysPerRangeQueryMax`.
 */
export async function listKeysInRange(options: {
  readonly database: StateDatabase;
  /** The LevelDB snapshot to read. Defaults to the current contents. */
  readonly snapshot?: ReturnType<StateDatabase['snapshot']>;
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
  const query = {
    gte: start.toString(),
    lt: getPrefixSuccessor(prefix + range.prefix),
    // Read more keys than the limit, because each queued deletion may remove one from the result.
    limit: limit + deleted.size,
    // Use string encodings to avoid allocating buffers, which costs more than the rest of the query. With a binary
    // value encoding, classic-level allocates an empty buffer for each key, even though no values are read.
    keyEncoding: 'utf8',
    valueEncoding: 'utf8',
    highWaterMarkBytes: rangeReadBytesMax,
    snapshot: options.snapshot,
  };
  const stored = await database.keys(query).all();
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
  for (let s = 0, a = 0; merged.length < limit && (s < stored.length || a < added.length); ) {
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

/** Returns the first string, in UTF-8 byte order, that follows all strings that start with `prefix`. */
function getPrefixSuccessor(prefix: string): string {
  const characters = Array.from(prefix.toWellFormed());
  // Drop trailing U+10FFFF characters, which cannot be incremented. At least one character remains, because the mount's
  // prefix ends in a slash.
  while (characters.at(-1) === '\u{10ffff}') characters.pop();
  const last = characters.pop()?.codePointAt(0) ?? 0;
  // Skip the surrogates, which UTF-8 cannot encode.
  return characters.join('') + String.fromCodePoint(last === 0xd7_ff ? 0xe0_00 : last + 1);
}
