// Builds retirements. See "Retirements" in docs/design/containment.md.
import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import {
  type Containment,
  containmentCodec,
  type PrincipalRetired,
  principalRetiredCodec,
} from '@lockstep/auth/token/facts.generated';
import { retirementRetentionDays } from '@lockstep/auth/token/limits';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord } from '../../apply/transaction.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { getCallScope, getRoutingState, getTenantId } from '../../request/scope.ts';
import { retirementsReservedForHosts } from './limits.ts';
import { countRoom, toFactRecord } from './store.ts';

interface RetiredPrincipal extends Pick<PrincipalRetired, 'principal' | 'allowsLaterLinks'> {
  /** A log time before which the principal had no credential. */
  readonly createdMs: number;
}

/** Builds the fact that revokes everything that derives from a principal of the call's namespace. */
export function buildRetirement(
  runtime: StateReader,
  call: Call,
  { principal, allowsLaterLinks, createdMs }: RetiredPrincipal,
): FactRecord {
  const { releasedMs = 0 } = findRetirement(runtime.state(clusterMounts.token), principal) ?? {};
  return toFactRecord(call, {
    type: 'principalRetired',
    principal,
    allowsLaterLinks,
    tenant: getTenantId(call.namespace),
    retiredMs: Math.max(getLogTimeMs(call), releasedMs),
    expiresMs: findLatestTimeMs(call, createdMs) + 1_000 * findUnstoredTtlSecondsMax(runtime, call),
    containment: undefined,
  });
}

/** Refuses a new host or service if its retirement would exceed the limit. A revocation itself is never refused. */
export function requireRoomToRetire(runtime: StateReader, call: Call, kind: 'host' | 'service'): void {
  const reserved = kind === 'host' ? 0 : retirementsReservedForHosts;
  if (countRoom(runtime, 'retirements', getTenantId(call.namespace)) <= reserved)
    throw new LockstepError(
      'rate-limited',
      `too many hosts and services were removed in the last ${retirementRetentionDays} days; add this one later`,
    );
}

/** Returns the retirement that keeps a containment while its namespace does not exist. */
export function toRetirement(containment: Containment): PrincipalRetired {
  const { key: principal, tenant, blockedMs: retiredMs } = containment;
  return { ...principalRetiredCodec.initial, principal, tenant, retiredMs, containment: omitNames(containment) };
}

/** Returns the part of a containment that a restore's log entry may hold. That entry is not encrypted. */
export function omitNames({ key, principals, blockedMs, sparedUntilMs, kind }: Containment): Containment {
  return { ...containmentCodec.initial, key, principals, blockedMs, sparedUntilMs, kind };
}

/** Returns the latest cluster time since the log time `sinceMs`. An SVID from before a rewind becomes valid at its date. */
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
