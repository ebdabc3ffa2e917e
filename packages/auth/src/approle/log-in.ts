import { isAddressInCidrs } from '@lockstep/net/cidr';
import type { Call, Decision, IssuedCredential, LoginGrant } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { parseStoredTokenSettings } from '@lockstep/contract/token-terms';
import {
  type AppRole,
  type AppRoleFact,
  type AppRoleLogin,
  appRoleLoginCodec,
  type IssuedSecretId,
} from './facts.generated.ts';
import { appRoles, findRoleByRoleId } from './find-role.ts';
import { findSecretId, findSecretIdForRetriedLogin, type FoundSecretId } from './find-secret-id.ts';
import { saltStorageKey } from './keys.ts';
import { loginRetryWindowMs } from './limits.ts';

/**
 * Authenticates a role ID and secret ID. All credential failures perform the same lookups and return the same error, so
 * a client cannot tell whether the role ID, the secret ID or its source address was rejected.
 */
export function logIn(
  call: Call,
  fields: { readonly role_id: string; readonly secret_id: string },
): Decision<AppRoleFact> {
  if (fields.role_id === '') throw new LockstepError('invalid-input', 'missing role_id');
  const salt = call.state.get(saltStorageKey) ?? new Uint8Array(1);
  const found = findRoleByRoleId(call.state, { salt, roleId: fields.role_id });
  const credentials = { uid: found?.role.uid ?? '', secretId: fields.secret_id };
  const unspent = findSecretId(call, credentials);
  const presented = unspent ?? findSecretIdForRetriedLogin(call, credentials);
  const needsSecretId = found?.role.needsSecretId ?? true;
  if (needsSecretId && fields.secret_id === '') throw new LockstepError('invalid-input', 'missing secret_id');
  if (found === undefined || (needsSecretId && presented === undefined)) throw invalidCredentialsError();

  const { role } = found;
  const secretId = needsSecretId ? presented : undefined;
  const issued = secretId?.issued;
  const bounds = [role.secretIdBoundCidrs, issued?.boundCidrs ?? []].filter((cidrs) => cidrs.length > 0);
  if (!bounds.every((cidrs) => isAddressInCidrs(cidrs, call.from?.address ?? ''))) throw invalidCredentialsError();
  if (issued !== undefined && mayHaveLostUses(call, issued)) throw invalidCredentialsError();
  return {
    facts:
      issued === undefined || issued.numUses === 0
        ? []
        : [...restoreForRetry(call, issued, unspent), buildUseFact(issued)],
    // Commit only if the role and secret ID are unchanged. This stops two concurrent logins from both taking the secret
    // ID's last use.
    expects: secretId === undefined ? [found.unchanged] : [found.unchanged, secretId.unchanged],
    reply: {},
    login: buildGrant(role, {
      roleName: role.name,
      uid: role.uid,
      tokenBoundCidrs: issued?.tokenBoundCidrs ?? [],
      metadata: issued?.metadata ?? [],
    }),
  };
}

function invalidCredentialsError(): LockstepError {
  return new LockstepError('invalid-input', 'invalid role or secret ID');
}

/**
 * Reports whether a limited-use secret ID predates the last snapshot restore or recovery. Its use count may have been
 * rolled back, so it must be rejected.
 */
function mayHaveLostUses(call: Call, { numUses, createdMs }: IssuedSecretId): boolean {
  return numUses > 0 && createdMs < call.cluster.rollback().timeMs;
}

/**
 * Returns a fact that recreates a used-up secret ID, so that a retried login can succeed. The recreated ID has one use,
 * which that login consumes immediately.
 */
function restoreForRetry(
  call: Call,
  issued: IssuedSecretId,
  unspent: FoundSecretId | undefined,
): readonly AppRoleFact[] {
  // Limit the retry window. Otherwise a client could log in forever by repeating the same idempotency key.
  const expiresMs = Math.min(issued.expiresMs || Number.POSITIVE_INFINITY, call.now + loginRetryWindowMs);
  return unspent === undefined ? [{ type: 'secretIdIssued', ...issued, numUses: 1, expiresMs }] : [];
}

function buildUseFact({ uid, hash }: IssuedSecretId): AppRoleFact {
  return { type: 'secretIdUsed', uid, hash };
}

/**
 * Renews a token with the role's current settings. The original role must still exist, but as in Vault, the secret ID
 * need not be valid.
 */
export async function renewLogin(call: Call, held: IssuedCredential): Promise<Decision<AppRoleFact>> {
  const login = appRoleLoginCodec.decode(held.payload);
  const found = appRoles.find(call.state, login.roleName);
  if (found?.role.uid !== login.uid)
    throw new LockstepError('failed-precondition', `role "${login.roleName}" does not exist`);
  return { expects: [found.unchanged], reply: {}, login: buildGrant(found.role, login) };
}

function buildGrant(role: AppRole, login: AppRoleLogin): LoginGrant {
  const terms = parseStoredTokenSettings(role.terms);
  const metadata = Object.fromEntries([
    ...login.metadata.map(({ key, value }) => [key, value]),
    ['role_name', role.name],
  ]);
  return {
    alias: { name: role.roleId, metadata },
    groups: [],
    // Allow login from outside the token's bound CIDRs, as OpenBao does. One host can then obtain a token for another
    // host.
    allowsAnyLoginAddress: true,
    displayName: '',
    metadata,
    terms: login.tokenBoundCidrs.length === 0 ? terms : { ...terms, boundCidrs: login.tokenBoundCidrs },
    payload: appRoleLoginCodec.encode(login),
    allowsAddedPolicies: true,
  };
}
