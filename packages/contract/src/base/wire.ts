// Protobuf (proto3) codecs. `WireWriter` and `WireReader` implement each kind of field. The codecs for stored data are
// generated from .proto files, and call those methods directly, so that V8 optimizes each message separately. Other
// codecs are declared as a map from property names to fields, and `message` interprets that map.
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
  readonly read: (reader: WireReader, before: T) => T;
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
/** Size of a writer's first buffer, which suffices for most records. */
const initialBufferBytes = 256;

/** The default value of a `bytes` field. */
export const noBytes: Uint8Array = new Uint8Array(0);

/** Returns the default value of a secret field. Each message needs its own, because a secret can be wiped. */
export function createEmptySecret(): Secret {
  return new Secret(Buffer.alloc(0));
}

/**
 * Writes protobuf primitives and fields to a growing buffer. The `write` methods take a field's number, and write
 * nothing for the proto3 default. Repeated numbers are not packed; proto3 parsers must accept both forms.
 */
export class WireWriter {
  #buffer = Buffer.allocUnsafe(initialBufferBytes);
  #offset = 0;

  #reserve(bytes: number): void {
    if (this.#offset + bytes > this.#buffer.length) this.#grow(bytes);
  }

  #grow(bytes: number): void {
    const larger = Buffer.allocUnsafe(this.#buffer.length + this.#offset + bytes);
    larger.set(this.#buffer);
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
    const buffer = this.#buffer;
    let offset = this.#offset;
    let rest = n;
    // `&` keeps the low bits of any safe integer, and is faster than `%` of a floating-point number.
    for (; rest > 0x7f; rest = Math.floor(rest / 0x80)) buffer[offset++] = (rest & 0x7f) | 0x80;
    buffer[offset++] = rest;
    this.#offset = offset;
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

  #writeTag(number: number, wireType: 0 | 2): void {
    this.#reserve(5);
    this.#writeVarint(number * 8 + wireType);
  }

  writeUint(number: number, value: number): void {
    if (value === 0) return;
    this.#writeTag(number, 0);
    this.varint(value);
  }

  writeOptionalUint(number: number, value: number | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 0);
    this.varint(value);
  }

  writeRepeatedUint(number: number, values: readonly number[]): void {
    for (const value of values) this.writeOptionalUint(number, value);
  }

  writeInt64(number: number, value: bigint): void {
    if (value === 0n) return;
    this.#writeTag(number, 0);
    this.int64(value);
  }

  writeBool(number: number, value: boolean): void {
    if (value) this.writeOptionalBool(number, value);
  }

  writeOptionalBool(number: number, value: boolean | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 0);
    this.varint(value ? 1 : 0);
  }

  writeText(number: number, value: string): void {
    if (value.length > 0) this.writeOptionalText(number, value);
  }

  writeOptionalText(number: number, value: string | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 2);
    this.string(value);
  }

  writeRepeatedText(number: number, values: readonly string[]): void {
    for (const value of values) this.writeOptionalText(number, value);
  }

  writeBytes(number: number, value: Uint8Array): void {
    if (value.length > 0) this.writeOptionalBytes(number, value);
  }

  writeOptionalBytes(number: number, value: Uint8Array | undefined): void {
    if (value === undefined) return;
    this.#writeTag(number, 2);
    this.bytes(value);
  }

  writeRepeatedBytes(number: number, values: readonly Uint8Array[]): void {
    for (const value of values) this.writeOptionalBytes(number, value);
  }

  writeSecret(number: number, value: Secret): void {
    this.writeBytes(number, value.reveal());
  }

  writeMessage<T>(number: number, value: T | undefined, codec: Pick<MessageCodec<T>, 'write'>): void {
    if (value === undefined) return;
    this.#writeTag(number, 2);
    this.embed(codec, value);
  }

  writeRepeatedMessage<T>(number: number, values: readonly T[], codec: Pick<MessageCodec<T>, 'write'>): void {
    for (const value of values) this.writeMessage(number, value, codec);
  }

  /** Returns the bytes that were written. The writer must not be used afterwards. */
  finish(): Buffer {
    const written = this.#buffer.subarray(0, this.#offset);
    // A small buffer is a part of Node.js's pool, so a copy would retain as much memory.
    return this.#buffer.length <= Buffer.poolSize >>> 3 ? written : Buffer.from(written);
  }
}

