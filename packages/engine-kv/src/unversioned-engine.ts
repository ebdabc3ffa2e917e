// Routes of the unversioned key-value engine (Vault's KV v1). It shares its facts and storage layout with KV v2, so
// upgrading a mount only changes its options and moves no data.
import { parseDuration } from '@lockstep/contract/duration';
import { type Call, type Decision, defineEngine, type Engine, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { bodyField, withExactNumbers } from '@lockstep/contract/fields';
import { type JsonObject, isRawNumber } from '@lockstep/contract/json';
import { withEventOnSuccess } from '@lockstep/contract/event-on-success';
import { applyKvFact } from './apply.ts';
import { type KvFact, kvFacts } from './facts.generated.ts';
import { listSecretsFields, listSecrets, listSecretsRecursively } from './list-secrets.ts';
import { formatEntityTag, requireSecretVersion, revalidateSecret } from './read-secret.ts';
import { readMetadata } from './records.ts';
import { buildRecursiveListReply } from './replies.ts';
import { encodeSecret } from './secret-json.ts';
import { removeSecret } from './secret-metadata.ts';
import { pathField, requireSecretPath } from './secret-path.ts';
import { disclosesSecret, inventory } from './inventory.ts';
import { checkRequiredFields } from './required-fields.ts';

const route = createRouteFactory<KvFact>();
const fields = { path: pathField };

function readSecret(call: Call, { path }: { readonly path: string }): Decision<KvFact> {
  const { data, revision } = requireSecretVersion(call, { path, version: 0, replyName: 'data' });
  return { reply: { data, refreshSeconds: getRefreshSeconds(call, data), etag: formatEntityTag(revision) }, revision };
}

/**
 * Returns the refresh interval from the secret's `ttl` or `lease` field. As in Vault, a missing or invalid value gives
 * the mount's default.
 */
function getRefreshSeconds(call: Call, data: JsonObject): number {
  const ttl = Object.hasOwn(data, 'ttl') ? data['ttl'] : data['lease'];
  if (ttl === undefined || ttl === '') return call.mount.defaultLeaseTtlSeconds;
  try {
    return parseDuration('ttl', isRawNumber(ttl) ? Number(ttl.rawJSON) : ttl);
  } catch {
    return call.mount.defaultLeaseTtlSeconds;
  }
}

/** The body is the secret, so a client could not force a write. A lost field therefore causes only a warning. */
async function writeSecret(
  call: Call,
  request: { readonly path: string; readonly secret: JsonObject },
): Promise<Decision<KvFact>> {
  const path = requireSecretPath(request.path);
  if (Object.keys(request.secret).length === 0) throw new LockstepError('invalid-input', 'missing data fields');
  const data = encodeSecret(request.secret);
  const check = await checkRequiredFields(call, { path, data: request.secret, isForced: true });
  return {
    facts: [{ type: 'unversionedSecretWritten', path, data, fieldLoss: check?.fieldLoss }],
    isCheapToApply: true,
    reply: check?.reply ?? {},
  };
}

export const unversionedKv: Engine = defineEngine<KvFact>({
  kind: 'kv-v1',
  description: 'secrets without versions',
  isWorkerSafe: true,
  irreplaceableLists: { '': 'secrets' },
  facts: kvFacts,
  inventory,
  standby: { ordinaryWrites: ['*'] },
  hasSecretBodies: true,
  // Make writes conditional on unchanged mount options. Otherwise a write racing with an upgrade to KV v2 could
  // overwrite the secret's version history.
  dependsOnOptions: true,
  routes: [
    route({
      operation: 'read',
      path: ':path*',
      ...disclosesSecret(''),
      summary: 'Read a secret',
      fields,
      revalidate: revalidateSecret,
      handle: readSecret,
    }),
    route.reviewed({
      operation: 'write',
      path: ':path*',
      summary: 'Create or replace a secret',
      fields: { ...fields, secret: withExactNumbers(bodyField({ description: 'Secret data' })) },
      exists: (call, { path }) => readMetadata(call.state, path) !== undefined,
      handle: withEventOnSuccess(({ path }) => ({ type: 'kv-v1/write', path }), writeSecret),
    }),
    route.reviewed({
      operation: 'delete',
      path: ':path*',
      summary: 'Delete a secret',
      fields,
      handle: withEventOnSuccess(({ path }) => ({ type: 'kv-v1/delete', path }), removeSecret),
    }),
    route.harmless({
      operation: 'list',
      path: ':path*',
      summary: 'List secrets and folders',
      fields: listSecretsFields,
      handle: async (call, request) => ({ reply: { data: { keys: await listSecrets(call, request) } } }),
    }),
    route.harmless({
      operation: 'scan',
      path: ':path*',
      summary: 'List secrets recursively',
      fields: listSecretsFields,
      handle: async (call, request) => ({
        reply: buildRecursiveListReply(await listSecretsRecursively(call, request)),
      }),
    }),
  ],
  apply: applyKvFact,
});
