// Splits an issuer's revocations into shards, which keeps each CRL cheap to sign and download.
import type { ReadableState } from '@lockstep/contract/state';
import { crlPage, crlShards } from '../limits.ts';
import { RevokedEntries, revocationsFrom } from './revoked-entries.ts';

/** Returns the CRL shard for a lower-case hex serial number. Serial numbers are random, so the shards grow evenly. */
export function shardOf(serial: string): number {
  return Number.parseInt(serial.slice(-2), 16) % crlShards;
}

/** Caches the entries of all of an issuer's CRL shards, filled in one scan of its revocations. */
export class RevokedShards {
  readonly #shards: readonly RevokedEntries[] = Array.from({ length: crlShards }, () => new RevokedEntries());
  #through = 0;

  get through(): number {
    return this.#through;
  }

  /** Loads revocations up to ordinal `count` into their shards. */
  async catchUp(state: ReadableState, issuerId: string, count: number): Promise<void> {
    while (this.#through < count) {
      const found = await revocationsFrom(state, issuerId, this.#through + 1);
      for (const revocation of found) this.#shards[shardOf(revocation.serial)]?.fold(revocation, count);
      const last = found.length < crlPage ? count : Math.min(found.at(-1)?.ordinal ?? count, count);
      this.#through = Math.max(this.#through, last);
    }
    for (const shard of this.#shards) shard.reach(this.#through);
  }

  of(shard: number): RevokedEntries | undefined {
    return this.#shards[shard];
  }
}
