import { readCounter } from '@lockstep/contract/counter';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { clampToRewinds } from '@lockstep/x509/ca-time';
import { encode, integerFromBytes, sequence, encodeTime } from '@lockstep/x509/der';
import {
  type Revocation,
  parseRevocationKey,
  revocationCountKey,
  revocationScanStartKey,
  issuerRevocationsPrefix,
} from '../keys.ts';
import { crlEntriesMax, crlPageSize } from '../limits.ts';

/** Minimum number of cached CRL entries before the entries of expired certificates are removed from the cache. */
const crlCacheEntriesBeforePruning = 10_000;

/**
 * Caches an issuer's encoded CRL entries, so that a CRL request loads only new revocations. Sequence numbers prevent
 * concurrent requests from adding a revocation twice.
 */
export class CrlEntryCache {
  #bytes: Buffer = Buffer.alloc(4096);
  #length = 0;
  #entries: Entry[] = [];
  #firstNotAfter = Number.POSITIVE_INFINITY;
  readonly #entriesMax: number;
  /** Highest revocation sequence number scanned so far. */
  #lastOrdinal = 0;

  constructor(entriesMax: number = crlEntriesMax) {
    this.#entriesMax = entriesMax;
  }

  get lastOrdinal(): number {
    return this.#lastOrdinal;
  }

