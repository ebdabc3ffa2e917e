import { requireCidr } from '@lockstep/contract/cidr';
import { isSubnet } from '@lockstep/net/cidr';
import { roleNameField } from '../roles/role-name.ts';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { handOverLinks } from '@lockstep/contract/provenance';
import { requireTtlOutsideStep } from '@lockstep/contract/clock-step';
import { describeAliasRule, findAliasName } from './alias-name.ts';
import type { AppRole, AppRoleFact, IssuedSecretId } from './facts.generated.ts';
import { requireRole } from './find-role.ts';
import { findSecretId, isSecretIdLive } from './find-secret-id.ts';
import { generateRandomId, hashAppRoleCredential } from './id-hash.ts';
import { saltStorageKey, secretIdStorageKey, secretIdUseCountStorageKey } from './keys.ts';
import { generatedIdBytes } from './limits.ts';
import { secretIdField, secretIdFields, type SecretIdFieldValues } from './secret-id-fields.ts';
import { readSecretId } from './secret-id-record.ts';
import { getSecretIdLinks } from './credential-store.ts';
import { deriveLoginPrincipal, stampSecretIdAccessor } from '../token/links.ts';
import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';

const route = createRouteFactory<AppRoleFact>();
const nameFields = { role_name: roleNameField };
const bySecretId = { ...nameFields, secret_id: secretIdField };

export const issueSecretIdRoutes: readonly Route<AppRoleFact>[] = [
  route.harmless({
    operation: 'write',
    path: 'role/:role_name/secret-id',
    issues: 'secret-id',
    summary: 'Generate a secret ID',
    fields: { ...secretIdFields, ...nameFields },
    onRepeat: 'supersede',
    handle: issueSecretId,
  }),
  route.harmless({
    operation: 'write',
    path: 'role/:role_name/custom-secret-id',
    issues: 'secret-id',
    restrictedBy: ['role/:role_name/secret-id'],
    summary: 'Register a custom secret ID',
    fields: { ...secretIdFields, ...bySecretId },
    onRepeat: 'supersede',
    handle: issueSecretId,
  }),
];

/**
 * Issues a secret ID for a role, generating one unless `secret_id` is set. The value is returned once and never stored.
 */
function issueSecretId(
  call: Call,
  fields: SecretIdFieldValues & { readonly role_name: string; readonly secret_id?: string },
): Decision<AppRoleFact> {
  const role = requireRole(call.state, fields.role_name);
  if (!role.needsSecretId) throw new LockstepError('invalid-input', 'bind_secret_id is not set on the role');
  if (fields.secret_id === '') throw new LockstepError('invalid-input', 'missing secret_id');
  const alias = findAliasName(role, fields.metadata);
  if (alias === undefined) throw fieldError('metadata', describeAliasRule(role));
  const salt = call.state.get(saltStorageKey);
  if (salt === undefined) throw new LockstepError('internal', 'the mount has roles but no salt');

  const secretId = fields.secret_id ?? generateRandomId(call.random, generatedIdBytes);
  const wantedSeconds = resolveLimit('ttl', {
    given: fields.ttl,
    max: role.secretIdTtlSeconds,
    roleField: 'secret_id_ttl',
  });
  const ttlSeconds = capTtlByAccessGrants(call, wantedSeconds);
  requireTtlOutsideStep(call, ttlSeconds);
  const issued: IssuedSecretId = {
    uid: role.uid,
    hash: hashAppRoleCredential(salt, { scope: role.uid, id: secretId }),
    accessor: generateAccessor(call, role, alias),
    createdMs: call.now,
    ttlSeconds,
    expiresMs: ttlSeconds === 0 ? 0 : call.now + ttlSeconds * 1000,
    numUses: resolveLimit('num_uses', {
      given: fields.num_uses,
      max: role.secretIdNumUses,
      roleField: 'secret_id_num_uses',
    }),
    boundCidrs: requireWithinRoleCidrs('cidr_list', fields.cidr_list, role.secretIdBoundCidrs),
    tokenBoundCidrs: requireWithinRoleCidrs(
      'token_bound_cidrs',
      fields.token_bound_cidrs,
      role.tokenSettings?.boundCidrs ?? [],
    ),
    metadata: fields.metadata,
    links: handOverLinks(call),
  };
  const former = call.state.get(secretIdStorageKey(issued));
  const repeated = listSupersededHashes(call, role);
  if (findSecretId(call, { role, secretId }) !== undefined && !repeated.includes(issued.hash))
    throw new LockstepError('invalid-input', 'secret_id is already registered');
  for (const hash of repeated) requireUnused(call, { uid: role.uid, hash });
  const replaced = former === undefined ? repeated : [...repeated, issued.hash];
  return {
    facts: [...buildDeletionFacts(role.uid, replaced), { type: 'secretIdIssued', ...issued }],
    reply: { data: formatIssuedSecretId(issued, secretId), credentialAccessor: issued.accessor },
  };
}

