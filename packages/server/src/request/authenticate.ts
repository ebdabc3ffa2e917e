import { isBatchToken, openBatchToken } from '@lockstep/auth/token/batch-token';
import {
  authenticateToken,
  getTokenLineage,
  mayTokenUseCountBeRolledBack,
  type Token,
} from '@lockstep/auth/token/lookup';
import { effectiveGroupsPerEntityMax } from '@lockstep/auth/identity/limits';
import { type Identity, resolveIdentity } from '@lockstep/auth/identity/read-identity';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId, TimeMs } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { ReadableState } from '@lockstep/contract/state';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { Acl } from '@lockstep/policy/acl';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { TransactionExpectation } from '../apply/transaction.ts';
import type { ApiRequest } from './api-request.ts';
import { buildSourceVaultIdentity, type SourceVaultToken } from './old-identity.ts';
import { type VersionedIdentity, listPolicyStorageKeys } from './caller-acl.ts';
import type { Host } from './host.ts';
import { rootScope } from './scope.ts';

/**
 * An authenticated caller: its token, its permissions, and preconditions that they still hold when its write commits.
 */
export interface Principal extends Permissions {
  readonly token: Token;
}

export interface Permissions {
  readonly acl: Acl;
  /** Names of all effective policies, from the token and its identity. */
  readonly policies: readonly string[];
  readonly identity: Identity | undefined;
  readonly expects: readonly TransactionExpectation[];
}

/**
 * Authenticates a request. All requests pass through here, except those that a sealed node serves.
 *
 * @returns Undefined if the token is missing, invalid or bound to other addresses. The reason is not disclosed.
 */
export function authenticateRequest(host: Host, request: ApiRequest, now: TimeMs): Principal | undefined {
  if (request.token === undefined) return undefined;
  const token = findValidToken(host, request.token, now) ?? host.features.externalTokens.getResolvedToken(request);
  if (token === undefined) return undefined;
  if (token.boundCidrs.length > 0 && !isAddressInCidrs(token.boundCidrs, request.remoteAddress)) return undefined;
  host.audit.setCaller(request, token);
  const permissions = resolveTokenPermissions(host, token);
  return permissions === undefined ? undefined : { token, ...permissions };
}

/** Returns the service or batch token for a presented secret, if it is valid. */
export function findValidToken(host: Host, presented: Secret, nowMs: number): Token | undefined {
  const state = host.state(clusterMounts.token);
  const token = openBatchToken(host.tokens, state, { presented, nowMs }) ?? authenticateToken(state, presented, nowMs);
  if (token === undefined) return undefined;
  const rollbackMs = host.rollback.timeMs;
  const isInvalid = (item: Token): boolean =>
    isAuthMethodDisabled(host, item) || mayTokenUseCountBeRolledBack(item, rollbackMs);
  return getTokenLineage(state, token).some(isInvalid) ? undefined : token;
}

/**
 * Returns true if the token's auth method is disabled. Such a token is invalid at once, although it is deleted later.
 */
function isAuthMethodDisabled(host: Host, { loginMount }: Token): boolean {
  if (loginMount === '') return false;
  return readMountTable(host.state(rootScope.mounts.system)).byId.get(loginMount)?.isClosing !== false;
}

/**
 * Builds preconditions that require the token to still be valid. Batch tokens are not stored, so their expiry time and
 * parent token are checked instead.
 */
function expectTokenValid(token: Token): readonly TransactionExpectation[] {
  if (!isBatchToken(token)) return [{ kind: 'token-alive', tokenId: token.id }];
  const parent: readonly TransactionExpectation[] =
    token.parentId === '' ? [] : [{ kind: 'token-alive', tokenId: token.parentId }];
  return [{ kind: 'before', timeMs: token.expiresMs }, ...parent];
}

/**
 * Resolves a token's permissions from its policies and identity. Returns undefined if its entity is deleted or
 * disabled.
 */
export function resolveTokenPermissions(host: Host, token: Token): Permissions | undefined {
  const permissions = resolvePermissions(host, token);
  return permissions === undefined
    ? undefined
    : { ...permissions, expects: [...expectTokenValid(token), ...permissions.expects] };
}

