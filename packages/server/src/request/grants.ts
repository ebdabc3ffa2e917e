import { heldKey, usesKey } from '@lockstep/auth/token/keys';
import { isTokenAlive } from '@lockstep/auth/token/lookup';
import { logInEntity } from '@lockstep/auth/identity/log-in-entity';
import { previewFacts } from '@lockstep/auth/identity/preview-facts';
import { isBatch } from '@lockstep/auth/token/batch-token';
import { withIdentity } from '@lockstep/auth/token/replies';
import { issueLogin, type LoginToken } from '@lockstep/auth/token/issue-login';
import { readCounter } from '@lockstep/contract/counter';
import { drawName } from '@lockstep/contract/draw-name';
import type { Call, Decision, LeaseGrant, LoginGrant, MountView, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { rememberReads } from '@lockstep/contract/state';
import { grantTtl } from '@lockstep/contract/ttl';
import { countKey, totalKey } from '@lockstep/engine-system/leases/keys';
import { readQuotas } from '@lockstep/engine-system/quotas/read-quotas';
import { type Lease, leaseFacts } from '@lockstep/engine-system/leases/facts.generated';
import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import type { FactRecord, HostExpect } from '../apply/transaction.ts';
import { outsideCallsRefused } from '../apply/outside-calls.ts';
import type { DoorRequest } from './door.ts';
import type { Admitted } from './admit.ts';
import { policiesOfIdentity, readIdentity } from './gate.ts';
import type { Host } from './host.ts';

/** The token or lease issued for a decision, and the facts and expectations that the host adds for it. */
export interface Grants {
  readonly facts: readonly FactRecord[];
  readonly expects: readonly HostExpect[];
  readonly lease: Lease | undefined;
  readonly login: LoginToken | undefined;
}

const nothing: Grants = { facts: [], expects: [], lease: undefined, login: undefined };

/** Builds the token or lease that a decision requests, with the facts and expectations that record it. */
export function grantsOf(
  host: Host,
  of: { readonly request: DoorRequest; readonly admitted: Admitted; readonly decision: Decision<Uint8Array> },
): Grants {
  const { login, lease, effect } = of.decision;
  if (of.admitted.mount.view.id === host.mounts.cubbyhole) return { ...nothing, facts: heldBy(host, of.admitted) };
  const changesOthers = effect !== undefined && of.admitted.engine.isSelfContained !== true;
  if (login === undefined && lease === undefined && !changesOthers) return nothing;
  if (host.factVersion < 2)
    throw new LockstepError(
      'failed-precondition',
      'this needs every member of the cluster to be upgraded: run `lockstep upgrade finish` once they are',
    );
  if (changesOthers && !host.mayCallOutside()) throw outsideCallsRefused();
  const made = lease === undefined ? undefined : leaseOf(of, lease);
  const room = made === undefined ? [] : requireRoom(host, of.admitted.mount.view);
  const entity = login === undefined ? undefined : entityOf(host, of.admitted, login);
  const token = login === undefined ? undefined : loginOf(host, { ...of, entityId: entity?.entityId ?? '' }, login);
  requireRepeatable(of.request, token);
  return {
    facts: [
      ...(made === undefined ? [] : leaseRecords(host, made)),
      ...(entity?.facts ?? []),
      ...(token?.record === undefined ? [] : [tokenRecord(host, token.record)]),
    ],
    expects: [
      ...(token?.record === undefined ? [] : [{ ...token.record.expect, mount: host.mounts.token }]),
      ...(entity?.expects ?? []),
      of.admitted.mountsUnchanged,
      ...room,
    ],
    lease: made,
    login:
      token === undefined || entity === undefined
        ? undefined
        : { ...token, auth: withIdentity(token.auth, entity.policies) },
  };
}

function tokenRecord(host: Host, { fact }: { readonly fact: Uint8Array }): FactRecord {
  return { mount: host.mounts.token, factVersion: host.factVersion, fact };
}

/** Finds or creates the entity for a login, and returns the facts and expectations to record. */
export function entityOf(
  host: Host,
  { call, mount }: { readonly call: Call; readonly mount: { readonly view: MountView } },
  login: Pick<LoginGrant, 'alias' | 'groups'>,
): {
  readonly entityId: string;
  /** The identity policies after the login's membership changes. */
  readonly policies: readonly string[];
  readonly facts: readonly FactRecord[];
  readonly expects: readonly HostExpect[];
} {
  const state = rememberReads(host.state(host.mounts.identity));
  const { accessor: mountAccessor } = mount.view;
  const { entityId, facts, keys } = logInEntity({ state, mountAccessor, login, now: call.now, random: call.random });
  const { factVersion } = host;
  const preview = previewFacts(host.state(host.mounts.identity), facts, factVersion);
  return {
    entityId,
    policies: policiesOfIdentity(readIdentity(host, entityId, preview)),
    facts: facts.map((fact) => ({ mount: host.mounts.identity, factVersion, fact: identityFacts.encode(fact) })),
    expects: keys.map((key) => ({ kind: 'unchanged', mount: host.mounts.identity, key, version: state.version(key) })),
  };
}

/** Rejects an idempotency key for a batch token. The token is not stored, so a retry could not revoke it. */
function requireRepeatable(request: DoorRequest, token: LoginToken | undefined): void {
  if (token !== undefined && token.record === undefined && request.idempotencyKey !== undefined)
    throw new LockstepError(
      'invalid-input',
      'an idempotency key cannot be honoured for a batch token: leave the key out',
    );
}

function loginOf(
  host: Host,
  {
    request,
    admitted,
    entityId,
  }: { readonly request: DoorRequest; readonly admitted: Admitted; readonly entityId: string },
  login: NonNullable<Decision<Uint8Array>['login']>,
): LoginToken {
  const { now, random } = admitted.call;
  const { view } = admitted.mount;
  return issueLogin({
    tokens: host.state(host.mounts.token),
    host: host.tokens,
    mount: view,
    path: request.path,
    login,
    address: request.remoteAddress,
    entityId,
    now,
    random,
  });
}

function leaseOf(
  { request, admitted }: { readonly request: DoorRequest; readonly admitted: Admitted },
  grant: LeaseGrant,
): Lease {
  const { call, mount, token } = admitted;
  if (token === undefined) throw new Error(`${request.path} issued a lease without a caller token`);
  const { ttlSeconds, maxTtlSeconds } = grant;
  const ttl = grantTtl(mount.view, {
    ttlSeconds,
    periodSeconds: 0,
    explicitMaxTtlSeconds: maxTtlSeconds,
    ageSeconds: 0,
  });
  // A batch token has no record to revoke, so its leases end with its parent or at its expiry.
  const latestMs = isBatch(token) ? token.expiresMs : 0;
  const longestMs = call.now + ttl.seconds * 1_000;
  const expiresMs = latestMs === 0 ? longestMs : Math.min(latestMs, longestMs);
  if (ttl.seconds === 0) throw new LockstepError('failed-precondition', 'the mount does not allow a lease TTL above zero');
  return {
    id: `${request.path}/${drawName(call.random)}`,
    mount: mount.view.id,
    tokenId: isBatch(token) && token.parentId !== '' ? token.parentId : token.id,
    issuedMs: call.now,
    expiresMs,
    ttlSeconds: Math.floor((expiresMs - call.now) / 1_000),
    maxTtlSeconds,
    isRenewable: grant.isRenewable,
    payload: grant.payload,
    renewedMs: 0,
    isRevoking: false,
    maxExpiresMs: latestMs,
  };
}

/**
 * Enforces the mount's and the global lease count quotas. The returned expectations stop concurrent requests from
 * exceeding them.
 */
function requireRoom(host: Host, { id, path }: MountView): readonly HostExpect[] {
  const quotas = readQuotas(host.state(host.mounts.system)).filter(
    (quota) => quota.kind === 'lease-count' && (quota.path === '' || quota.path === path),
  );
  return quotas.map((quota) => {
    const key = quota.path === '' ? totalKey : countKey(id);
    if (readCounter(host.state(host.mounts.lease).get(key)) >= quota.leasesMax)
      throw new LockstepError('rate-limited', `lease count quota "${quota.name}" exceeded`);
    return { kind: 'below', mount: host.mounts.lease, key, limit: quota.leasesMax };
  });
}

function leaseRecords(host: Host, made: Lease): readonly FactRecord[] {
  const { factVersion } = host;
  const record = { mount: host.mounts.lease, factVersion, fact: leaseFacts.encode({ type: 'leaseCreated', ...made }) };
  return [record, ...held(host, made.tokenId)];
}

/** Marks a token as having dependents, so that the sweeper cleans them up when the token ends. */
function held(host: Host, tokenId: string): readonly FactRecord[] {
  if (isBatch({ id: tokenId })) return [];
  if (host.state(host.mounts.token).get(heldKey(tokenId)) !== undefined) return [];
  return [tokenRecord(host, { fact: tokenFacts.encode({ type: 'tokenDependentAdded', id: tokenId }) })];
}

/** Marks the caller's token as having dependents if the request writes to its cubbyhole. */
function heldBy(host: Host, { route, caller }: Admitted): readonly FactRecord[] {
  return route.operation === 'write' && caller !== undefined && !isBatch({ id: caller.tokenId })
    ? held(host, caller.tokenId)
    : [];
}

/** Adds the issued token or lease to a reply. */
export function withGrants(reply: Reply, { lease, login }: Pick<Grants, 'lease' | 'login'>): Reply {
  if (lease === undefined && login === undefined) return reply;
  const warnings = [...(reply.warnings ?? []), ...(login?.warnings ?? [])];
  return {
    ...reply,
    ...(login === undefined ? {} : { auth: login.auth }),
    ...(lease === undefined
      ? {}
      : { lease: { id: lease.id, ttlSeconds: lease.ttlSeconds, isRenewable: lease.isRenewable } }),
    ...(warnings.length === 0 ? {} : { warnings }),
  };
}

/** Builds the facts that revoke the tokens and leases of an earlier request with the same idempotency key. */
export function supersededFacts(
  host: Host,
  results: readonly (JsonObject | undefined)[] | undefined,
): readonly FactRecord[] {
  const given = (name: string): readonly string[] =>
    (results ?? []).map((result) => result?.[name]).filter((id) => typeof id === 'string');
  const { factVersion } = host;
  const leases = given('leaseId');
  const ending = leaseFacts.encode({ type: 'leaseRevocationsStarted', ids: leases });
  return [
    ...given('issuedTokenId').map((id) =>
      tokenRecord(host, { fact: tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false }) }),
    ),
    ...(leases.length === 0 ? [] : [{ mount: host.mounts.lease, factVersion, fact: ending }]),
  ];
}

