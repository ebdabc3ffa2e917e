// Builds retirements. See "Retirements" in docs/design/containment.md.
import { hash } from 'node:crypto';
import { shell } from '@lockstep/contract/command-line';
import { rootNamespace } from '@lockstep/contract/ids';
import { findEarliestLinkTimeMs, readBlocks } from '@lockstep/auth/token/containment/blocks';
import { findRetirement, isRetirement } from '@lockstep/auth/token/containment/retirements';
import {
  type Containment,
  containmentCodec,
  type PrincipalRetired,
  principalRetiredCodec,
} from '@lockstep/auth/token/facts.generated';
import { deriveLoginPrincipal } from '@lockstep/auth/token/links';
import { retirementRetentionDays } from '@lockstep/auth/token/limits';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { Call, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../../../apply/transaction.ts';
import type { LoginRetirement } from '../../../request/runtime-features.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope, getRoutingState, getTenantId, listEnclosingTenants } from '../../../request/scope.ts';
import { findEnvironmentOfName } from '../../../request/teams/find-team.ts';
import { findCallerScope } from './authority.ts';
import { countRoom, toFactRecord } from './store.ts';

/** The owner of a service, the group of a host, or the auth method of a user. */
type Team = { readonly kind: 'owner' | 'host group' | 'auth method'; readonly name: string };

interface RetiredPrincipal extends Pick<PrincipalRetired, 'principal' | 'allowsLaterLinks'> {
  /** A log time before which the principal had no credential. */
  readonly createdMs: number;
  readonly team: Team;
}

/** Builds the fact that revokes everything that derives from a principal of the call's namespace. */
export function buildRetirement(
  runtime: StateReader,
  call: Call,
  { principal, allowsLaterLinks, createdMs, team }: RetiredPrincipal,
): FactRecord {
  return toFactRecord(call, {
    type: 'principalRetired',
    principal,
    allowsLaterLinks,
    tenant: getTenantId(call.namespace),
    shares: listShares(runtime, call, team),
    retiredMs: findRetirementTimeMs(runtime, call, principal),
    expiresMs: findLatestTimeMs(call, createdMs) + 1_000 * findUnstoredTtlSecondsMax(runtime, call),
    containment: undefined,
  });
}

/** Implements `RuntimeFeatures.retireLogins`. */
export function retireLogins(
  runtime: StateReader,
  call: Call,
  mount: MountView,
  name: string,
): LoginRetirement | undefined {
  const principal = deriveLoginPrincipal(mount, name);
  const team = { kind: 'auth method', name: 'userpass' } as const;
  const replacesEarlier = findRetirement(runtime.state(clusterMounts.token), principal) !== undefined;
  // Nothing reserves room for a user. Her tokens end with their source even without a retirement.
  if (!replacesEarlier && !hasRoomToRetire(runtime, call, team)) return undefined;
  return {
    record: buildRetirement(runtime, call, { principal, team, createdMs: 0, allowsLaterLinks: true }),
    releasedMs: findRetirementTimeMs(runtime, call, principal) + 1,
  };
}

function findRetirementTimeMs(runtime: StateReader, call: Call, principal: string): number {
  return Math.max(getLogTimeMs(call), findEarliestLinkTimeMs(runtime.state(clusterMounts.token), principal));
}

/**
 * Refuses a new host or service if its team has no room for its retirement. A revocation itself is never refused.
 *
 * @param reserved - The room that the team's existing hosts will need.
 */
export function requireRoomToRetire(runtime: StateReader, call: Call, team: Team, reserved = 0): void {
  if (hasRoomToRetire(runtime, call, team, reserved)) return;
  throw new LockstepError(
    'rate-limited',
    `the ${team.kind} "${team.name}" has had too many ${team.kind === 'owner' ? 'services' : 'hosts'} in the ` +
      `last ${retirementRetentionDays} days; ` +
      `add this one later, use another ${team.kind}, or ask an operator of the root namespace`,
  );
}

function hasRoomToRetire(runtime: StateReader, call: Call, team: Team, reserved = 0): boolean {
  if (countRoom(runtime, 'retirements', getTenantId(call.namespace), listShares(runtime, call, team)) > reserved)
    return true;
  const isOperator = call.caller?.hasSudo === true && findCallerScope(runtime, call).id === rootNamespace;
  return isOperator && countRoom(runtime, 'retirements', rootNamespace) > 0;
}

/** Refuses to reuse the name of a contained host or user. `subject` starts the message. */
export function requireUncontained(runtime: StateReader, subject: string, principals: readonly string[]): void {
  const blocks = principals.flatMap((principal) => readBlocks(runtime.state(clusterMounts.token), principal));
  const id = blocks.find((block) => block.releasedMs === 0 && !isRetirement(block))?.key.split('/')[1];
  if (id !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `${subject} is contained; to reuse its name, first run ${shell`lockstep contain release ${id}`}`,
    );
}

/**
 * A child namespace has a share, as have all host groups together, because their users can create further groups. For
 * the same reason, an environment has one share for all its groups, within that of its team.
 */
function listShares(runtime: StateReader, call: Call, { kind, name }: Team): readonly string[] {
  const scope = getCallScope(call);
  const child = listEnclosingTenants(scope).slice(-2, -1);
  const found = findEnvironmentOfName(runtime, scope, name.toLowerCase());
  const names = [
    ...child,
    ...(kind === 'owner' ? [] : [`${scope.id}/${kind}`]),
    ...(found === undefined ? [] : [`${scope.id}/team/${kind}/${found.team.name}`]),
    `${scope.id}/${kind}/${found?.group ?? name.toLowerCase()}`,
  ];
  return names.map((one) => hash('sha256', one, 'base64url').slice(0, 10));
}

/** Returns the retirement that keeps a containment while its namespace does not exist. */
export function toRetirement(containment: Containment): PrincipalRetired {
  const { key: principal, tenant, blockedMs: retiredMs } = containment;
  return { ...principalRetiredCodec.initial, principal, tenant, retiredMs, containment: omitNames(containment) };
}

/** Returns the part of a containment that may outlast its namespace. */
function omitNames(containment: Containment): Containment {
  const { key, principals, blockedMs, sparedUntilMs, kind, tenant, operatorLevel, isArchived } = containment;
  return {
    ...containmentCodec.initial,
    key,
    principals,
    blockedMs,
    sparedUntilMs,
    kind,
    tenant,
    operatorLevel,
    isArchived,
  };
}

/**
 * Returns the latest cluster time since the log time `sinceMs`. An SVID from before a rewind becomes valid at its date.
 */
function findLatestTimeMs(call: Call, sinceMs: number): number {
  const { rewinds, offsetMs } = call.cluster.time();
  return rewinds
    .filter(({ toMs }) => toMs + offsetMs >= sinceMs)
    .reduce<number>((latestMs, { fromMs }) => Math.max(latestMs, fromMs), call.now);
}

/** Returns the longest lifetime of an SVID or a batch token. No scan finds those, so the block must outlast them. */
function findUnstoredTtlSecondsMax(runtime: StateReader, call: Call): number {
  return readMountTable(getRoutingState(runtime, getCallScope(call).mounts))
    .mounts.filter((mount) => mount.kind === 'spiffe' || getMountClass(mount) === 'auth')
    .reduce((max, { maxLeaseTtlSeconds }) => Math.max(max, maxLeaseTtlSeconds), systemLeaseTtlSeconds);
}
