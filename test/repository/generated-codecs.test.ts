// Compares the codec of every stored message with protobufjs, which reads the same .proto files.
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import { type Codec, WireError } from '@lockstep/contract/wire';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { expect, it } from 'vitest';
import { codecName, listPropertyNames, loadStoredPackages, outputPath } from '../../scripts/generate-protos.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';

/** One value, in the form of each implementation. protobufjs would write a default, so its form omits that. */
interface Sample {
  readonly ours: unknown;
  readonly reference: unknown;
}

const anyUint32 = fc.oneof(fc.nat(2 ** 32 - 1), fc.constantFrom(0, 1, 127, 128, 2 ** 30, 2 ** 31));
const anyScalar: { readonly [type: string]: fc.Arbitrary<unknown> } = {
  bool: fc.boolean(),
  bytes: fc.uint8Array({ maxLength: 200, size: 'max' }).map((array) => Buffer.from(array)),
  string: fc.oneof(fc.string(), fc.string({ unit: 'binary' })),
  uint32: anyUint32,
  uint64: fc.oneof(anyUint32, fc.maxSafeNat()),
};

function generateMessage(type: protobuf.Type): fc.Arbitrary<Sample> {
  const names = listPropertyNames(type);
  return fc.tuple(...type.fieldsArray.map(generateField)).map((samples) => ({
    ours: Object.fromEntries(names.map((name, at) => [name, samples[at]?.ours])),
    reference: Object.fromEntries(type.fieldsArray.map((field, at) => [field.name, samples[at]?.reference])),
  }));
}

function generateField(field: protobuf.Field): fc.Arbitrary<Sample> {
  const { resolvedType } = field;
  const element =
    resolvedType instanceof protobuf.Type
      ? generateMessage(resolvedType)
      : (anyScalar[field.type] ?? fc.nat(1)).map((value): Sample => ({ ours: value, reference: value }));
  if (field.repeated)
    return fc.array(element, { maxLength: 2 }).map((samples) => ({
      ours: samples.map(({ ours }) => ours),
      reference: samples.map(({ reference }) => reference),
    }));
  if (resolvedType instanceof protobuf.Type || field.options?.['proto3_optional'] === true)
    return fc.option(element, { nil: { ours: undefined, reference: undefined } });
  return element.map(({ ours }) => ({
    ours: field.options?.['debug_redact'] === true && Buffer.isBuffer(ours) ? new Secret(ours) : ours,
    reference: (Buffer.isBuffer(ours) ? ours.length > 0 : ours) ? ours : undefined,
  }));
}

/** Converts bytes and secrets to text, so that values compare by content. */
function normalize(value: unknown): unknown {
  if (value instanceof Secret) return `secret ${Buffer.from(value.reveal()).toString('hex')}`;
  if (value instanceof Uint8Array) return `bytes ${Buffer.from(value).toString('hex')}`;
  if (Array.isArray(value)) return value.map(normalize);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, normalize(field)]));
}

/** protobufjs would order the fields by number. */
function encodeInDeclarationOrder(type: protobuf.Type, value: { readonly [name: string]: unknown }): Buffer {
  return Buffer.concat(type.fieldsArray.map(({ name }) => type.encode({ [name]: value[name] }).finish()));
}

const packages = loadStoredPackages().map((scope) => ({
  path: outputPath(scope),
  types: scope.nestedArray.filter((node) => node instanceof protobuf.Type).filter((type) => !type.oneofs?.['fact']),
}));

// Stored messages have a tag for each repeated number.
for (const { fieldsArray } of packages.flatMap(({ types }) => types))
  for (const field of fieldsArray) Object.defineProperty(field, 'packed', { value: false });

it.each(packages)('$path agrees with protobufjs', async ({ path, types }) => {
  const codecs: { readonly [name: string]: Codec<unknown> | undefined } = await import(join(repositoryRoot, path));
  for (const type of types) {
    const codec = codecs[codecName(type)] ?? expect.unreachable(type.name);
    for (const { ours, reference } of await fc.sample(generateMessage(type), { seed: 136, numRuns: 8 })) {
      const expected = encodeInDeclarationOrder(type, Object(reference));
      const encoded = codec.encode(ours);
      expect(normalize(codec.decode(expected)), type.name).toEqual(normalize(ours));
      expect(encoded.toString('hex'), type.name).toEqual(expected.toString('hex'));
      if (encoded.length > 0) expect(() => codec.decode(encoded.subarray(0, -1)), type.name).toThrow(WireError);
    }
  }
});
