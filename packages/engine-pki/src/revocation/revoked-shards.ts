// Splits an issuer's revocations into shards, which keeps each CRL cheap to sign and download.
import type { Call } from '@lockstep/contract/engine';
import { crlPageSize, crlShardCount } from '../limits.ts';
import { CrlEntryCache, readRevocationPage } from './revoked-entries.ts';

/** Returns the CRL shard for a lower-case hex serial number. Serial numbers are random, so the shards grow evenly. */
export function getCrlShard(serial: string): number {
  return Number.parseInt(serial.slice(-2), 16) % crlShardCount;
}

/** Caches the entries of all of an issuer's CRL shards, filled in one scan of its revocations. */
export class CrlShardCache {
  readonly #shards: readonly CrlEntryCache[] = Array.from({ length: crlShardCount }, () => new CrlEntryCache());
  #lastOrdinal = 0;

  get lastOrdinal(): number {
    return this.#lastOrdinal;
  }

  /** Loads revocations up to sequence number `count` into their CRL shards. */
  async catchUp(call: Call, issuerId: string, count: number): Promise<void> {
    while (this.#lastOrdinal < count) {
      const found = await readRevocationPage(call, issuerId, this.#lastOrdinal + 1);
      for (const revocation of found) this.#shards[getCrlShard(revocation.serial)]?.add(revocation, count);
      const last = found.length < crlPageSize ? count : Math.min(found.at(-1)?.ordinal ?? count, count);
      this.#lastOrdinal = Math.max(this.#lastOrdinal, last);
    }
    for (const shard of this.#shards) shard.advanceTo(this.#lastOrdinal);
  }

  getShard(shard: number): CrlEntryCache | undefined {
    return this.#shards[shard];
  }
}
