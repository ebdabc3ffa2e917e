// Lets a view skip the decryption of records that an earlier view has verified.
//
// A *run* is a sequence of consecutive records of a snapshot file. Its SHA-256 identifies it. The same bytes
// decrypt to the same values under the same keys, so a known run adds the same amount to the state digest. A view still
// reads and hashes every byte, and compares the whole digest: a changed, moved or missing record fails as before.
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { digestBytes } from './state-record-hasher.ts';

/** Average number of records in a run. One changed record makes the next view decrypt its whole run. */
const recordsPerRun = 16;
/** Maximum runs that a node remembers: 4 MiB, for about a million records. It decrypts the others every time. */
const runsMax = 65_536;
const hashBytes = 32;
const entryBytes = hashBytes + digestBytes;

/** Returns whether a run ends with this key. No other key matters, so a write changes only its own run. */
export function endsRun(fullKey: string): boolean {
  return crc32(fullKey) % recordsPerRun === 0;
}

/** The runs that an earlier view has verified, and those of this view. Used in the view's thread. */
export class VerifiedRuns {
  readonly #earlier = new Map<string, Uint8Array>();
  readonly #current = new Map<string, Uint8Array>();

  /** @param earlier - A result of `export` from a view with the same keys. */
  constructor(earlier: Uint8Array = new Uint8Array(0)) {
    const entries = Buffer.from(earlier.buffer, earlier.byteOffset, earlier.length);
    for (let at = 0; at < entries.length; at += entryBytes)
      this.#earlier.set(
        entries.toString('latin1', at, at + hashBytes),
        entries.subarray(at + hashBytes, at + entryBytes),
      );
  }

  /** Returns the digest of a run's records. Calls `verify` for it unless the run is known. */
  getDigest(run: Uint8Array, verify: () => Uint8Array): Uint8Array {
    const id = hash('sha256', run, 'binary');
    const digest = this.#earlier.get(id) ?? verify();
    if (this.#current.size < runsMax) this.#current.set(id, digest);
    return digest;
  }

  /** Returns the hash and the digest of each run of this view. They reveal no value and no key. */
  export(): Uint8Array {
    const entries = Buffer.alloc(this.#current.size * entryBytes);
    let at = 0;
    for (const [id, digest] of this.#current) {
      entries.write(id, at, 'latin1');
      entries.set(digest, at + hashBytes);
      at += entryBytes;
    }
    return entries;
  }
}
