import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import {
  bool,
  bytes,
  embed,
  createFactCodec,
  int64,
  message,
  optionalBool,
  optionalBytes,
  optionalText,
  optionalUint,
  repeatedBytes,
  repeatedEmbed,
  repeatedText,
  repeatedUint,
  text,
  uint,
  WireError,
} from './wire.ts';

const inner = message({ name: text(1), size: uint(2) });
const everyKind = message({
  count: uint(1),
  isOn: bool(2),
  name: text(3),
  body: bytes(4),
  maybeCount: optionalUint(5),
  maybeOn: optionalBool(6),
  maybeName: optionalText(7),
  maybeBody: optionalBytes(8),
  part: embed(9, inner),
  names: repeatedText(10),
  bodies: repeatedBytes(11),
  counts: repeatedUint(12),
  // Field numbers above 15 need a two-byte tag, and those above 2047 a three-byte tag.
  parts: repeatedEmbed(16, inner),
  last: text(2048),
});

const { root } = protobuf.parse(
  `syntax = "proto3";
  message Inner { string name = 1; uint64 size = 2; }
  message EveryKind {
    uint64 count = 1; bool is_on = 2; string name = 3; bytes body = 4;
    optional uint64 maybe_count = 5; optional bool maybe_on = 6; optional string maybe_name = 7; optional bytes maybe_body = 8;
    Inner part = 9;
    repeated string names = 10; repeated bytes bodies = 11; repeated uint64 counts = 12 [packed = false];
    repeated Inner parts = 16; string last = 2048;
  }`,
);
const reference = root.lookupType('EveryKind');

const anyCount = fc.oneof(fc.maxSafeNat(), fc.constantFrom(0, 1, 127, 128, 2 ** 32, 2 ** 53 - 1));
const anyText = fc.string({ unit: 'grapheme', maxLength: 20 });
const anyBytes = fc.uint8Array({ maxLength: 40 }).map((array): Uint8Array => Buffer.from(array));
const anyInner = fc.record({ name: anyText, size: anyCount });
const maybe = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(arbitrary, { nil: undefined });
const shortArray = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(arbitrary, { maxLength: 5 });
const anyMessage = fc.record({
  count: anyCount,
  isOn: fc.boolean(),
  name: anyText,
  body: anyBytes,
  maybeCount: maybe(anyCount),
  maybeOn: maybe(fc.boolean()),
  maybeName: maybe(anyText),
  maybeBody: maybe(anyBytes),
  part: maybe(anyInner),
  names: shortArray(anyText),
  bodies: shortArray(anyBytes),
  counts: shortArray(anyCount),
  parts: shortArray(anyInner),
  last: anyText,
});

/** Normalizes a value for comparison: drops undefined fields, and converts Buffers and Uint8Arrays to hex. */
function normalize(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (Array.isArray(value)) return value.map(normalize);
  if (typeof value !== 'object' || value === null) return value;
  const present = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(present.map(([name, field]) => [name, normalize(field)]));
}

function read(encoded: Uint8Array): object {
  return reference.toObject(reference.decode(encoded), { longs: Number, arrays: true });
}

/** Defaults of the non-optional fields. The `defaults` option of protobufjs would also fill in optional ones. */
const zeroes: { readonly [name: string]: unknown } = {
  count: 0,
  isOn: false,
  name: '',
  body: Buffer.alloc(0),
  last: '',
};
function withZeroes(plain: object): object {
  const nested = (part: unknown): unknown => ({ name: '', size: 0, ...(part as object) });
  const filled = Object.entries({ ...zeroes, ...plain }).map(([name, field]) => {
    if (name === 'part') return [name, nested(field)];
    return [name, name === 'parts' && Array.isArray(field) ? field.map(nested) : field];
  });
  return Object.fromEntries(filled);
}

