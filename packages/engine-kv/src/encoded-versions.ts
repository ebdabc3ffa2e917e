// A secret's metadata lists up to 100 versions by default, and every node rewrites it for each write. A write therefore
// copies the encoded versions, and decodes only those that it prunes.
import { WireReader } from '@lockstep/contract/wire';
import { type SecretMetadata, secretMetadataCodec, type SecretVersion } from './facts.generated.ts';

/** The number of `SecretMetadata.versions` in records.proto. */
const versionsFieldNumber = 5;

/** An encoded `SecretMetadata`, whose versions are decoded only on request. Positions count from the oldest version. */
export class EncodedVersions {
  readonly #record: Uint8Array;
  /** The offset of each version. The codec writes the versions next to each other. */
  readonly #starts: number[] = [];
  /** The offset after the last version, or the record's length if it has none. */
  readonly #end: number;

  constructor(record: Uint8Array) {
    this.#record = record;
    let end = record.length;
    for (const reader = new WireReader(record); !reader.isAtEnd;) {
      const start = reader.offset;
      const isVersion = reader.nextField() === versionsFieldNumber;
      reader.skipField();
      if (!isVersion) continue;
      this.#starts.push(start);
      end = reader.offset;
    }
    this.#end = end;
  }

  get count(): number {
    return this.#starts.length;
  }

  /** Decodes the versions before the position `end`. */
  decodeOldest(end: number): readonly SecretVersion[] {
    return secretMetadataCodec.decode(this.#record.subarray(this.#getOffset(0), this.#getOffset(end))).versions;
  }

  decodeLatest(): SecretVersion | undefined {
    return secretMetadataCodec.decode(this.sliceFrom(Math.max(0, this.count - 1))).versions[0];
  }

  /** Decodes the record's other fields. */
  decodeWithoutVersions(): Omit<SecretMetadata, 'versions'> {
    const head = this.#record.subarray(0, this.#getOffset(0));
    const hasTail = this.#end < this.#record.length;
    return secretMetadataCodec.decode(hasTail ? Buffer.concat([head, this.#record.subarray(this.#end)]) : head);
  }

  /** Returns the encoded versions from the position `start`. */
  sliceFrom(start: number): Uint8Array {
    return this.#record.subarray(this.#getOffset(start), this.#end);
  }

  /** Returns the record with a result of `sliceFrom` before its own versions, of which it must have at least one. */
  prepend(earlier: Uint8Array): Uint8Array {
    const offset = this.#getOffset(0);
    // The read cache would copy a buffer from Node.js's pool.
    const joined = Buffer.allocUnsafeSlow(this.#record.length + earlier.length);
    joined.set(this.#record.subarray(0, offset));
    joined.set(earlier, offset);
    joined.set(this.#record.subarray(offset), offset + earlier.length);
    return joined;
  }

  #getOffset(position: number): number {
    return this.#starts[position] ?? this.#end;
  }
}