/** Resolves permissions from policies and an entity alone, without requiring that the token still exists. */
export function resolvePermissions(
  host: Host,
  token: Pick<SourceVaultToken, 'policies' | 'entityId' | 'oldEntity'>,
): Permissions | undefined {
  const owner = readTokenIdentity(host, token);
  if (owner === 'invalid-entity') return undefined;
  const policies = host.state(rootScope.mounts.policy);
  const names = [...new Set([...token.policies, ...listIdentityPolicies(owner?.identity)])];
  const baseAcl = host.acls.compile(policies, names);
  const expanded = owner === undefined ? undefined : host.acls.expand(baseAcl, owner);
  return {
    policies: names,
    identity: owner?.identity,
    acl: expanded?.acl ?? withOldEntity(host, baseAcl, token.oldEntity),
    expects: [
      ...listPolicyStorageKeys(names).map(
        (key): TransactionExpectation => expectUnchanged(rootScope.mounts.policy, key, policies.version(key)),
      ),
      ...(owner === undefined
        ? []
        : expectIdentityUnchanged(rootScope.mounts.identity, owner, { hasAliases: expanded?.usesAliases === true })),
    ],
  };
}

function withOldEntity(host: Host, baseAcl: Acl, entity: SourceVaultToken['oldEntity']): Acl {
  if (entity === undefined) return baseAcl;
  const { byPath } = readMountTable(host.state(rootScope.mounts.system));
  return baseAcl.forIdentity(buildSourceVaultIdentity(entity, (path) => byPath.get(path)?.accessor));
}

/** Returns the token's identity, undefined if it has no entity, or `invalid-entity` if the entity is deleted or disabled. */
function readTokenIdentity(
  host: Host,
  { entityId }: Pick<Token, 'entityId'>,
): VersionedIdentity | 'invalid-entity' | undefined {
  if (entityId === '') return undefined;
  const state = host.state(rootScope.mounts.identity);
  const identity = readIdentity(host, entityId);
  if (identity === undefined || identity.entity.isDisabled) return 'invalid-entity';
  // Deny the request instead of ignoring the excess groups, because one of them could have a deny rule.
  if (identity.groups.length > effectiveGroupsPerEntityMax)
    throw new LockstepError(
      'denied',
      `permission denied: the entity is in more than ${effectiveGroupsPerEntityMax} groups`,
    );
  const getVersion = (key: string): number => state.version(key);
  return { identity, versions: identity.keys.map(getVersion), aliasVersions: identity.aliasKeys.map(getVersion) };
}

/** Reads an entity with its current groups. Returns undefined if the entity does not exist. */
export function readIdentity(
  host: Host,
  entityId: string,
  state: Pick<ReadableState, 'get'> = host.state(rootScope.mounts.identity),
): Identity | undefined {
  return resolveIdentity(state, entityId, (accessor) =>
    readMountTable(host.state(rootScope.mounts.system)).mounts.some(
      (mount) => mount.accessor === accessor && !mount.isClosing,
    ),
  );
}

function expectIdentityUnchanged(
  mount: MountId,
  { identity, versions, aliasVersions }: VersionedIdentity,
  { hasAliases }: { readonly hasAliases: boolean },
): readonly TransactionExpectation[] {
  const expectVersions = (keys: readonly string[], keyVersions: readonly number[]): readonly TransactionExpectation[] =>
    keys.map((key, index) => expectUnchanged(mount, key, keyVersions[index] ?? 0));
  return [
    ...expectVersions(identity.keys, versions),
    ...(hasAliases ? expectVersions(identity.aliasKeys, aliasVersions) : []),
  ];
}

function expectUnchanged(mount: MountId, key: string, version: number): TransactionExpectation {
  return { kind: 'unchanged', mount, key, version };
}

/** Returns the sorted policy names of an entity and its groups. */
export function listIdentityPolicies(identity: Identity | undefined): readonly string[] {
  if (identity === undefined) return [];
  return [...new Set([identity.entity, ...identity.groups].flatMap(({ policies }) => policies))].sort();
}
