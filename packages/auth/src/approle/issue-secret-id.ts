import { requireCidr } from '@lockstep/contract/cidr';
import { isSubnet } from '@lockstep/net/cidr';
import { type Call, type Decision, type Expect, observe } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { AppRole, AppRoleFact, IssuedSecretId } from './facts.generated.ts';
import { requireRole } from './find-role.ts';
import { isGood } from './find-secret-id.ts';
import { drawId, idHash } from './id-hash.ts';
import { saltKey, secretIdKey, usesKey } from './keys.ts';
import { idBytes } from './limits.ts';
import type { SecretIdValues } from './secret-id-fields.ts';

/**
 * Issues a secret ID for a role, generating one unless `secret_id` is set. The value is returned once and never stored.
 */
export function issueSecretId(
  call: Call,
  fields: SecretIdValues & { readonly role_name: string; readonly secret_id?: string },
): Decision<AppRoleFact> {
  const { role, unchanged } = requireRole(call.state, fields.role_name);
  if (!role.needsSecretId) throw new LockstepError('invalid-input', 'bind_secret_id is not set on the role');
  if (fields.secret_id === '') throw new LockstepError('invalid-input', 'missing secret_id');
  const salt = call.state.get(saltKey);
  if (salt === undefined) throw new LockstepError('internal', 'the mount has roles but no salt');

  const secretId = fields.secret_id ?? drawId(call.random, idBytes);
  const ttlSeconds = allowed('ttl', { given: fields.ttl, most: role.secretIdTtlSeconds, of: 'secret_id_ttl' });
  const issued: IssuedSecretId = {
    uid: role.uid,
    hash: idHash(salt, { of: role.uid, id: secretId }),
    accessor: drawId(call.random, idBytes),
    createdMs: call.now,
    ttlSeconds,
    expiresMs: ttlSeconds === 0 ? 0 : call.now + ttlSeconds * 1000,
    numUses: allowed('num_uses', { given: fields.num_uses, most: role.secretIdNumUses, of: 'secret_id_num_uses' }),
    boundCidrs: withinRole('cidr_list', fields.cidr_list, role.secretIdBoundCidrs),
    tokenBoundCidrs: withinRole('token_bound_cidrs', fields.token_bound_cidrs, role.terms?.boundCidrs ?? []),
    metadata: fields.metadata,
  };
  const former = observe(call.state, secretIdKey(issued));
  const repeated = supersededHashes(call, role);
  if (isGood(call, former.value) && !repeated.includes(issued.hash))
    throw new LockstepError('invalid-input', 'secret_id is already registered');
  const ended = former.value === undefined ? repeated : [...repeated, issued.hash];
  return {
    facts: [...forgetting(role.uid, ended), { type: 'secretIdIssued', ...issued }],
    expects: [unchanged, former.unchanged, ...repeated.flatMap((hash) => requireUnused(call, { uid: role.uid, hash }))],
    reply: { data: issuedReply(issued, secretId) },
  };
}

function issuedReply({ accessor, ttlSeconds, numUses }: IssuedSecretId, secretId: string) {
  return {
    secret_id: secretId,
    secret_id_accessor: accessor,
    secret_id_ttl: ttlSeconds,
    secret_id_num_uses: numUses,
  };
}

/** Returns the requested TTL or use count, which defaults to the role's and must not exceed it. 0 means unlimited. */
function allowed(
  name: string,
  { given, most, of }: { readonly given: number | undefined; readonly most: number; readonly of: string },
): number {
  if (given === undefined) return most;
  if (most > 0 && (given === 0 || given > most))
    throw fieldError(name, `cannot be ${name === 'ttl' ? 'longer' : 'higher'} than the role's ${of}`);
  return given;
}

function withinRole(name: string, given: readonly string[], ofRole: readonly string[]): readonly string[] {
  const outside = given.find((cidr) => !isSubnet(requireCidr(name, cidr), ofRole));
  if (outside !== undefined && ofRole.length > 0)
    throw fieldError(name, `has ${outside}, which is not within the role's networks ${ofRole.join(', ')}`);
  return given;
}

/** Returns the hashes of the secret IDs issued by an earlier request with this idempotency key. */
function supersededHashes(call: Call, { uid }: AppRole): readonly string[] {
  return (call.supersedes ?? []).flatMap((result) =>
    result?.['uid'] === uid && typeof result['hash'] === 'string' ? [result['hash']] : [],
  );
}

/** A retry must not undo the destruction, expiry or use of the secret ID that it replaces. */
function requireUnused(call: Call, name: Pick<IssuedSecretId, 'uid' | 'hash'>): readonly Expect[] {
  const [record, uses] = [observe(call.state, secretIdKey(name)), observe(call.state, usesKey(name))];
  if (!isGood(call, record.value) || uses.value !== undefined)
    throw new LockstepError(
      'failed-precondition',
      'the secret ID issued under this idempotency key was destroyed, has expired or was used; use a new key',
    );
  return [record.unchanged, uses.unchanged];
}

function forgetting(uid: string, hashes: readonly string[]): readonly AppRoleFact[] {
  return hashes.length === 0 ? [] : [{ type: 'secretIdsDeleted', uid, hashes, hasMore: false }];
}
