import { defineEngine, type Engine, createRouteFactory } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import { generateRandomBytes, hashFields, hashInput, randomFields } from './tools.ts';

const route = createRouteFactory<never>();

function neverRecorded(): never {
  assert(false, 'the tools engine records no facts');
}

/** Engine for `sys/tools/hash` and `sys/tools/random`, available in every cluster. */
export const toolsEngine: Engine = defineEngine<never>({
  kind: 'tools',
  description: 'hashes and random bytes',
  facts: { encode: neverRecorded, decode: neverRecorded },
  routes: [
    ...['tools/hash', 'tools/hash/:urlalgorithm'].map((path) =>
      route({ operation: 'write', path, summary: 'Hash', fields: hashFields, handle: hashInput }),
    ),
    ...['tools/random', 'tools/random/:urlbytes', 'tools/random/:source/:urlbytes'].map((path) =>
      route({
        operation: 'write',
        path,
        summary: 'Generate random bytes',
        fields: randomFields,
        handle: generateRandomBytes,
      }),
    ),
  ],
  apply: neverRecorded,
});