/**
 * Checks that the tokens that a retry would replace are valid and have all their uses. Otherwise the retry would undo
 * a revocation, an expiry or a use limit.
 *
 * @returns The preconditions that repeat this check at apply.
 */
export function requireReplaceable(
  host: Host,
  results: readonly (JsonObject | undefined)[],
  nowMs: number,
): readonly HostExpect[] {
  const mount = host.mounts.token;
  const ids = results.map((result) => result?.['issuedTokenId']).filter((id) => typeof id === 'string');
  return ids.flatMap((tokenId): readonly HostExpect[] => {
    const state = host.state(mount);
    if (!isTokenAlive(state, tokenId, nowMs) || state.get(usesKey(tokenId)) !== undefined)
      throw new LockstepError(
        'failed-precondition',
        'the token issued under this idempotency key was revoked, has expired or was used; use a new key',
      );
    return [
      { kind: 'token-alive', tokenId },
      { kind: 'absent', mount, key: usesKey(tokenId) },
    ];
  });
}

/**
 * Returns true if the results include a token or lease. A retry replaces such credentials instead of replaying them.
 */
export function gaveCredentials(results: readonly (JsonObject | undefined)[]): boolean {
  return results.some((result) => result?.['issuedTokenId'] !== undefined || result?.['leaseId'] !== undefined);
}