/** Drops non-optional fields that have their default value, as a canonical proto3 encoder does. */
function withoutZeroes(value: object): { [name: string]: unknown } {
  const isZero = (field: unknown): boolean => field === 0 || field === false || field === '' || isEmptyBytes(field);
  const part = (field: object): object =>
    Object.fromEntries(Object.entries(field).filter(([, inside]) => !isZero(inside)));
  const retained = Object.entries(value).filter(
    ([name, field]) => field !== undefined && !(name in zeroes && isZero(field)),
  );
  const slim = retained.map(([name, field]) => {
    if (name === 'part') return [name, part(field)];
    return [name, name === 'parts' ? field.map(part) : field];
  });
  return Object.fromEntries(slim);
}

function isEmptyBytes(field: unknown): boolean {
  return field instanceof Uint8Array && field.length === 0;
}

describe('message codec', () => {
  it('encodes messages that protobufjs can decode', async () => {
    await fc.assert(
      fc.property(anyMessage, (value) => {
        expect(normalize(withZeroes(read(everyKind.encode(value))))).toEqual(normalize(value));
      }),
    );
  });

  it('decodes messages encoded by protobufjs', async () => {
    await fc.assert(
      fc.property(anyMessage, (value) => {
        const written = reference.encode(reference.fromObject(withoutZeroes(value))).finish();
        expect(normalize(everyKind.decode(written))).toEqual(normalize(value));
      }),
    );
  });

  it('produces the same bytes as protobufjs', async () => {
    await fc.assert(
      fc.property(anyMessage, (value) => {
        const written = reference.encode(reference.fromObject(withoutZeroes(value))).finish();
        expect(normalize(everyKind.encode(value))).toEqual(normalize(written));
      }),
    );
  });

  it('encodes a default message as zero bytes', () => {
    expect(everyKind.encode(everyKind.initial)).toHaveLength(0);
    expect(everyKind.decode(new Uint8Array(0))).toEqual(everyKind.initial);
  });

  it('keeps an optional field that was set to its default', () => {
    const value = { ...everyKind.initial, maybeCount: 0, maybeOn: false, maybeName: '', part: { name: '', size: 0 } };
    expect(everyKind.decode(everyKind.encode(value))).toEqual(value);
  });
});

describe('decoder compatibility', () => {
  const narrow = message({ count: uint(1) });

  it('skips unknown fields of every wire type', async () => {
    await fc.assert(
      fc.property(anyMessage, (value) => {
        expect(narrow.decode(everyKind.encode(value))).toEqual({ count: value.count });
      }),
    );
    const fixed64AndFixed32 = Buffer.from([0x19, 1, 2, 3, 4, 5, 6, 7, 8, 0x25, 1, 2, 3, 4, 0x08, 7]);
    expect(narrow.decode(fixed64AndFixed32)).toEqual({ count: 7 });
  });

  it('skips an unknown integer of 64 bits', () => {
    const newer = protobuf.Writer.create().uint32(16).uint64('18446744073709551615').uint32(8).uint32(7).finish();
    expect(narrow.decode(newer)).toEqual({ count: 7 });
    expect(() => narrow.decode(newer.subarray(0, 5))).toThrow('message is cut short');
    const elevenBytes = Buffer.from([0x10, ...Array<number>(10).fill(0x80), 0]);
    expect(() => narrow.decode(elevenBytes)).toThrow('integer has more than ten bytes');
  });

  it('accepts packed repeated integers', () => {
    const numbers = message({ counts: repeatedUint(1) });
    expect(numbers.decode(Buffer.from([0x0a, 3, 1, 0x80, 1, 0x08, 5]))).toEqual({ counts: [1, 128, 5] });
    expect(() => numbers.decode(Buffer.from([0x0a, 1, 0x80]))).toThrow('message is cut short');
  });

  it('uses the last value of a duplicated field', () => {
    expect(narrow.decode(Buffer.from([0x08, 1, 0x08, 2]))).toEqual({ count: 2 });
  });

  it('rejects groups and invalid wire types', () => {
    for (const wireType of [3, 4, 6, 7]) {
      expect(() => narrow.decode(Buffer.from([(9 << 3) | wireType]))).toThrow(`unknown wire type ${wireType}`);
    }
  });

  it('rejects a known field with the wrong wire type', () => {
    expect(() => narrow.decode(Buffer.from([0x0a, 0]))).toThrow('field 1 has wire type 2, not 0');
  });
});

