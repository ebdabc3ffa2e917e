// Protobuf (proto3) codecs, each declared as a map from property names to fields. Codecs for stored data are generated
// from .proto files.
import { Secret } from '../secret.ts';

/** A protobuf field: its number and its encoding. */
export interface Field<T> {
  readonly number: number;
  readonly wireType: 0 | 2;
  readonly isRepeated: boolean;
  readonly initial: () => T;
  /** Writes the field's tag and value. Writes nothing if the value is the proto3 default. */
  readonly write: (writer: WireWriter, value: T) => void;
  /**
   * Decodes one occurrence of the field and returns the field's value. A repeated field appends the decoded element to
   * `before`.
   */
  readonly read: (reader: WireReader, wireType: number, before: T) => T;
}

/** A message definition that maps property names to protobuf fields. */
export type MessageShape = { readonly [name: string]: Field<never> | Field<unknown> | AnyField };
// oxlint-disable-next-line typescript/no-explicit-any -- a table's value types are only known per field; `Values` restores them.
type AnyField = Field<any>;
/** The decoded type of the message definition `S`. */
export type MessageValues<S extends MessageShape> = {
  readonly [K in keyof S]: S[K] extends Field<infer T> ? T : never;
};

/** Converts values to and from bytes. */
export interface Codec<T> {
  readonly encode: (value: T) => Buffer;
  /** Decodes a message, skipping unknown fields for forward compatibility. Throws WireError on malformed input. */
  readonly decode: (bytes: Uint8Array) => T;
}

/** Thrown for malformed protobuf input, or for a value that cannot be encoded. */
export class WireError extends Error {}

/** Thrown for a fact type that this build does not support. The node must not apply any later entry. */
export class UnknownFactError extends WireError {}

const depthMax = 32;

/** Writes protobuf primitives to a growing buffer. */
export class WireWriter {
  #buffer = Buffer.allocUnsafe(256);
  #offset = 0;

  #reserve(bytes: number): void {
    if (this.#offset + bytes <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(this.#buffer.length + this.#offset + bytes);
    this.#buffer.copy(larger, 0, 0, this.#offset);
    this.#buffer = larger;
  }

  varint(n: number): void {
    if (!Number.isSafeInteger(n) || n < 0) throw new WireError(`not an unsigned safe integer: ${n}`);
    this.#reserve(9);
    this.#writeVarint(n);
  }

  int64(n: bigint): void {
    this.#reserve(10);
    let rest = BigInt.asUintN(64, n);
    for (; rest > 0x7fn; rest >>= 7n) this.#buffer[this.#offset++] = Number(rest & 0x7fn) | 0x80;
    this.#buffer[this.#offset++] = Number(rest);
  }

  #writeVarint(n: number): void {
    let rest = n;
    while (rest > 0x7f) {
      this.#buffer[this.#offset++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    this.#buffer[this.#offset++] = rest;
  }

  bytes(value: Uint8Array): void {
    this.varint(value.length);
    this.#reserve(value.length);
    this.#buffer.set(value, this.#offset);
    this.#offset += value.length;
  }

  string(value: string): void {
    if (value.length < 0x80 && this.#tryWriteAscii(value)) return;
    const length = Buffer.byteLength(value);
    this.varint(length);
    this.#reserve(length);
    this.#offset += this.#buffer.write(value, this.#offset, length, 'utf8');
  }

  /** Writes a short text if it is ASCII. The loop is faster than the two native calls that other texts need. */
  #tryWriteAscii(value: string): boolean {
    this.#reserve(1 + value.length);
    const buffer = this.#buffer;
    let offset = this.#offset;
    buffer[offset++] = value.length;
    for (let at = 0; at < value.length; at++) {
      const code = value.charCodeAt(at);
      if (code > 0x7f) return false;
      buffer[offset++] = code;
    }
    this.#offset = offset;
    return true;
  }

  /** Writes a length-prefixed message in place. It is moved only if its length needs more than one byte. */
  embed<T>(codec: Pick<MessageCodec<T>, 'write'>, value: T): void {
    this.varint(0);
    const start = this.#offset;
    codec.write(this, value);
    const length = this.#offset - start;
    let shift = 0;
    for (let rest = length; rest > 0x7f; rest >>>= 7) shift++;
    if (shift > 0) {
      this.#reserve(shift);
      this.#buffer.copyWithin(start + shift, start, start + length);
    }
    this.#offset = start - 1;
    this.#writeVarint(length);
    this.#offset += length;
  }