/**
 * A secret ID that shares its predecessor's link gets no stamp, because a block of its accessor would refuse nothing.
 */
function generateAccessor(call: Call, { uid }: AppRole, alias: string): string {
  const accessor = generateRandomId(call.random, generatedIdBytes);
  const links = handOverLinks(call);
  const isShared = getSecretIdLinks(call.mount, { links, accessor, uid }).length <= links.length;
  return isShared ? accessor : stampSecretIdAccessor(accessor, deriveLoginPrincipal(call.mount, alias));
}

function formatIssuedSecretId({ accessor, ttlSeconds, numUses }: IssuedSecretId, secretId: string) {
  return {
    secret_id: secretId,
    secret_id_accessor: accessor,
    secret_id_ttl: ttlSeconds,
    secret_id_num_uses: numUses,
  };
}

/** Returns the requested TTL or use count, which defaults to the role's and must not exceed it. 0 means unlimited. */
function resolveLimit(
  name: string,
  {
    given,
    max: most,
    roleField,
  }: { readonly given: number | undefined; readonly max: number; readonly roleField: string },
): number {
  if (given === undefined) return most;
  if (most > 0 && (given === 0 || given > most))
    throw fieldError(name, `cannot be ${name === 'ttl' ? 'longer' : 'higher'} than the role's ${roleField}`);
  return given;
}

function requireWithinRoleCidrs(
  name: string,
  given: readonly string[],
  roleCidrs: readonly string[],
): readonly string[] {
  const disallowed = given.find((cidr) => !isSubnet(requireCidr(name, cidr), roleCidrs));
  if (disallowed !== undefined && roleCidrs.length > 0)
    throw fieldError(name, `has ${disallowed}, which is not within the role's networks ${roleCidrs.join(', ')}`);
  return given;
}

/** Returns the hashes of the secret IDs issued by an earlier request with this idempotency key. */
function listSupersededHashes(call: Call, { uid }: AppRole): readonly string[] {
  return (call.supersedes ?? []).flatMap((result) =>
    result?.['uid'] === uid && typeof result['hash'] === 'string' ? [result['hash']] : [],
  );
}

/**
 * Throws if the secret ID was destroyed, has expired or was used. Retrying the request that issued a secret ID replaces
 * it with a new one, so without this check a client could regain a credential that is no longer valid.
 */
function requireUnused(call: Call, name: Pick<IssuedSecretId, 'uid' | 'hash'>): void {
  const record = readSecretId(call.state, secretIdStorageKey(name));
  if (!isSecretIdLive(call, record) || call.state.get(secretIdUseCountStorageKey(name)) !== undefined)
    throw new LockstepError(
      'failed-precondition',
      'the secret ID issued under this idempotency key was destroyed, has expired or was used; use a new key',
    );
}

function buildDeletionFacts(uid: string, hashes: readonly string[]): readonly AppRoleFact[] {
  return hashes.length === 0 ? [] : [{ type: 'secretIdsDeleted', uid, hashes, hasMore: false }];
}
