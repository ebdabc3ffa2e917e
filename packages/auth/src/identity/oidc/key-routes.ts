import { type Call, type Decision, type Route, routesOf } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldSpec, listField, textField } from '@lockstep/contract/fields';
import { roleNameField } from '../../roles/role-name.ts';
import { oidcKeyPrefix } from '../keys.ts';
import { clientIdsMax, oidcNamesMax } from '../limits.ts';
import type { IdentityFact, OidcKey } from '../facts.generated.ts';
import { rolesOfKey } from './role-routes.ts';
import { defaultKey, findKey, newKey, rotated, withVersions } from './signing-keys.ts';

const route = routesOf<IdentityFact>();
export const signatureAlgorithms: readonly string[] = ['RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
const name = roleNameField;

interface Given {
  readonly name: string;
  readonly algorithm: string | undefined;
  readonly allowed_client_ids: readonly string[] | undefined;
  readonly rotation_period: number | undefined;
  readonly verification_ttl: number | undefined;
}

async function writeKey(call: Call, given: Given): Promise<Decision<IdentityFact>> {
  const found = findKey(call, given.name);
  const before = found.key ?? { ...newKey, name: given.name };
  const wanted: OidcKey = {
    ...before,
    algorithm: given.algorithm ?? before.algorithm,
    allowedClientIds: given.allowed_client_ids ?? before.allowedClientIds,
    rotationSeconds: given.rotation_period ?? before.rotationSeconds,
    verificationSeconds: given.verification_ttl ?? before.verificationSeconds,
  };
  if (wanted.rotationSeconds < 60)
    throw new LockstepError('invalid-input', 'rotation_period must be at least one minute');
  if (wanted.verificationSeconds > 10 * wanted.rotationSeconds)
    throw new LockstepError('invalid-input', 'verification_ttl cannot be longer than 10x rotation_period');
  const roles = await rolesOfKey(call, given.name);
  if (roles.some(({ ttlSeconds }) => ttlSeconds > wanted.verificationSeconds))
    throw new LockstepError(
      'invalid-input',
      `unable to update key "${given.name}" because it is currently referenced by one or more roles with a token ttl greater than ${wanted.verificationSeconds} seconds`,
    );
  const key =
    wanted.algorithm === before.algorithm
      ? await withVersions(call, { ...wanted, nextRotationMs: soonest(call, wanted) })
      : await rotated(call, wanted, { verificationSeconds: wanted.verificationSeconds, all: true });
  return { facts: [{ type: 'oidcKeyStored', ...key }], expects: [found.unchanged], reply: {} };
}

/** Returns the next rotation time. A shortened period is counted from now. */
function soonest(call: Call, { nextRotationMs: rotatesMs, rotationSeconds }: OidcKey): number {
  return rotatesMs === 0 ? 0 : Math.min(rotatesMs, call.now + rotationSeconds * 1000);
}

async function rotate(
  call: Call,
  given: { readonly name: string; readonly verification_ttl: number | undefined },
): Promise<Decision<IdentityFact>> {
  const { key, unchanged } = findKey(call, given.name);
  if (key === undefined) throw new LockstepError('invalid-input', `no named key found at "${given.name}"`);
  const verificationSeconds = given.verification_ttl ?? key.verificationSeconds;
  if (verificationSeconds > 10 * key.rotationSeconds)
    throw new LockstepError('invalid-input', 'verification_ttl cannot be longer than 10x rotation_period');
  const next = await rotated(call, key, { verificationSeconds, all: false });
  return { facts: [{ type: 'oidcKeyStored', ...next }], expects: [unchanged], reply: {} };
}

async function removeKey(call: Call, given: { readonly name: string }): Promise<Decision<IdentityFact>> {
  if (given.name === defaultKey)
    throw new LockstepError('invalid-input', `deletion of key "${defaultKey}" not allowed`);
  const { unchanged } = findKey(call, given.name);
  const roles = await rolesOfKey(call, given.name);
  if (roles.length > 0) {
    const names = roles.map((role) => role.name).join(', ');
    throw new LockstepError(
      'invalid-input',
      `unable to delete key "${given.name}" because it is currently referenced by these roles: ${names}`,
    );
  }
  return { facts: [{ type: 'oidcKeyDeleted', name: given.name }], expects: [unchanged], reply: {} };
}

export const keyRoutes: readonly Route<IdentityFact>[] = [
  route({
    operation: 'write',
    path: 'oidc/key/:name',
    summary: 'Create or update an identity token signing key',
    fields: {
      name,
      algorithm: algorithmField(),
      allowed_client_ids: listField({
        description: 'Client IDs of the roles that may use the key; * allows all',
        max: clientIdsMax,
      }),
      rotation_period: durationField({ description: 'Interval between key rotations; defaults to 24h' }),
      verification_ttl: durationField({ description: 'How long a public key remains valid after rotation; defaults to 24h' }),
    },
    exists: (call, given) => findKey(call, given.name).key !== undefined,
    handle: writeKey,
  }),
  route({
    operation: 'read',
    path: 'oidc/key/:name',
    summary: 'Read a signing key\'s settings',
    fields: { name },
    handle: (call, given) => {
      const { key } = findKey(call, given.name);
      if (key === undefined) throw new LockstepError('not-found', '');
      return {
        reply: {
          data: {
            algorithm: key.algorithm,
            allowed_client_ids: key.allowedClientIds,
            rotation_period: key.rotationSeconds,
            verification_ttl: key.verificationSeconds,
          },
        },
      };
    },
  }),
  route({
    operation: 'delete',
    path: 'oidc/key/:name',
    summary: 'Delete an unused signing key',
    fields: { name },
    handle: removeKey,
  }),
  route({
    operation: 'write',
    path: 'oidc/key/:name/rotate',
    summary: 'Rotate a signing key',
    fields: { name, verification_ttl: durationField({ description: 'How long the previous public key remains valid' }) },
    handle: rotate,
  }),
  route({
    operation: 'list',
    path: 'oidc/key',
    summary: 'List signing keys',
    fields: {},
    handle: async (call) => {
      const keys = await call.state.keys({ prefix: oidcKeyPrefix, limit: oidcNamesMax });
      const names = new Set([defaultKey, ...keys.map((key) => key.slice(oidcKeyPrefix.length))]);
      return { reply: { data: { keys: [...names].sort() } } };
    },
  }),
];

function algorithmField(): FieldSpec<string | undefined> {
  const spec = textField({ description: `One of ${signatureAlgorithms.join(', ')}; defaults to RS256` });
  const parse = (field: string, raw: unknown): string | undefined => {
    const given = spec.parse(field, raw);
    if (given !== undefined && !signatureAlgorithms.includes(given))
      throw new LockstepError('invalid-input', `unknown signing algorithm "${given}"`, { field });
    return given;
  };
  return { ...spec, parse };
}
