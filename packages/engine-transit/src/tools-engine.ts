import { defineEngine, type Engine, createRouteFactory, withAliases } from '@lockstep/contract/engine';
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
  standby: { ordinaryWrites: ['*'] },
  routes: [
    ...withAliases(
      route.harmless({
        operation: 'write',
        path: 'tools/hash',
        summary: 'Hash',
        fields: hashFields,
        handle: hashInput,
      }),
      'tools/hash/:urlalgorithm',
    ),
    ...withAliases(
      route.harmless({
        operation: 'write',
        path: 'tools/random',
        summary: 'Generate random bytes',
        fields: randomFields,
        handle: generateRandomBytes,
      }),
      'tools/random/:urlbytes',
      'tools/random/:source/:urlbytes',
    ),
  ],
  apply: neverRecorded,
});