describe('corrupt input', () => {
  it('either decodes arbitrary bytes or throws WireError', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (noise) => {
        try {
          everyKind.decode(noise);
        } catch (error) {
          expect(error).toBeInstanceOf(WireError);
        }
      }),
      { numRuns: 2_000 },
    );
  });

  it('rejects a truncated field', () => {
    const whole = message({ name: text(1) }).encode({ name: 'ten bytes!' });
    for (let length = 1; length < whole.length; length++) {
      expect(() => message({ name: text(1) }).decode(whole.subarray(0, length))).toThrow('message is cut short');
    }
    expect(() => inner.decode(Buffer.from([0x10]))).toThrow('message is cut short');
    expect(() => inner.decode(Buffer.from([0x19, 1, 2, 3]))).toThrow('message is cut short');
    expect(() => inner.decode(Buffer.from([0x1d, 1, 2, 3]))).toThrow('message is cut short');
  });

  it('rejects a field that extends beyond its embedded message', () => {
    const outer = message({ child: embed(1, inner), name: text(2) });
    for (const cut of [
      [0x0a, 2],
      [0x10, 0x80],
      [0x1d, 1],
      [0x18, 0x80],
    ])
      expect(() => outer.decode(Buffer.from([0x0a, 2, ...cut, 0x12, 3, 97, 98, 99]))).toThrow('message is cut short');
  });

  it('rejects invalid UTF-8', () => {
    const codec = message({ name: text(1) });
    for (const bad of [[0xff], [0xc3], [0xed, 0xa0, 0x80], [0xc0, 0xaf], [0xf4, 0x90, 0x80, 0x80]]) {
      expect(() => codec.decode(Buffer.from([0x0a, bad.length, ...bad]))).toThrow('text is not UTF-8');
    }
  });

  it('accepts the replacement character, in a buffer or a plain array', () => {
    const codec = message({ name: text(1) });
    const encoded = [0x0a, 3, 0xef, 0xbf, 0xbd];
    for (const input of [Buffer.from(encoded), Uint8Array.from(encoded)])
      expect(codec.decode(input)).toEqual({ name: '\ufffd' });
  });

  it('preserves a byte order mark', () => {
    const codec = message({ name: text(1) });
    expect(codec.decode(codec.encode({ name: '\ufeffa' }))).toEqual({ name: '\ufeffa' });
  });
});

describe('integers', () => {
  const codec = message({ count: uint(1) });

  it('round-trips 2^53-1 and rejects larger values in both directions', () => {
    expect(codec.decode(codec.encode({ count: 2 ** 53 - 1 }))).toEqual({ count: 2 ** 53 - 1 });
    expect(() => codec.encode({ count: 2 ** 53 })).toThrow('not an unsigned safe integer');
    const larger = protobuf.Writer.create().uint32(8).uint64('9007199254740992').finish();
    expect(() => codec.decode(larger)).toThrow('integer is larger than 2^53-1');
    const largest = protobuf.Writer.create().uint32(8).uint64('18446744073709551615').finish();
    expect(() => codec.decode(largest)).toThrow('integer is larger than 2^53-1');
  });

  it('rejects negative and fractional values', () => {
    for (const count of [-1, 0.5, Number.NaN, Number.POSITIVE_INFINITY]) {
      expect(() => codec.encode({ count })).toThrow('not an unsigned safe integer');
    }
  });

  it.each([-(2n ** 63n), -1n, 300n, 2n ** 53n + 1n, 2n ** 63n - 1n])(
    'encodes the int64 %s like protobufjs',
    (value) => {
      const signed = message({ value: int64(1) });
      const expected = Buffer.from(protobuf.Writer.create().uint32(8).int64(String(value)).finish());
      expect(signed.encode({ value })).toEqual(expected);
      expect(signed.decode(expected)).toEqual({ value });
    },
  );

  it('rejects a varint longer than ten bytes', () => {
    const padded = (zeros: number): Buffer => Buffer.from([0x08, ...Array<number>(zeros).fill(0x80), 0]);
    expect(codec.decode(padded(9))).toEqual({ count: 0 });
    expect(() => codec.decode(padded(10))).toThrow('integer has more than ten bytes');
  });
});

