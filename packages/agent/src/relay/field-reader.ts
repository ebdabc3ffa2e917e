import { ProtocolError } from './socket-reads.ts';

/** Reads the fields of one message in order. Each method throws a {@link ProtocolError} if the message is too short. */
export class FieldReader {
  #rest: Buffer;

  constructor(message: Buffer) {
    this.#rest = message;
  }

  get isAtEnd(): boolean {
    return this.#rest.length === 0;
  }

  readBytes(length: number): Buffer {
    if (length < 0 || length > this.#rest.length) throw new ProtocolError('a message is truncated');
    const bytes = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return bytes;
  }

  readByte(): number {
    return this.readBytes(1).readUInt8();
  }

  /** Reads a string that ends with NUL, and returns it without that byte. */
  readTerminated(): Buffer {
    const bytes = this.readBytes(this.#rest.indexOf(0));
    this.readByte();
    return bytes;
  }

  readRest(): Buffer {
    return this.readBytes(this.#rest.length);
  }
}

/** Encodes a string that ends with NUL. Text is encoded as UTF-8. */
export function terminate(value: string | Buffer): Buffer {
  return Buffer.concat([Buffer.from(value), Buffer.of(0)]);
}