const strictText = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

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
  embed<T>(codec: Pick<MessageCodec<T>, 'read'>): T {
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

  readMessage<T>(codec: Pick<MessageCodec<T>, 'read'>): T {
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

  readRepeatedMessage<T>(values: readonly T[], codec: Pick<MessageCodec<T>, 'read'>): readonly T[] {
    return append(values, this.readMessage(codec));
  }
}

/** Changes the array of a repeated field. That is safe, because each decode creates its own arrays. */
function append<T>(values: readonly T[], value: T): readonly T[] {
  (values as T[]).push(value);
  return values;
}

/** Declares a uint64, uint32 or enum field. Values must be safe integers. */
export function uint(number: number): Field<number> {
  return {
    number,
    wireType: 0,
    isRepeated: false,
    initial: () => 0,
    write: (writer, value) => writer.writeUint(number, value),
    read: (reader) => reader.readUint(),
  };
}

/** Declares an int64 or int32 field, which may be negative or exceed the safe integers. */
export function int64(number: number): Field<bigint> {
  return {
    number,
    wireType: 0,
    isRepeated: false,
    initial: () => 0n,
    write: (writer, value) => writer.writeInt64(number, value),
    read: (reader) => reader.readInt64(),
  };
}

/** Declares a protobuf `bool` field. */
export function bool(number: number): Field<boolean> {
  return {
    number,
    wireType: 0,
    isRepeated: false,
    initial: () => false,
    write: (writer, value) => writer.writeBool(number, value),
    read: (reader) => reader.readBool(),
  };
}

/** Declares a protobuf `string` field. Decoding rejects invalid UTF-8. */
export function text(number: number): Field<string> {
  return {
    number,
    wireType: 2,
    isRepeated: false,
    initial: () => '',
    write: (writer, value) => writer.writeText(number, value),
    read: (reader) => reader.readText(),
  };
}

/** Declares a protobuf `bytes` field. Decoded values share the input's memory. */
export function bytes(number: number): Field<Uint8Array> {
  return {
    number,
    wireType: 2,
    isRepeated: false,
    initial: () => noBytes,
    write: (writer, value) => writer.writeBytes(number, value),
    read: (reader) => reader.readBytes(),
  };
}

/** Declares a proto3 `optional` integer field, which distinguishes undefined from 0. */
export function optionalUint(number: number): Field<number | undefined> {
  return {
    number,
    wireType: 0,
    isRepeated: false,
    initial: () => undefined,
    write: (writer, value) => writer.writeOptionalUint(number, value),
    read: (reader) => reader.readUint(),
  };
}

export function optionalBool(number: number): Field<boolean | undefined> {
  return {
    number,
    wireType: 0,
    isRepeated: false,
    initial: () => undefined,
    write: (writer, value) => writer.writeOptionalBool(number, value),
    read: (reader) => reader.readBool(),
  };
}

export function optionalText(number: number): Field<string | undefined> {
  return {
    number,
    wireType: 2,
    isRepeated: false,
    initial: () => undefined,
    write: (writer, value) => writer.writeOptionalText(number, value),
    read: (reader) => reader.readText(),
  };
}

export function optionalBytes(number: number): Field<Uint8Array | undefined> {
  return {
    number,
    wireType: 2,
    isRepeated: false,
    initial: () => undefined,
    write: (writer, value) => writer.writeOptionalBytes(number, value),
    read: (reader) => reader.readBytes(),
  };
}

/** Declares an embedded message field, which decodes to undefined if absent. */
export function embed<T>(number: number, codec: MessageCodec<T>): Field<T | undefined> {
  return {
    number,
    wireType: 2,
    isRepeated: false,
    initial: () => undefined,
    write: (writer, value) => writer.writeMessage(number, value, codec),
    read: (reader) => reader.readMessage(codec),
  };
}

export function repeatedText(number: number): Field<readonly string[]> {
  return {
    number,
    wireType: 2,
    isRepeated: true,
    initial: () => [],
    write: (writer, value) => writer.writeRepeatedText(number, value),
    read: (reader, before) => reader.readRepeatedText(before),
  };
}

export function repeatedBytes(number: number): Field<readonly Uint8Array[]> {
  return {
    number,
    wireType: 2,
    isRepeated: true,
    initial: () => [],
    write: (writer, value) => writer.writeRepeatedBytes(number, value),
    read: (reader, before) => reader.readRepeatedBytes(before),
  };
}

export function repeatedUint(number: number): Field<readonly number[]> {
  return {
    number,
    wireType: 0,
    isRepeated: true,
    initial: () => [],
    write: (writer, value) => writer.writeRepeatedUint(number, value),
    read: (reader, before) => reader.readRepeatedUint(before),
  };
}

export function repeatedEmbed<T>(number: number, codec: MessageCodec<T>): Field<readonly T[]> {
  return {
    number,
    wireType: 2,
    isRepeated: true,
    initial: () => [],
    write: (writer, value) => writer.writeRepeatedMessage(number, value, codec),
    read: (reader, before) => reader.readRepeatedMessage(before, codec),
  };
}

/** A `bytes` field that decodes to a `Secret`. In a proto, mark it with `[debug_redact = true]`. */
export function secretBytes(number: number): Field<Secret> {
  return {
    number,
    wireType: 2,
    isRepeated: false,
    initial: createEmptySecret,
    write: (writer, value) => writer.writeSecret(number, value),
    read: (reader) => reader.readSecret(),
  };
}

/** A codec that can be embedded in another message. `initial` is the message with all defaults. */
export interface MessageCodec<T> extends Codec<T> {
  readonly initial: T;
  readonly read: (reader: WireReader) => T;
  readonly write: (writer: WireWriter, value: T) => void;
}

/** A message while it is decoded. */
export type Draft<T> = { -readonly [K in keyof T]: T[K] };

/** Creates the codec of a message from its reader, which must read to the message's end, and its writer. */
export function createMessageCodec<T>(read: MessageCodec<T>['read'], write: MessageCodec<T>['write']): MessageCodec<T> {
  return new FunctionCodec(read, write);
}

class FunctionCodec<T> implements MessageCodec<T> {
  readonly read: MessageCodec<T>['read'];
  readonly write: MessageCodec<T>['write'];
  #initial: T | undefined;

  constructor(read: MessageCodec<T>['read'], write: MessageCodec<T>['write']) {
    this.read = read;
    this.write = write;
  }

  /** Built on first use, so that a program compiles only the readers that it needs. */
  get initial(): T {
    this.#initial ??= this.decode(noBytes);
    return this.#initial;
  }

  readonly encode = (value: T): Buffer => {
    const writer = new WireWriter();
    this.write(writer, value);
    return writer.finish();
  };

  readonly decode = (input: Uint8Array): T => this.read(new WireReader(input));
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
      const at = byNumber.get(reader.nextField());
      const field = at === undefined ? undefined : fields[at];
      const name = at === undefined ? undefined : names[at];
      if (field === undefined || name === undefined) reader.skipField();
      else value[name] = field.read(reader, value[name]);
    }
    return value as MessageValues<S>;
  };
  const write = (writer: WireWriter, value: MessageValues<S>): void => {
    for (let at = 0; at < fields.length; at++) {
      const name = names[at];
      if (name !== undefined) fields[at]?.write(writer, value[name as keyof S]);
    }
  };
  return createMessageCodec(read, write);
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
      writer.writeMessage(row[0], fact, row[1] as AnyMessage);
      return writer.finish();
    },
    decode: (input) => {
      const reader = new WireReader(input);
      const key = reader.varint();
      const name = names.get(Math.floor(key / 8));
      const row = name === undefined ? undefined : table[name];
      if (row === undefined || key % 8 !== 2) throw new UnknownFactError(`unknown fact number ${Math.floor(key / 8)}`);
      const value = reader.embed(row[1] as AnyMessage);
      if (!reader.isAtEnd) throw new WireError('bytes follow the fact');
      value['type'] = name;
      return value;
    },
  };
}