  /** Loads revocations up to sequence number `count`. Throws if they exceed the CRL entry limit. */
  async catchUp(call: Call, issuerId: string, count: number): Promise<void> {
    while (this.#lastOrdinal < count) {
      const found = await readRevocationPage(call, issuerId, this.#lastOrdinal + 1);
      for (const revocation of found) this.add(revocation, count);
      if (found.length < crlPageSize) this.advanceTo(count);
      if (this.#entries.length > this.#entriesMax)
        throw new LockstepError(
          'failed-precondition',
          `issuer ${issuerId} has more than ${this.#entriesMax} revoked certificates, too many for one CRL: see {{crl_shard}} in config/urls`,
        );
    }
  }

  /** Marks all revocations up to sequence number `count` as loaded. */
  advanceTo(count: number): void {
    this.#lastOrdinal = Math.max(this.#lastOrdinal, count);
  }

  /**
   * Adds a revocation unless it is already cached or its sequence number exceeds `count`. Revocations must be added in
   * order.
   */
  add(revocation: Revocation, count: number): void {
    const { ordinal, notAfterSeconds } = revocation;
    if (ordinal <= this.#lastOrdinal || ordinal > count) return;
    // A revocation that tidy deletes while it is loaded has no version, so its time may be clamped too far.
    const revokedAtSeconds = Math.max(revocation.revokedAtSeconds, this.#entries.at(-1)?.revokedAtSeconds ?? 0);
    const serial = integerFromBytes(Buffer.from(revocation.serial, 'hex'));
    this.#append(encode(sequence(serial, encodeTime(revokedAtSeconds * 1000))));
    this.#entries.push({ end: this.#length, ordinal, revokedAtSeconds, notAfterSeconds });
    this.#firstNotAfter = Math.min(this.#firstNotAfter, notAfterSeconds);
    this.#lastOrdinal = ordinal;
  }

  #append(entry: Buffer): void {
    if (this.#length + entry.length > this.#bytes.length) {
      const larger = Buffer.alloc(this.#bytes.length * 2);
      this.#bytes.copy(larger, 0, 0, this.#length);
      this.#bytes = larger;
    }
    entry.copy(this.#bytes, this.#length);
    this.#length += entry.length;
  }

  /** Returns the sequence number of the last revocation at or before the Unix time `seconds`, or 0 if there is none. */
  getLastOrdinalAt(seconds: number): number {
    const count = this.#countWhile((entry) => entry.revokedAtSeconds <= seconds);
    return this.#entries[count - 1]?.ordinal ?? 0;
  }

  /**
   * Counts the leading entries that satisfy the predicate, by binary search. Entries are sorted in order of revocation.
   */
  #countWhile(predicate: (entry: Entry) => boolean): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const entry = this.#entries[middle];
      if (entry !== undefined && predicate(entry)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Returns the DER of the CRL entries with sequence numbers from `after + 1` through `lastOrdinal`. Omits certificates
   * that expire before `notAfterSecondsMin`.
   */
  slice({ after, lastOrdinal: through, notAfterSecondsMin: endingFrom }: CrlEntryRange): {
    readonly der: Buffer;
    readonly count: number;
    readonly lastRevokedAtSeconds: number;
  } {
    const first = this.#countWhile(({ ordinal }) => ordinal <= after);
    const end = this.#countWhile(({ ordinal }) => ordinal <= through);
    const lastRevokedAtSeconds = end > first ? (this.#entries[end - 1]?.revokedAtSeconds ?? 0) : 0;
    let start = this.#entries[first - 1]?.end ?? 0;
    const stop = this.#entries[end - 1]?.end ?? 0;
    if (end <= first) return { der: Buffer.alloc(0), count: 0, lastRevokedAtSeconds };
    // Fast path: no entry has expired, so the range is one contiguous slice.
    if (this.#firstNotAfter >= endingFrom)
      return { der: this.#bytes.subarray(start, stop), count: end - first, lastRevokedAtSeconds };
    const retained: Buffer[] = [];
    for (const entry of this.#entries.slice(first, end)) {
      if (entry.notAfterSeconds >= endingFrom) retained.push(this.#bytes.subarray(start, entry.end));
      start = entry.end;
    }
    return { der: Buffer.concat(retained), count: retained.length, lastRevokedAtSeconds };
  }

  /**
   * Drops the entries of certificates that expire before the Unix time `seconds`. Does nothing until they make up at
   * least half of the cache.
   */
  compactExpired(seconds: number): void {
    if (this.#firstNotAfter >= seconds || this.#entries.length < crlCacheEntriesBeforePruning) return;
    const isKept = ({ notAfterSeconds }: Entry): boolean => notAfterSeconds >= seconds;
    const keptCount = this.#entries.reduce((sum, entry) => sum + Number(isKept(entry)), 0);
    if (keptCount * 2 > this.#entries.length) return;
    const old = this.#entries;
    const oldBytes = this.#bytes;
    this.#entries = [];
    this.#bytes = Buffer.alloc(4096);
    this.#length = 0;
    this.#firstNotAfter = Number.POSITIVE_INFINITY;
    let start = 0;
    for (const entry of old) {
      if (isKept(entry)) {
        this.#firstNotAfter = Math.min(this.#firstNotAfter, entry.notAfterSeconds);
        this.#append(oldBytes.subarray(start, entry.end));
        this.#entries.push({ ...entry, end: this.#length });
      }
      start = entry.end;
    }
  }
}

interface Entry {
  /** End offset of the entry in the buffer. */
  readonly end: number;
  readonly ordinal: number;
  readonly revokedAtSeconds: number;
  readonly notAfterSeconds: number;
}

export interface CrlEntryRange {
  readonly after: number;
  readonly lastOrdinal: number;
  readonly notAfterSecondsMin: number;
}

/**
 * Reads one page of an issuer's revocations, starting at the sequence number `ordinal`. None is dated in the future.
 */
export async function readRevocationPage(
  call: Call,
  issuerId: string,
  ordinal: number,
): Promise<readonly Revocation[]> {
  const range = {
    prefix: issuerRevocationsPrefix(issuerId),
    from: revocationScanStartKey(issuerId, ordinal),
    limit: crlPageSize,
  };
  const untracked = { cluster: call.cluster, state: ignoreConflicts(call.state, 'a revocation never changes') };
  return (await call.state.keys(range)).map((key) => {
    const stored = parseRevocationKey(key);
    const revokedAtSeconds = Math.floor(clampToRewinds(untracked, key, stored.revokedAtSeconds * 1000) / 1000);
    return { ...stored, revokedAtSeconds };
  });
}

/** Returns the total number of revocations ever recorded for an issuer. */
export function getRevocationCount(state: ReadableState, issuerId: string): number {
  return readCounter(state.get(revocationCountKey(issuerId)));
}
