// Encodes and decodes SSH data types (RFC 4251 §5).
import { LockstepError } from '@lockstep/contract/errors';

export function encodeUint32(n: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(n);
  return bytes;
}

export function encodeUint64(n: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(n);
  return bytes;
}

/** Encodes a length-prefixed string. */
export function encodeSshString(content: string | Uint8Array): Buffer {
  const bytes = typeof content === 'string' ? Buffer.from(content, 'utf8') : content;
  return Buffer.concat([encodeUint32(bytes.length), bytes]);
}

/** Encodes an unsigned integer as a minimal mpint, with a leading zero byte if the high bit is set. */
export function encodeMpint(bytes: Uint8Array): Buffer {
  const first = bytes.findIndex((byte) => byte !== 0);
  const short = first < 0 ? Buffer.alloc(0) : bytes.subarray(first);
  return encodeSshString((short[0] ?? 0) >= 0x80 ? Buffer.concat([Buffer.alloc(1), short]) : short);
}

/** Bounds-checked reader for untrusted data in SSH wire format. */
export class SshReader {
  #rest: Buffer;
  readonly #label: string;

  constructor(bytes: Buffer, label: string) {
    this.#rest = bytes;
    this.#label = label;
  }

  refuse(rule: string): never {
    throw new LockstepError('invalid-input', `${this.#label} ${rule}`);
  }

  get rest(): Buffer {
    return this.#rest;
  }

  uint32(): number {
    if (this.#rest.length < 4) this.refuse('is truncated');
    const n = this.#rest.readUInt32BE();
    this.#rest = this.#rest.subarray(4);
    return n;
  }

  string(): Buffer {
    const length = this.uint32();
    if (length > this.#rest.length) this.refuse('is truncated');
    const content = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return content;
  }

  text(): string {
    return this.string().toString('latin1');
  }

  /** Reads a positive mpint and strips its leading zero byte. */
  positive(): Buffer {
    const bytes = this.string();
    if (bytes.length === 0 || (bytes[0] ?? 0) >= 0x80) this.refuse('has a number that is not positive');
    return bytes[0] === 0 ? bytes.subarray(1) : bytes;
  }

  finish(): void {
    if (this.#rest.length > 0) this.refuse('has trailing bytes');
  }
}
