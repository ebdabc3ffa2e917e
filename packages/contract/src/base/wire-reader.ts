import { Secret } from '../secret.ts';
import { WireError } from './wire-errors.ts';

const depthMax = 32;
const strictText = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

interface MessageReader<T> {
  readonly read: (reader: WireReader) => T;
}

/**
 * Reads protobuf primitives and fields. Each `read` method returns the value of the field that `nextField` has started.
 * Throws {@link WireError} on malformed input. Returned bytes share the input's memory.
 */
export class WireReader {
  readonly #bytes: Uint8Array;
  #offset = 0;
  /** The end of the innermost message that is being read. */
  #end: number;
  #depth = 0;
  /** The number and wire type of the current field. */
  #number = 0;
  #wireType = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#end = bytes.length;
  }

  get isAtEnd(): boolean {
    return this.#offset >= this.#end;
  }

  /** The position of the next byte in the input. */
  get offset(): number {
    return this.#offset;
  }

  #readByte(): number {
    const byte = this.#offset < this.#end ? this.#bytes[this.#offset++] : undefined;
    if (byte === undefined) throw new WireError('message is cut short');
    return byte;
  }

  varint(): number {
    const first = this.#readByte();
    return first < 0x80 ? first : this.#readLongVarint(first);
  }

  #readLongVarint(first: number): number {
    let value = first & 0x7f;
    let scale = 0x80;
    for (let i = 1; i < 10; i++) {
      const byte = this.#readByte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) throw new WireError('integer is larger than 2^53-1');
        // V8 stores a small integer in the object, and allocates any other number.
        return value < 2 ** 30 ? value | 0 : value;
      }
      scale *= 0x80;
    }
    throw new WireError('integer has more than ten bytes');
  }

  int64(): bigint {
    const start = this.#offset;
    this.#skipVarint();
    const groups = this.#bytes.subarray(start, this.#offset);
    const unsigned = groups.reduceRight((value, byte) => (value << 7n) | BigInt(byte & 0x7f), 0n);
    return BigInt.asIntN(64, unsigned);
  }

  /** Skips a varint of up to 64 bits. An unknown field may exceed the safe integer range. */
  #skipVarint(): void {
    for (let i = 0; i < 10; i++) if (this.#readByte() < 0x80) return;
    throw new WireError('integer has more than ten bytes');
  }

  bytes(): Uint8Array {
    const start = this.#skipDelimited();
    return this.#bytes.subarray(start, this.#offset);
  }

  /** Skips a length-delimited value, and returns the offset of its first byte. */
  #skipDelimited(): number {
    const length = this.varint();
    const start = this.#offset;
    if (start + length > this.#end) throw new WireError('message is cut short');
    this.#offset += length;
    return start;
  }

  string(): string {
    const start = this.#skipDelimited();
    // A buffer decodes a range without creating a view. It replaces invalid bytes with U+FFFD, which valid text may
    // contain too.
    const lenient = Buffer.isBuffer(this.#bytes) ? this.#bytes.toString('utf8', start, this.#offset) : undefined;
    if (lenient?.includes('\ufffd') === false) return lenient;
    try {
      return strictText.decode(this.#bytes.subarray(start, this.#offset));
    } catch (cause) {
      throw new WireError('text is not UTF-8', { cause });
    }
  }

  skip(wireType: number): void {
    if (wireType === 0) this.#skipVarint();
    else if (wireType === 2) this.#skipDelimited();
    else if (wireType === 1 || wireType === 5) {
      this.#offset += wireType === 1 ? 8 : 4;
      if (this.#offset > this.#end) throw new WireError('message is cut short');
    } else throw new WireError(`unknown wire type ${wireType}`);
  }

  /** Reads a length-prefixed message. */
  embed<T>(codec: MessageReader<T>): T {
    const outerEnd = this.#enterDelimited();
    if (++this.#depth > depthMax) throw new WireError('message is nested too deeply');
    const value = codec.read(this);
    this.#depth--;
    this.#end = outerEnd;
    return value;
  }

  /** Limits the reader to a length-delimited value, and returns the earlier limit. */
  #enterDelimited(): number {
    const outerEnd = this.#end;
    const start = this.#skipDelimited();
    this.#end = this.#offset;
    this.#offset = start;
    return outerEnd;
  }

  /** Reads a tag, and returns the field's number. */
  nextField(): number {
    const tag = this.varint();
    this.#wireType = tag & 7;
    this.#number = tag < 2 ** 30 ? tag >> 3 : Math.floor(tag / 8);
    return this.#number;
  }

  skipField(): void {
    this.skip(this.#wireType);
  }

  #requireWireType(expected: 0 | 2): void {
    if (this.#wireType !== expected)
      throw new WireError(`field ${this.#number} has wire type ${this.#wireType}, not ${expected}`);
  }

  readUint(): number {
    this.#requireWireType(0);
    return this.varint();
  }

  readInt64(): bigint {
    this.#requireWireType(0);
    return this.int64();
  }

  readBool(): boolean {
    return this.readUint() !== 0;
  }

  readText(): string {
    this.#requireWireType(2);
    return this.string();
  }

  readBytes(): Uint8Array {
    this.#requireWireType(2);
    return this.bytes();
  }

  readSecret(): Secret {
    return new Secret(Buffer.from(this.readBytes()));
  }

  readMessage<T>(codec: MessageReader<T>): T {
    this.#requireWireType(2);
    return this.embed(codec);
  }

  /** Appends one number to `values`, or several in the packed form that other protobuf encoders produce. */
  readRepeatedUint(values: readonly number[]): readonly number[] {
    if (this.#wireType !== 2) return append(values, this.readUint());
    const outerEnd = this.#enterDelimited();
    while (!this.isAtEnd) append(values, this.varint());
    this.#end = outerEnd;
    return values;
  }

  readRepeatedText(values: readonly string[]): readonly string[] {
    return append(values, this.readText());
  }

  readRepeatedBytes(values: readonly Uint8Array[]): readonly Uint8Array[] {
    return append(values, this.readBytes());
  }

  readRepeatedMessage<T>(values: readonly T[], codec: MessageReader<T>): readonly T[] {
    return append(values, this.readMessage(codec));
  }
}

/** Changes the array of a repeated field. That is safe, because each decode creates its own arrays. */
function append<T>(values: readonly T[], value: T): readonly T[] {
  (values as T[]).push(value);
  return values;
}
