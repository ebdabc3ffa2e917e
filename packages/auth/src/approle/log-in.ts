import { trimmedField } from '@lockstep/contract/canonical';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import {
  type Call,
  createRouteFactory,
  type Decision,
  type IssuedLeaseOrToken,
  type LoginGrant,
  type Route,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { parseStoredTokenSettings } from '@lockstep/contract/token-settings';
import {
  type AppRole,
  type AppRoleFact,
  type AppRoleLogin,
  appRoleLoginCodec,
  type IssuedSecretId,
} from './facts.generated.ts';
import { appRoles, findRoleByRoleId, readSalt } from './find-role.ts';
import { findSecretIdForLogin, findSecretIdForRetriedLogin, isSecretIdExpired } from './find-secret-id.ts';
import { roleOrSecretIdLengthMax } from './limits.ts';
import { secretIdField } from './secret-id-fields.ts';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import { findAliasName, requireOwnAlias } from './alias-name.ts';
import { getSecretIdLinks } from './credential-store.ts';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import { createLink } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { deriveLoginPrincipal } from '../token/links.ts';
import { importedHashPrefix } from './id-hash.ts';

/**
 * How long a client can keep retrying a login that consumed the last use of a secret ID, counted from the first retry.
 * Equals the lifetime of an idempotency key.
 */
const usedSecretIdRetryWindowMs = 600_000;

const route = createRouteFactory<AppRoleFact>();

export const loginRoute: Route<AppRoleFact> = route.harmless({
  operation: 'write',
  path: 'login',
  summary: 'Log in with a role ID and secret ID',
  fields: {
    role_id: {
      ...trimmedField(textField({ description: 'Role ID', default: '', max: roleOrSecretIdLengthMax })),
      isRequiredByHandler: true,
    },
    secret_id: { ...secretIdField, prompt: 'Secret ID' },
  },
  isPublic: true,
  findLoginRole: (state, { role_id: roleId = '' }) => {
    const salt = readSalt(state);
    return salt === undefined ? '' : (findRoleByRoleId(state, { salt, roleId })?.name ?? '');
  },
  handle: logIn,
});

/**
 * Authenticates a role ID and secret ID. All credential failures perform the same lookups and return the same error, so
 * a client cannot tell whether the role ID, the secret ID or its source address was rejected.
 */
function logIn(call: Call, fields: { readonly role_id: string; readonly secret_id: string }): Decision<AppRoleFact> {
  if (fields.role_id === '') throw new LockstepError('invalid-input', 'missing role_id');
  const salt = readSalt(call.state) ?? new Uint8Array(1);
  const role = findRoleByRoleId(call.state, { salt, roleId: fields.role_id });
  call.noteLogin({ role: role?.name });
  const credentials = { role, secretId: fields.secret_id };
  const unspent = findSecretIdForLogin(call, credentials);
  const presented = unspent ?? findSecretIdForRetriedLogin(call, credentials);
  const needsSecretId = role?.needsSecretId ?? true;
  if (needsSecretId && fields.secret_id === '') throw new LockstepError('invalid-input', 'missing secret_id');
  // Every failure performs the expiry check, even if it is not needed, so that the response time does not reveal why
  // the login failed.
  const refuse = (reason: string): LockstepError =>
    invalidCredentialsError(
      isSecretIdExpired(call, credentials) && needsSecretId ? 'the secret ID has expired' : reason,
    );
  if (role === undefined) throw refuse('the role ID is unknown');
  if (needsSecretId && presented === undefined)
    throw refuse('the secret ID is unknown: it is wrong, used up, destroyed, or expired and deleted');

  const issued = needsSecretId ? presented : undefined;
  const isOutside = (cidrs: readonly string[]): boolean =>
    cidrs.length > 0 && !isAddressInCidrs(cidrs, call.from?.address ?? '');
  if (isOutside(role.secretIdBoundCidrs))
    throw refuse("the client address is outside the role's secret_id_bound_cidrs");
  if (isOutside(issued?.boundCidrs ?? [])) throw refuse("the client address is outside the secret ID's cidr_list");
  if (issued !== undefined && mayHaveLostUses(call, issued))
    throw refuse('the secret ID has a use limit and predates a restore or recovery');
  requireExpiryOutsideStep(call, issued?.expiresMs ?? 0);
  requireOwnAlias(call.state, { role, salt }, issued?.metadata ?? []);
  const grant = buildGrant(role, {
    roleName: role.name,
    uid: role.uid,
    tokenBoundCidrs: issued?.tokenBoundCidrs ?? [],
    metadata: issued?.metadata ?? [],
    roleIdHash: role.roleIdHash,
    secretIdAccessor: issued?.accessor ?? '',
  });
  return {
    facts:
      issued === undefined || issued.numUses === 0
        ? []
        : [...restoreForRetry(call, issued, unspent), buildUseFact(issued)],
    reply: {},
    login: {
      ...grant,
      credentialAccessor: issued?.numUses === 1 ? undefined : issued?.accessor,
      provenance: issued === undefined ? [] : listLoginLinks(call, issued, grant),
    },
  };
}

/**
 * A containment cannot destroy a secret ID that is imported later.
 * A link with its age keeps it refused after the release.
 */
function listLoginLinks(call: Call, issued: IssuedSecretId, { alias }: LoginGrant): readonly Link[] {
  const links = getSecretIdLinks(call.mount, issued);
  if (alias === undefined || !issued.hash.startsWith(importedHashPrefix)) return links;
  const createdMs = getLogTimeMs(call) - (call.now - issued.createdMs);
  return [createLink(deriveLoginPrincipal(call.mount, alias.name), createdMs), ...links];
}

function invalidCredentialsError(reason: string): LockstepError {
  return new LoginFailedError('invalid-input', 'invalid role or secret ID', reason);
}

/**
 * Reports whether a limited-use secret ID predates the last snapshot restore or recovery. Its use count may have been
 * rolled back, so it must be rejected.
 */
function mayHaveLostUses(call: Call, { numUses, createdMs }: IssuedSecretId): boolean {
  return numUses > 0 && createdMs < call.cluster.rollback().timeMs;
}

/**
 * Returns a fact that recreates a secret ID whose last use was consumed by an earlier attempt of this login. The
 * recreated ID has one use, which the retry consumes immediately.
 */
function restoreForRetry(
  call: Call,
  issued: IssuedSecretId,
  unspent: IssuedSecretId | undefined,
): readonly AppRoleFact[] {
  // Limit the retry window. Otherwise a client could log in forever by repeating the same idempotency key.
  const expiresMs = Math.min(issued.expiresMs || Number.POSITIVE_INFINITY, call.now + usedSecretIdRetryWindowMs);
  return unspent === undefined ? [{ type: 'secretIdIssued', ...issued, numUses: 1, expiresMs }] : [];
}

function buildUseFact({ uid, hash }: IssuedSecretId): AppRoleFact {
  return { type: 'secretIdUsed', uid, hash };
}

/**
 * Renews a token with the role's current settings. The role used at login must still exist. As in Vault, renewal works
 * even if the secret ID has expired or is used up.
 */
export async function renewLogin(call: Call, held: IssuedLeaseOrToken): Promise<Decision<AppRoleFact>> {
  const login = appRoleLoginCodec.decode(held.payload);
  const role = appRoles.find(call.state, login.roleName);
  if (role?.uid !== login.uid)
    throw new LockstepError('failed-precondition', `role "${login.roleName}" does not exist`);
  return { reply: {}, login: buildGrant(role, login) };
}

function buildGrant(role: AppRole, login: AppRoleLogin): LoginGrant {
  const tokenSettings = parseStoredTokenSettings(role.tokenSettings);
  const metadata = Object.fromEntries([
    ...login.metadata.map(({ key, value }) => [key, value]),
    ['role_name', role.name],
  ]);
  const name = findAliasName(role, login.metadata);
  return {
    // Only a renewal can lack the name, after a change of the role.
    alias:
      name === undefined
        ? undefined
        : { name, metadata, ...(role.aliasFromMetadata === '' ? {} : { isCaseSensitive: true }) },
    groups: [],
    // As in OpenBao, allow a login from an address outside the token's bound CIDRs. One host can then obtain a token
    // for another host.
    allowsAnyLoginAddress: true,
    displayName: '',
    metadata,
    tokenSettings:
      login.tokenBoundCidrs.length === 0 ? tokenSettings : { ...tokenSettings, boundCidrs: login.tokenBoundCidrs },
    payload: appRoleLoginCodec.encode(login),
  };
}
