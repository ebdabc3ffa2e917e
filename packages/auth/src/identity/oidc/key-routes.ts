import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldSpec, listField, textField } from '@lockstep/contract/fields';
import { withRotationDelay } from '@lockstep/contract/scheduled-job';
import { listAllNames } from '@lockstep/contract/scan-keys';
import { roleNameField } from '../../roles/role-name.ts';
import { oidcKeyPrefix, oidcSigningKeyStorageKey } from '../keys.ts';
import type { IdentityFact, OidcKey } from '../facts.generated.ts';
import { listClients } from '../provider/records.ts';
import { requireUnreferenced } from '../provider/resource-routes.ts';
import { listRolesUsingKey } from './role-routes.ts';
import {
  defaultKeyName,
  findSigningKey,
  signingKeyDefaults,
  rotateKey,
  ensureCurrentAndNextKeyVersions,
} from './signing-keys.ts';

/** Maximum number of OIDC signing keys. Token verification reads all keys. */
const oidcKeysMax = 1_000;
/** Maximum allowed client IDs per signing key. */
const clientIdsPerSigningKeyMax = 1_000;

const route = createRouteFactory<IdentityFact>();
export const signatureAlgorithms: readonly string[] = ['RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
const name = roleNameField;

interface KeyInput {
  readonly name: string;
  readonly algorithm: string | undefined;
  readonly allowed_client_ids: readonly string[] | undefined;
  readonly rotation_period: number | undefined;
  readonly verification_ttl: number | undefined;
}

async function writeKey(call: Call, input: KeyInput): Promise<Decision<IdentityFact>> {
  const found = findSigningKey(call, input.name);
  if (found === undefined && (await listAllNames(call.state, oidcKeyPrefix)).length >= oidcKeysMax)
    throw new LockstepError('failed-precondition', `a namespace may have at most ${oidcKeysMax} signing keys`);
  const before = found ?? { ...signingKeyDefaults, name: input.name };
  const updated: OidcKey = {
    ...before,
    algorithm: input.algorithm ?? before.algorithm,
    allowedClientIds: input.allowed_client_ids ?? before.allowedClientIds,
    rotationSeconds: input.rotation_period ?? before.rotationSeconds,
    verificationSeconds: input.verification_ttl ?? before.verificationSeconds,
  };
  if (updated.rotationSeconds < 60)
    throw new LockstepError('invalid-input', 'rotation_period must be at least one minute');
  if (updated.verificationSeconds > 10 * updated.rotationSeconds)
    throw new LockstepError('invalid-input', 'verification_ttl cannot be longer than 10x rotation_period');
  const roles = await listRolesUsingKey(call, input.name);
  if (roles.some(({ ttlSeconds }) => ttlSeconds > updated.verificationSeconds))
    throw new LockstepError(
      'invalid-input',
      `unable to update key "${input.name}" because it is currently referenced by one or more roles with a token ttl greater than ${updated.verificationSeconds} seconds`,
    );
  const clients = listClients(call.state).filter(({ key }) => key === input.name);
  if (clients.some(({ idTokenTtlSeconds }) => idTokenTtlSeconds > updated.verificationSeconds))
    throw new LockstepError(
      'invalid-input',
      `unable to update key "${input.name}" because it is currently referenced by one or more clients with an id_token_ttl greater than ${updated.verificationSeconds} seconds`,
    );
  const key =
    updated.algorithm === before.algorithm
      ? await ensureCurrentAndNextKeyVersions(call, { ...updated, nextRotationMs: getNextRotationMs(call, updated) })
      : await rotateKey(
          call,
          { ...updated, versions: pinAlgorithm(before) },
          { verificationSeconds: updated.verificationSeconds, all: true },
        );
  return { facts: [{ type: 'oidcKeyStored', ...key }], reply: {} };
}

/** Returns the key's next rotation time: the scheduled time or one rotation period from now, whichever is earlier. */
function getNextRotationMs(call: Call, { nextRotationMs: rotatesMs, rotationSeconds }: OidcKey): number {
  return rotatesMs === 0 ? 0 : Math.min(rotatesMs, call.now + rotationSeconds * 1000);
}

/** Adds the key's algorithm to each JWK that has none, so that earlier tokens verify after the algorithm changes. */
function pinAlgorithm({ versions, algorithm: alg }: OidcKey): OidcKey['versions'] {
  return versions.map((version) => ({ ...version, jwk: JSON.stringify({ alg, ...JSON.parse(version.jwk) }) }));
}

async function rotate(
  call: Call,
  input: { readonly name: string; readonly verification_ttl: number | undefined },
): Promise<Decision<IdentityFact>> {
  const key = findSigningKey(call, input.name);
  if (key === undefined) throw new LockstepError('invalid-input', `no named key found at "${input.name}"`);
  const verificationSeconds = input.verification_ttl ?? key.verificationSeconds;
  if (verificationSeconds > 10 * key.rotationSeconds)
    throw new LockstepError('invalid-input', 'verification_ttl cannot be longer than 10x rotation_period');
  const next = await rotateKey(call, key, { verificationSeconds, all: false });
  return { facts: [{ type: 'oidcKeyStored', ...next }], reply: {} };
}

async function removeKey(call: Call, input: { readonly name: string }): Promise<Decision<IdentityFact>> {
  if (input.name === defaultKeyName)
    throw new LockstepError('invalid-input', `deletion of key "${defaultKeyName}" not allowed`);
  call.state.version(oidcSigningKeyStorageKey(input.name));
  requireUnreferenced(`key "${input.name}"`, 'role', await listRolesUsingKey(call, input.name));
  const clients = listClients(call.state).filter(({ key }) => key === input.name);
  requireUnreferenced(`key "${input.name}"`, 'client', clients);
  return { facts: [{ type: 'oidcKeyDeleted', name: input.name }], reply: {} };
}

export const signingKeyRoutes: readonly Route<IdentityFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'oidc/key/:name',
    summary: 'Create or update an identity token signing key',
    fields: {
      name,
      algorithm: createAlgorithmField(),
      allowed_client_ids: listField({
        description: 'Client IDs of the roles and OIDC clients that may use the key; * allows all',
        max: clientIdsPerSigningKeyMax,
      }),
      rotation_period: durationField({
        description: 'Interval between key rotations; defaults to 24h',
        creationDefault: { value: signingKeyDefaults.rotationSeconds },
      }),
      verification_ttl: durationField({
        description: 'How long a public key remains valid after rotation; defaults to 24h',
        creationDefault: { value: signingKeyDefaults.verificationSeconds },
      }),
    },
    exists: (call, input) => findSigningKey(call, input.name) !== undefined,
    handle: writeKey,
  }),
  route.harmless({
    operation: 'read',
    path: 'oidc/key/:name',
    summary: "Read a signing key's settings",
    fields: { name },
    handle: (call, input) => {
      const key = findSigningKey(call, input.name);
      if (key === undefined) throw new LockstepError('not-found', '');
      return {
        reply: withRotationDelay(call.cluster, oidcSigningKeyStorageKey(key.name), {
          data: {
            algorithm: key.algorithm,
            allowed_client_ids: key.allowedClientIds,
            rotation_period: key.rotationSeconds,
            verification_ttl: key.verificationSeconds,
          },
        }),
      };
    },
  }),
  route.reviewed({
    operation: 'delete',
    path: 'oidc/key/:name',
    summary: 'Delete an unused signing key',
    fields: { name },
    handle: removeKey,
  }),
  route.reviewed({
    operation: 'write',
    path: 'oidc/key/:name/rotate',
    summary: 'Rotate a signing key',
    fields: {
      name,
      verification_ttl: durationField({ description: 'How long the previous public key remains valid' }),
    },
    handle: rotate,
  }),
  route.harmless({
    operation: 'list',
    path: 'oidc/key',
    summary: 'List signing keys',
    fields: {},
    handle: async (call) => {
      const names = new Set([defaultKeyName, ...(await listAllNames(call.state, oidcKeyPrefix))]);
      return { reply: { data: { keys: [...names].sort() } } };
    },
  }),
];

function createAlgorithmField(): FieldSpec<string | undefined> {
  const spec = textField({
    description: `One of ${signatureAlgorithms.join(', ')}; defaults to RS256`,
    creationDefault: { value: signingKeyDefaults.algorithm },
  });
  const parse = (field: string, raw: unknown): string | undefined => {
    const input = spec.parse(field, raw);
    if (input !== undefined && !signatureAlgorithms.includes(input))
      throw new LockstepError('invalid-input', `unknown signing algorithm "${input}"`, { field });
    return input;
  };
  return { ...spec, parse };
}