  finish(): Buffer {
    const encoded = Buffer.allocUnsafe(this.#offset);
    this.#buffer.copy(encoded, 0, 0, this.#offset);
    return encoded;
  }
}

const strictText = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Reads protobuf primitives. Throws {@link WireError} on malformed input. Returned bytes share the input's memory. */
export class WireReader {
  readonly #bytes: Uint8Array;
  #offset = 0;
  readonly depth: number;

  constructor(bytes: Uint8Array, depth = 0) {
    if (depth > depthMax) throw new WireError('message is nested too deeply');
    this.#bytes = bytes;
    this.depth = depth;
  }

  get isAtEnd(): boolean {
    return this.#offset >= this.#bytes.length;
  }

  varint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 10; i++) {
      const byte = this.#bytes[this.#offset++];
      if (byte === undefined) throw new WireError('message is cut short');
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (!Number.isSafeInteger(value)) throw new WireError('integer is larger than 2^53-1');
        return value;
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
    for (let i = 0; i < 10; i++) {
      const byte = this.#bytes[this.#offset++];
      if (byte === undefined) throw new WireError('message is cut short');
      if (byte < 0x80) return;
    }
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
    if (start + length > this.#bytes.length) throw new WireError('message is cut short');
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
      if (this.#offset > this.#bytes.length) throw new WireError('message is cut short');
    } else throw new WireError(`unknown wire type ${wireType}`);
  }
}

interface Scalar<T> {
  readonly wireType: 0 | 2;
  readonly empty: T;
  readonly isEmpty: (value: T) => boolean;
  readonly write: (writer: WireWriter, value: T) => void;
  readonly read: (reader: WireReader) => T;
}

const uintScalar: Scalar<number> = {
  wireType: 0,
  empty: 0,
  isEmpty: (v) => v === 0,
  write: (writer, v) => writer.varint(v),
  read: (reader) => reader.varint(),
};
const int64Scalar: Scalar<bigint> = {
  wireType: 0,
  empty: 0n,
  isEmpty: (v) => v === 0n,
  write: (writer, v) => writer.int64(v),
  read: (reader) => reader.int64(),
};
const boolScalar: Scalar<boolean> = {
  wireType: 0,
  empty: false,
  isEmpty: (v) => !v,
  write: (writer, v) => writer.varint(v ? 1 : 0),
  read: (reader) => reader.varint() !== 0,
};
const textScalar: Scalar<string> = {
  wireType: 2,
  empty: '',
  isEmpty: (v) => v.length === 0,
  write: (writer, v) => writer.string(v),
  read: (reader) => reader.string(),
};
const noBytes: Uint8Array = new Uint8Array(0);
const bytesScalar: Scalar<Uint8Array> = {
  wireType: 2,
  empty: noBytes,
  isEmpty: (v) => v.length === 0,
  write: (writer, v) => writer.bytes(v),
  read: (reader) => reader.bytes(),
};

function embedScalar<T>(codec: MessageCodec<T>): Scalar<T> {
  return {
    wireType: 2,
    empty: codec.initial,
    isEmpty: () => false,
    write: (writer, v) => writer.embed(codec, v),
    read: (reader) => codec.read(new WireReader(reader.bytes(), reader.depth + 1)),
  };
}

const tag = (number: number, wireType: number): number => number * 8 + wireType;

function checkType(number: number, expected: number, wireType: number): void {
  if (expected !== wireType) throw new WireError(`field ${number} has wire type ${wireType}, not ${expected}`);
}

function createSingularField<T>(number: number, scalar: Scalar<T>): Field<T> {
  return {
    number,
    wireType: scalar.wireType,
    isRepeated: false,
    initial: () => scalar.empty,
    write: (writer, value) => {
      if (scalar.isEmpty(value)) return;
      writer.varint(tag(number, scalar.wireType));
      scalar.write(writer, value);
    },
    read: (reader, wireType) => {
      checkType(number, scalar.wireType, wireType);
      return scalar.read(reader);
    },
  };
}

function createOptionalField<T>(number: number, scalar: Scalar<T>): Field<T | undefined> {
  return {
    number,
    wireType: scalar.wireType,
    isRepeated: false,
    initial: () => undefined,
    write: (writer, value) => {
      if (value === undefined) return;
      writer.varint(tag(number, scalar.wireType));
      scalar.write(writer, value);
    },
    read: (reader, wireType) => {
      checkType(number, scalar.wireType, wireType);
      return scalar.read(reader);
    },
  };
}

function createRepeatedField<T>(number: number, scalar: Scalar<T>): Field<readonly T[]> {
  return {
    number,
    wireType: scalar.wireType,
    isRepeated: true,
    initial: () => [],
    // Write each element with its own tag instead of using the packed encoding. Proto3 parsers must accept both forms.
    write: (writer, values) => {
      for (const value of values) {
        writer.varint(tag(number, scalar.wireType));
        scalar.write(writer, value);
      }
    },
    read: (reader, wireType, before) => {
      // Mutating `before` is safe, because `initial` creates a new array for each decode.
      const values = before as T[];
      if (scalar.wireType === 0 && wireType === 2) {
        // Also accept repeated numbers in packed form, which other protobuf encoders produce.
        const packed = new WireReader(reader.bytes(), reader.depth);
        while (!packed.isAtEnd) values.push(scalar.read(packed));
        return values;
      }
      checkType(number, scalar.wireType, wireType);
      values.push(scalar.read(reader));
      return values;
    },
  };
}

/** Declares a uint64, uint32 or enum field. Values must be safe integers. */
export const uint = (number: number): Field<number> => createSingularField(number, uintScalar);
/** Declares an int64 or int32 field, which may be negative or exceed the safe integers. */
export const int64 = (number: number): Field<bigint> => createSingularField(number, int64Scalar);
/** Declares a protobuf `bool` field. */
export const bool = (number: number): Field<boolean> => createSingularField(number, boolScalar);
/** Declares a protobuf `string` field. Decoding rejects invalid UTF-8. */
export const text = (number: number): Field<string> => createSingularField(number, textScalar);
/** Declares a protobuf `bytes` field. Decoded values share the input's memory. */
export const bytes = (number: number): Field<Uint8Array> => createSingularField(number, bytesScalar);
/** Declares a proto3 `optional` integer field, which distinguishes undefined from 0. */
export const optionalUint = (number: number): Field<number | undefined> => createOptionalField(number, uintScalar);
export const optionalBool = (number: number): Field<boolean | undefined> => createOptionalField(number, boolScalar);
export const optionalText = (number: number): Field<string | undefined> => createOptionalField(number, textScalar);
export const optionalBytes = (number: number): Field<Uint8Array | undefined> =>
  createOptionalField(number, bytesScalar);
/** Declares an embedded message field, which decodes to undefined if absent. */
export const embed = <T>(number: number, codec: MessageCodec<T>): Field<T | undefined> =>
  createOptionalField(number, embedScalar(codec));
export const repeatedText = (number: number): Field<readonly string[]> => createRepeatedField(number, textScalar);
export const repeatedBytes = (number: number): Field<readonly Uint8Array[]> => createRepeatedField(number, bytesScalar);
export const repeatedUint = (number: number): Field<readonly number[]> => createRepeatedField(number, uintScalar);
export const repeatedEmbed = <T>(number: number, codec: MessageCodec<T>): Field<readonly T[]> =>
  createRepeatedField(number, embedScalar(codec));

/** A `bytes` field that decodes to a `Secret`. In a proto, mark it with `[debug_redact = true]`. */
export function secretBytes(number: number): Field<Secret> {
  const plain = bytes(number);
  return {
    ...plain,
    initial: () => new Secret(Buffer.alloc(0)),
    write: (writer, value) => plain.write(writer, value.reveal()),
    read: (reader, wireType, before) => new Secret(Buffer.from(plain.read(reader, wireType, before.reveal()))),
  };
}

/** A codec that can be embedded in another message. `initial` is the message with all defaults. */
export interface MessageCodec<T> extends Codec<T> {
  readonly initial: T;
  readonly read: (reader: WireReader) => T;
  readonly write: (writer: WireWriter, value: T) => void;
}

/**
 * Creates a protobuf codec from a table of fields. Fields may be added, but their numbers must never change or be
 * reused.
 *
 * @throws {Error} If two fields have the same number.
 * @see https://protobuf.dev/programming-guides/encoding/
 * @example
 * const codec = message({ path: text(1), version: uint(2) });
 * const encoded = codec.encode({ path: 'app/db', version: 3 });
 */
export function message<S extends MessageShape>(shape: S): MessageCodec<MessageValues<S>> {
  const names = Object.keys(shape);
  const fields: readonly AnyField[] = names.map((name) => shape[name] as AnyField);
  const byNumber = new Map<number, number>();
  fields.forEach((field, at) => {
    if (byNumber.has(field.number)) throw new Error(`two fields have number ${field.number}`);
    byNumber.set(field.number, at);
  });
  const defaults = Object.fromEntries(names.map((name, at) => [name, fields[at]?.initial()]));
  // Each message needs its own array or secret, because those are mutable.
  const unshared = names.filter((name) => shape[name]?.initial() !== defaults[name]);
  const createDefault = (): Record<string, unknown> => {
    const value: Record<string, unknown> = { ...defaults };
    for (const name of unshared) value[name] = shape[name]?.initial();
    return value;
  };
  const read = (reader: WireReader): MessageValues<S> => {
    const value = createDefault();
    while (!reader.isAtEnd) {
      const key = reader.varint();
      const wireType = key % 8;
      const at = byNumber.get(Math.floor(key / 8));
      const field = at === undefined ? undefined : fields[at];
      const name = at === undefined ? undefined : names[at];
      if (field === undefined || name === undefined) reader.skip(wireType);
      else value[name] = field.read(reader, wireType, value[name]);
    }
    return value as MessageValues<S>;
  };
  const write = (writer: WireWriter, value: MessageValues<S>): void => {
    for (let at = 0; at < fields.length; at++) {
      const name = names[at];
      if (name !== undefined) fields[at]?.write(writer, value[name as keyof S]);
    }
  };
  return {
    initial: createDefault() as MessageValues<S>,
    encode: (value) => {
      const writer = new WireWriter();
      write(writer, value);
      return writer.finish();
    },
    decode: (input) => read(new WireReader(input)),
    read,
    write,
  };
}

type FactTable = { readonly [name: string]: readonly [number, MessageCodec<never> | AnyMessage] };
// oxlint-disable-next-line typescript/no-explicit-any -- as above: `FactUnion` restores the type of each variant.
type AnyMessage = MessageCodec<any>;
/** The union type of all facts in the table `T`. Each variant has its message's fields and its name as `type`. */
export type FactUnion<T extends FactTable> = {
  readonly [K in keyof T & string]: T[K] extends readonly [number, MessageCodec<infer V>]
    ? { readonly type: K } & V
    : never;
}[keyof T & string];

/**
 * Creates the codec for an engine's facts, encoded as a protobuf `oneof`. Decoding an unknown number throws {@link
 * UnknownFactError}, because a node that skipped a fact would diverge.
 *
 * @param table - Maps each fact name to its field number and message codec.
 * @example
 * const codec = createFactCodec({ noteDeleted: [1, message({ name: text(1) })] });
 * const encoded = codec.encode({ type: 'noteDeleted', name: 'todo' });
 */
export function createFactCodec<const T extends FactTable>(table: T): Codec<FactUnion<T>> {
  const names = new Map<number, string>(Object.keys(table).map((name) => [table[name]?.[0] ?? 0, name]));
  return {
    encode: (fact) => {
      const row = table[fact.type];
      if (row === undefined) throw new WireError(`unknown fact ${fact.type}`);
      const writer = new WireWriter();
      writer.varint(tag(row[0], 2));
      writer.embed(row[1] as AnyMessage, fact);
      return writer.finish();
    },
    decode: (input) => {
      const reader = new WireReader(input);
      const key = reader.varint();
      const name = names.get(Math.floor(key / 8));
      const row = name === undefined ? undefined : table[name];
      if (row === undefined || key % 8 !== 2) throw new UnknownFactError(`unknown fact number ${Math.floor(key / 8)}`);
      const value = (row[1] as AnyMessage).read(new WireReader(reader.bytes(), 1));
      if (!reader.isAtEnd) throw new WireError('bytes follow the fact');
      value['type'] = name;
      return value;
    },
  };
}
