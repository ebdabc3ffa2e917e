// Secrets without versions (Vault's kv, version 1): one row for each route. They are kept as the versioned engine keeps its first versions,
// with the same facts, so that a mount is upgraded by changing its options: nothing is moved, however much it holds.
import { parseDuration } from '@lockstep/contract/duration';
import { type Call, type Decision, defineEngine, type Engine, routesOf } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { bodyField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { telling } from '@lockstep/contract/happening';
import { apply } from './apply.ts';
import { type KvFact, kvFacts } from './facts.generated.ts';
import { listFields, listSecrets, scanSecrets } from './list-secrets.ts';
import { findVersion } from './read-secret.ts';
import { expectsNew, readMetadata } from './records.ts';
import { scanReply } from './replies.ts';
import { encodeSecret } from './secret-json.ts';
import { removeSecret } from './secret-metadata.ts';
import { pathField, requireSecretPath } from './secret-path.ts';

const route = routesOf<KvFact>();
const fields = { path: pathField };

function readSecret(call: Call, { path }: { readonly path: string }): Decision<KvFact> {
  const { data } = findVersion(call, { path, version: 0, replyName: 'data' });
  return { reply: { data, refreshSeconds: refreshSeconds(call, data) } };
}

/** A secret may say itself, under `ttl` or `lease`, how often to read it again; what is no duration says nothing, as in Vault. */
function refreshSeconds(call: Call, data: JsonObject): number {
  const said = Object.hasOwn(data, 'ttl') ? data['ttl'] : data['lease'];
  if (said === undefined || said === '') return call.mount.defaultLeaseTtlSeconds;
  try {
    return parseDuration('ttl', said);
  } catch {
    return call.mount.defaultLeaseTtlSeconds;
  }
}

function writeSecret(call: Call, asked: { readonly path: string; readonly secret: JsonObject }): Decision<KvFact> {
  const path = requireSecretPath(asked.path);
  if (Object.keys(asked.secret).length === 0) throw new LockstepError('invalid-input', 'missing data fields');
  return {
    facts: [{ type: 'unversionedSecretWritten', path, data: encodeSecret(asked.secret) }],
    expects: expectsNew(call.state, path),
    reply: {},
  };
}

export const unversionedKv: Engine = defineEngine<KvFact>({
  kind: 'kv-v1',
  description: 'secrets without versions',
  facts: kvFacts,
  // One that was decided before an upgrade must not replace what has versions by then.
  dependsOnOptions: true,
  routes: [
    route({ operation: 'read', path: ':path*', summary: 'Read a secret', fields, handle: readSecret }),
    route({
      operation: 'write',
      path: ':path*',
      summary: 'Write a secret, in place of what was there',
      fields: { ...fields, secret: bodyField({ description: 'What the secret holds' }) },
      exists: (call, { path }) => readMetadata(call.state, path) !== undefined,
      handle: telling(({ path }) => ({ type: 'kv-v1/write', path }), writeSecret),
    }),
    route({
      operation: 'delete',
      path: ':path*',
      summary: 'Remove a secret',
      fields,
      handle: telling(({ path }) => ({ type: 'kv-v1/delete', path }), removeSecret),
    }),
    route({
      operation: 'list',
      path: ':path*',
      summary: 'List secrets and folders',
      fields: listFields,
      handle: async (call, asked) => ({ reply: { data: { keys: await listSecrets(call, asked) } } }),
    }),
    route({
      operation: 'scan',
      path: ':path*',
      summary: 'List the secrets of all levels below',
      fields: listFields,
      handle: async (call, asked) => ({ reply: scanReply(await scanSecrets(call, asked)) }),
    }),
  ],
  apply,
});