describe('nesting', () => {
  type Tree = ReturnType<typeof inner.decode>;
  function nested(levels: number): { encoded: Buffer; decode: (bytes: Uint8Array) => unknown } {
    let codec: { encode: (value: never) => Buffer; decode: (bytes: Uint8Array) => unknown } = inner;
    let value: unknown = { name: 'leaf', size: 1 } satisfies Tree;
    for (let level = 0; level < levels; level++) {
      codec = message({ child: embed(1, codec as typeof inner) });
      value = { child: value };
    }
    return { encoded: codec.encode(value as never), decode: codec.decode };
  }

  it.each([127, 128, 255, 16_383, 16_384, 2 ** 21])('encodes an embedded message of about %i bytes', (size) => {
    const outer = message({ child: embed(1, inner), after: uint(2) });
    for (let length = size - 6; length <= size; length++) {
      const name = 'x'.repeat(length);
      const expected = protobuf.Writer.create().uint32(10).fork().uint32(10).string(name).ldelim().uint32(16).uint32(7);
      expect(outer.encode({ child: { name, size: 0 }, after: 7 }).equals(expected.finish())).toBe(true);
    }
  });

  it('accepts 32 levels and rejects 33', () => {
    const deepest = nested(32);
    expect(() => deepest.decode(deepest.encoded)).not.toThrow();
    const deeper = nested(33);
    expect(() => deeper.decode(deeper.encoded)).toThrow('message is nested too deeply');
  });
});

describe('field tables', () => {
  it('rejects duplicate field numbers', () => {
    expect(() => message({ a: text(1), b: uint(1) })).toThrow('two fields have number 1');
  });

  it('does not share arrays between decoded messages', () => {
    const codec = message({ names: repeatedText(1) });
    const first = codec.decode(codec.encode({ names: ['a'] }));
    expect(codec.decode(codec.encode({ names: ['b'] }))).toEqual({ names: ['b'] });
    expect(codec.decode(new Uint8Array(0))).toEqual({ names: [] });
    expect(first).toEqual({ names: ['a'] });
  });
});

describe('createFactCodec', () => {
  const secretWritten = message({ path: text(1), version: uint(2) });
  const secretDeleted = message({ path: text(1) });
  const codec = createFactCodec({ secretWritten: [1, secretWritten], secretDeleted: [7, secretDeleted] });
  const written = { type: 'secretWritten', path: 'a/b', version: 3 } as const;

  it('round-trips facts with their type names', () => {
    expect(codec.decode(codec.encode(written))).toEqual(written);
    const deleted = { type: 'secretDeleted', path: '' } as const;
    expect(codec.decode(codec.encode(deleted))).toEqual(deleted);
  });

  it('rejects an unknown fact number instead of skipping it', () => {
    const newer = createFactCodec({ secretSplit: [9, secretDeleted] });
    expect(() => codec.decode(newer.encode({ type: 'secretSplit', path: 'a' }))).toThrow('unknown fact number 9');
  });

  it('rejects empty input, trailing bytes and a wrong wire type', () => {
    expect(() => codec.decode(new Uint8Array(0))).toThrow('message is cut short');
    expect(() => codec.decode(Buffer.concat([codec.encode(written), codec.encode(written)]))).toThrow('bytes follow');
    expect(() => codec.decode(Buffer.from([0x08, 1]))).toThrow('unknown fact number 1');
  });
});
