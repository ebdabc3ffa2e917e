// Strict DER reader: requires definite, minimal lengths and single-byte tags, and rejects trailing bytes. It never
// recurses; callers follow their own schema.
import { LockstepError } from '@lockstep/contract/errors';

export interface DerElement {
  readonly tag: number;
  readonly content: Uint8Array;
  /** The complete encoding: tag, length and content. */
  readonly whole: Uint8Array;
  /** Offset of the content in the outermost input. */
  readonly contentOffset: number;
}

export class DerReader {
  readonly #bytes: Uint8Array;
  /** Name of the input in error messages, such as `csr` or `certificate`. */
  readonly #label: string;
  readonly #offset: number;
  #position = 0;

  constructor(bytes: Uint8Array, what: string, offset = 0) {
    this.#bytes = bytes;
    this.#label = what;
    this.#offset = offset;
  }

  get isAtEnd(): boolean {
    return this.#position >= this.#bytes.length;
  }

  /** Tag of the next element, or undefined at the end of the input. */
  get peek(): number | undefined {
    return this.#bytes[this.#position];
  }

  refuse(rule: string): never {
    throw new LockstepError(
      'invalid-input',
      `${this.#label}: malformed DER at offset ${this.#offset + this.#position}: ${rule}`,
    );
  }

  /** Reads the next element, regardless of its tag. */
  any(): DerElement {
    const start = this.#position;
    const tag = this.#bytes[start];
    if (tag === undefined) return this.refuse('ends too early');
    if ((tag & 0x1f) === 0x1f) return this.refuse('tags of more than one byte are not supported');
    const { length, headerLength } = this.#length(start);
    const contentStart = start + headerLength;
    if (length > this.#bytes.length - contentStart) return this.refuse('a length reaches past the end');
    this.#position = contentStart + length;
    return {
      tag,
      content: this.#bytes.subarray(contentStart, this.#position),
      whole: this.#bytes.subarray(start, this.#position),
      contentOffset: this.#offset + contentStart,
    };
  }

  #length(start: number): { length: number; headerLength: number } {
    const first = this.#bytes[start + 1];
    if (first === undefined) return this.refuse('ends too early');
    if (first < 0x80) return { length: first, headerLength: 2 };
    const count = first & 0x7f;
    if (count === 0) return this.refuse('indefinite lengths are not DER');
    if (count > 4) return this.refuse('a length has more than four bytes');
    let length = 0;
    for (let i = 0; i < count; i++) {
      const byte = this.#bytes[start + 2 + i];
      if (byte === undefined) return this.refuse('ends too early');
      length = length * 0x100 + byte;
    }
    if (length < 0x80 || length < 0x100 ** (count - 1)) return this.refuse('a length is not minimal');
    return { length, headerLength: 2 + count };
  }

  /** Reads the next element, which must have the given tag. */
  next(tag: number): DerElement {
    if (this.peek !== tag) return this.refuse(`expected tag 0x${tag.toString(16)}`);
    return this.any();
  }

  optional(tag: number): DerElement | undefined {
    return this.peek === tag ? this.any() : undefined;
  }

  /** Consumes the next element and returns a reader for its content. */
  enter(tag: number): DerReader {
    return this.inside(this.next(tag));
  }

  /** Calls `read`, which must consume an element, until the end of the input. */
  readAll<T>(read: (from: DerReader) => T): readonly T[] {
    const items: T[] = [];
    while (!this.isAtEnd) items.push(read(this));
    return items;
  }

  inside(element: DerElement): DerReader {
    return new DerReader(element.content, this.#label, element.contentOffset);
  }

  /** Reads a non-negative INTEGER and returns its big-endian bytes without the sign byte. */
  positiveInteger(): Uint8Array {
    const { content } = this.next(0x02);
    const [first, second] = content;
    if (first === undefined) return this.refuse('an integer is empty');
    if (first >= 0x80) return this.refuse('an integer is negative');
    if (first === 0 && second !== undefined && second < 0x80) return this.refuse('an integer is not minimal');
    return first === 0 && content.length > 1 ? content.subarray(1) : content;
  }

  /** Reads a BIT STRING that has no unused bits and returns its bytes. */
  bitString(): Uint8Array {
    return this.bitStringElement().content;
  }

  /** Reads a BIT STRING and returns it as a `DerElement`. Use this for a BIT STRING that contains nested DER. */
  bitStringElement(): DerElement {
    const element = this.next(0x03);
    if (element.content[0] !== 0) return this.refuse('a bit string has unused bits');
    return { ...element, content: element.content.subarray(1), contentOffset: element.contentOffset + 1 };
  }

  boolean(): boolean {
    const { content } = this.next(0x01);
    if (content.length !== 1 || (content[0] !== 0 && content[0] !== 0xff)) return this.refuse('a boolean is not DER');
    return content[0] === 0xff;
  }

  /** Reads a UTCTime or GeneralizedTime (RFC 5280 §4.1.2.5) as milliseconds since the Unix epoch. */
  time(): number {
    const element = this.any();
    const text = Buffer.from(element.content).toString('latin1');
    const digits =
      element.tag === 0x17
        ? /^\d{12}Z$/.exec(text)?.[0]
        : element.tag === 0x18
          ? /^\d{14}Z$/.exec(text)?.[0]
          : undefined;
    if (digits === undefined) return this.refuse('a time is not in RFC 5280 format');
    const full = element.tag === 0x18 ? digits : `${Number(digits.slice(0, 2)) < 50 ? '20' : '19'}${digits}`;
    const iso = `${full.slice(0, 4)}-${full.slice(4, 6)}-${full.slice(6, 8)}T${full.slice(8, 10)}:${full.slice(10, 12)}:${full.slice(12, 14)}Z`;
    const ms = Date.parse(iso);
    // Date.parse rolls invalid dates over, for example from 30 February to 2 March.
    const isReal = !Number.isNaN(ms) && new Date(ms).toISOString().slice(0, 19) === iso.slice(0, 19);
    return isReal ? ms : this.refuse('invalid date or time');
  }

  finish(): void {
    if (!this.isAtEnd) this.refuse('bytes follow the value');
  }
}
