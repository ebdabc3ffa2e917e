import { isBatch, openBatchToken } from '@lockstep/auth/token/batch-token';
import { authenticate, lineageOf, mayBeUsedUp, type Token } from '@lockstep/auth/token/lookup';
import { effectiveGroupsMax } from '@lockstep/auth/identity/limits';
import { type Identity, identityOf } from '@lockstep/auth/identity/read-identity';
import { isWithin } from '@lockstep/net/cidr';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId, TimeMs } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { ReadableState } from '@lockstep/contract/state';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { Acl } from '@lockstep/policy/acl';
import type { HostExpect } from '../apply/transaction.ts';
import type { DoorRequest } from './door.ts';
import { oldIdentity, type OldToken } from './old-identity.ts';
import { type KnownIdentity, policyKeysOf } from './caller-acl.ts';
import type { Host } from './host.ts';

/**
 * An authenticated caller: its token, its permissions and the expectations that must still hold when its transaction is
 * applied.
 */
export interface Asker extends Rights {
  readonly token: Token;
}

export interface Rights {
  readonly acl: Acl;
  /** Names of all effective policies, from the token and its identity. */
  readonly policies: readonly string[];
  readonly identity: Identity | undefined;
  readonly expects: readonly HostExpect[];
}

/**
 * Authenticates a request. All requests pass through here, except those that a sealed node serves.
 *
 * @returns Undefined if the token is missing, invalid or bound to other addresses. The reason is not disclosed.
 */
export function askerOf(host: Host, request: DoorRequest, now: TimeMs): Asker | undefined {
  if (request.token === undefined) return undefined;
  const token = tokenPresented(host, request.token, now) ?? host.features.externalTokens.tokenOf(request);
  if (token === undefined) return undefined;
  if (token.boundCidrs.length > 0 && !isWithin(token.boundCidrs, request.remoteAddress)) return undefined;
  host.audit.identified(request, token);
  const rights = rightsOf(host, token);
  return rights === undefined ? undefined : { token, ...rights };
}

/** Returns the service or batch token for a presented secret, if it is valid. */
export function tokenPresented(host: Host, presented: Secret, nowMs: number): Token | undefined {
  const state = host.state(host.mounts.token);
  const token = openBatchToken(host.tokens, state, { presented, nowMs }) ?? authenticate(state, presented, nowMs);
  if (token === undefined) return undefined;
  const rollbackMs = host.rollback.timeMs;
  const isOver = (one: Token): boolean => isOfDisabledMethod(host, one) || mayBeUsedUp(one, rollbackMs);
  return lineageOf(state, token).some(isOver) ? undefined : token;
}

/**
 * Returns true if the token's auth method is disabled. That invalidates the token immediately, before the sweeper
 * revokes it.
 */
function isOfDisabledMethod(host: Host, { loginMount }: Token): boolean {
  if (loginMount === '') return false;
  return readMountTable(host.state(host.mounts.system)).byId.get(loginMount)?.isClosing !== false;
}

/**
 * Builds the expectations that a token is still valid. A batch token has no record, so its expiry and parent are
 * checked instead.
 */
function aliveExpected(token: Token): readonly HostExpect[] {
  if (!isBatch(token)) return [{ kind: 'token-alive', tokenId: token.id }];
  const parent: readonly HostExpect[] = token.parentId === '' ? [] : [{ kind: 'token-alive', tokenId: token.parentId }];
  return [{ kind: 'before', timeMs: token.expiresMs }, ...parent];
}

/**
 * Resolves a token's permissions from its policies and identity. Returns undefined if its entity is deleted or
 * disabled.
 */
export function rightsOf(host: Host, token: Token): Rights | undefined {
  const rights = grantsOf(host, token);
  return rights === undefined ? undefined : { ...rights, expects: [...aliveExpected(token), ...rights.expects] };
}

/** Resolves permissions from policies and an entity alone, without requiring that the token still exists. */
export function grantsOf(host: Host, token: Pick<OldToken, 'policies' | 'entityId' | 'oldEntity'>): Rights | undefined {
  const whose = identityOfToken(host, token);
  if (whose === 'nobody') return undefined;
  const policies = host.state(host.mounts.policy);
  const names = [...new Set([...token.policies, ...policiesOfIdentity(whose?.identity)])];
  const general = host.acls.of(policies, names);
  const own = whose === undefined ? undefined : host.acls.filledIn(general, whose);
  return {
    policies: names,
    identity: whose?.identity,
    acl: own?.acl ?? withOldEntity(host, general, token.oldEntity),
    expects: [
      ...policyKeysOf(names).map((key): HostExpect => expected(host.mounts.policy, key, policies.version(key))),
      ...(whose === undefined ? [] : sameIdentity(host, whose, { hasAliases: own?.goesByAliases === true })),
    ],
  };
}

function withOldEntity(host: Host, general: Acl, entity: OldToken['oldEntity']): Acl {
  if (entity === undefined) return general;
  const { byPath } = readMountTable(host.state(host.mounts.system));
  return general.of(oldIdentity(entity, (path) => byPath.get(path)?.accessor));
}

/** Returns the token's identity, undefined if it has no entity, or `nobody` if the entity is deleted or disabled. */
function identityOfToken(host: Host, { entityId }: Pick<Token, 'entityId'>): KnownIdentity | 'nobody' | undefined {
  if (entityId === '') return undefined;
  const state = host.state(host.mounts.identity);
  const identity = readIdentity(host, entityId);
  if (identity === undefined || identity.entity.isDisabled) return 'nobody';
  // A group that was not read could have a deny rule.
  if (identity.groups.length > effectiveGroupsMax)
    throw new LockstepError('denied', `permission denied: the entity is in more than ${effectiveGroupsMax} groups`);
  const versionOf = (key: string): number => state.version(key);
  return { identity, versions: identity.keys.map(versionOf), aliasVersions: identity.aliasKeys.map(versionOf) };
}

/** Reads an entity with its current groups. Returns undefined if the entity does not exist. */
export function readIdentity(
  host: Host,
  entityId: string,
  state: Pick<ReadableState, 'get'> = host.state(host.mounts.identity),
): Identity | undefined {
  return identityOf(state, entityId, (accessor) =>
    readMountTable(host.state(host.mounts.system)).mounts.some(
      (mount) => mount.accessor === accessor && !mount.isClosing,
    ),
  );
}

function sameIdentity(
  host: Host,
  { identity, versions, aliasVersions }: KnownIdentity,
  { hasAliases }: { readonly hasAliases: boolean },
): readonly HostExpect[] {
  const same = (keys: readonly string[], at: readonly number[]): readonly HostExpect[] =>
    keys.map((key, index) => expected(host.mounts.identity, key, at[index] ?? 0));
  return [...same(identity.keys, versions), ...(hasAliases ? same(identity.aliasKeys, aliasVersions) : [])];
}

function expected(mount: MountId, key: string, version: number): HostExpect {
  return { kind: 'unchanged', mount, key, version };
}

/** Returns the sorted policy names of an entity and its groups. */
export function policiesOfIdentity(identity: Identity | undefined): readonly string[] {
  if (identity === undefined) return [];
  return [...new Set([identity.entity, ...identity.groups].flatMap(({ policies }) => policies))].sort();
}
