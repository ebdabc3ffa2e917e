// Protobuf (proto3) codecs. `WireWriter` and `WireReader` implement each kind of field. The codecs for stored data are
// generated from .proto files, and call those methods directly, so that V8 optimizes each message separately. Other
// codecs are declared as a map from property names to fields, and `message` interprets that map.
import { Secret } from '../secret.ts';
import { UnknownFactError, WireError } from './wire-errors.ts';
import { WireReader } from './wire-reader.ts';
import { WireWriter } from './wire-writer.ts';

export { UnknownFactError, WireError, WireReader, WireWriter };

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

/** The default value of a `bytes` field. */
export const noBytes: Uint8Array = new Uint8Array(0);

/** Returns the default value of a secret field. Each message needs its own, because a secret can be wiped. */
export function createEmptySecret(): Secret {
  return new Secret(Buffer.alloc(0));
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
