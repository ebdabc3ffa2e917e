// Routes of the per-token private storage at cubbyhole/.
import { type Call, defineEngine, type Engine } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { bodyField, textField, withExactNumbers } from '@lockstep/contract/fields';
import { type JsonObject, parseExactJson } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import { createBuiltInRouteFactory } from '@lockstep/contract/built-in-route';
import { type CubbyholeFact, cubbyholeFacts } from './facts.generated.ts';
import { cubbyholePrefix, wrappedResponsePath } from './keys.ts';

/** Maximum length of a cubbyhole path, which leaves room for the token id in the state key. */
const cubbyholePathLengthMax = 512;
/** Maximum keys read to list a cubbyhole, which is intended for only a few values. */
export const cubbyholeListKeysMax = 10_000;

const route = createBuiltInRouteFactory<CubbyholeFact>();
const path = textField({ description: 'Path in the cubbyhole', default: '', max: cubbyholePathLengthMax });

/** Returns the id of the calling token, which owns the cubbyhole. Batch tokens are rejected. */
function requireOwnerTokenId(call: Call): string {
  if (call.caller === undefined) throw new LockstepError('denied', 'permission denied');
  if (!call.caller.hasRecord)
    throw new LockstepError('invalid-input', "cubbyhole operations are only supported by 'service' type tokens");
  return call.caller.tokenId;
}

function readValue(call: Call, valuePath: string): JsonObject | undefined {
  const stored = call.state.get(cubbyholePrefix(requireOwnerTokenId(call)) + valuePath);
  return stored === undefined ? undefined : (parseExactJson(Buffer.from(stored).toString()) as JsonObject);
}

/** Lists the direct children of a folder. Subfolder names end in a slash. */
async function listValues(call: Call, folder: string): Promise<readonly string[]> {
  const folderPrefix = folder === '' || folder.endsWith('/') ? folder : `${folder}/`;
  const prefix = cubbyholePrefix(requireOwnerTokenId(call)) + folderPrefix;
  const keys = await call.state.keys({ prefix, limit: cubbyholeListKeysMax + 1 });
  if (keys.length > cubbyholeListKeysMax)
    throw new LockstepError(
      'failed-precondition',
      `cannot list a folder with more than ${cubbyholeListKeysMax} values below it`,
    );
  return [...new Set(keys.map((key) => key.slice(prefix.length).replace(/\/.*/, '/')))];
}

export const cubbyhole: Engine = defineEngine<CubbyholeFact>({
  kind: 'cubbyhole',
  description: 'per-token private secret storage',
  isWorkerSafe: true,
  facts: cubbyholeFacts,
  standby: { ordinaryWrites: ['*'] },
  hasSecretBodies: true,
  routes: [
    route.reviewed({
      operation: 'read',
      path: ':path*',
      summary: "Read a secret from the calling token's cubbyhole",
      fields: { path },
      findSubject: (fields) => (fields.path === wrappedResponsePath ? { kind: 'public-wrapping-token' } : undefined),
      handle: (call, fields) => {
        const data = readValue(call, fields.path);
        return { reply: data === undefined ? {} : { data } };
      },
    }),
    route.harmless({
      operation: 'list',
      path: ':path*',
      summary: "List the secrets in the calling token's cubbyhole",
      fields: { path },
      handle: async (call, fields) => ({ reply: { data: { keys: await listValues(call, fields.path) } } }),
    }),
    route.harmless({
      operation: 'write',
      path: ':path*',
      summary: 'Store a secret for the lifetime of the calling token',
      fields: { path, value: withExactNumbers(bodyField({ description: 'Secret data' })) },
      exists: (call, fields) => readValue(call, fields.path) !== undefined,
      handle: (call, fields) => {
        if (fields.path === '') throw new LockstepError('invalid-input', 'path must not be empty');
        if (Object.keys(fields.value).length === 0) throw new LockstepError('invalid-input', 'missing data fields');
        const value = Buffer.from(JSON.stringify(fields.value));
        return {
          facts: [{ type: 'valueStored', tokenId: requireOwnerTokenId(call), path: fields.path, value }],
          reply: {},
        };
      },
    }),
    route.harmless({
      operation: 'delete',
      path: ':path*',
      summary: "Delete a secret from the calling token's cubbyhole",
      fields: { path },
      handle: (call, fields) => ({
        facts: [{ type: 'valueDeleted', tokenId: requireOwnerTokenId(call), path: fields.path }],
        reply: {},
      }),
    }),
  ],
  apply,
});

function apply(state: WritableState, fact: CubbyholeFact): undefined {
  switch (fact.type) {
    case 'valueStored':
      state.put(cubbyholePrefix(fact.tokenId) + fact.path, fact.value);
      return undefined;
    case 'valueDeleted':
      state.delete(cubbyholePrefix(fact.tokenId) + fact.path);
      return undefined;
    case 'cubbyholesCleared':
      for (const key of fact.keys) state.delete(key);
      return undefined;
    default:
      return fact satisfies never;
  }
}
