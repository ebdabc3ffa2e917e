import { globSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { expect, test } from 'vitest';
import { rpcSchemas } from './api-schema.generated.ts';
import type { FieldSchema } from './api-schema.ts';
import { getServiceDefinition, loadProtos } from './protos.ts';

const cwd = dirname(createRequire(import.meta.url).resolve('@lockstep/protos/package.json'));
const files = globSync('{lockstep,grpc}/**/*.proto', { cwd }).filter((file) => !/\/(facts|log|peer)\//.test(file));
const parsed = loadSync(files, { includeDirs: [cwd], keepCase: true, longs: Number, enums: String });

/** Returns a value of the type in which every scalar is `number`, or has that length. */
function fill(type: FieldSchema['type'], number: number): unknown {
  if (typeof type === 'string')
    return type === 'string' ? 'a'.repeat(number) : type === 'bytes' ? Buffer.alloc(number) : number;
  if ('values' in type) return Object.keys(type.values)[number];
  const fields = type.fields.map(({ name, type, label }) => {
    const value = fill(type, number);
    return [name, label === 'map' ? { key: value } : label === 'repeated' ? [value, value] : value];
  });
  return Object.fromEntries(fields);
}

test('every RPC encodes and decodes as it does after proto-loader has parsed the protos', () => {
  for (const { service, name, input, output } of rpcSchemas) {
    const actual = getServiceDefinition(loadProtos(), service)[name]!;
    const expected = (parsed[service] as ServiceDefinition)[name]!;
    const { path, requestStream, responseStream } = expected;
    expect(actual).toMatchObject({ path, requestStream, responseStream });
    for (const [side, type] of [
      ['request', input],
      ['response', output],
    ] as const)
      for (const message of [{}, fill(type, 0), fill(type, 1)] as object[]) {
        const bytes = expected[`${side}Serialize`](message);
        expect(actual[`${side}Serialize`](message).toString('hex'), path).toBe(bytes.toString('hex'));
        expect(actual[`${side}Deserialize`](bytes), path).toStrictEqual(expected[`${side}Deserialize`](bytes));
      }
  }
});
