// The records of enrolled hosts. They are in the identity store, because each host is an entity.
// The server has the routes.
import { readTimedRecord } from '@lockstep/contract/cluster-time';
import { readCounter } from '@lockstep/contract/counter';
import type { ReadableState } from '@lockstep/contract/state';
import {
  type Alias,
  type EnrollmentRule,
  enrollmentRuleCodec,
  type SilenceCheck,
  silenceCheckCodec,
  type StoredHost,
  storedHostCodec,
} from '../facts.generated.ts';
import { findAliasByName } from '../read-identity.ts';
import { decodeHostStage, isSelfEnrolled } from './stage.ts';

/** Followed by a host's name. The key also identifies the timer of an invitation. */
export const hostPrefix = 'host/';
export const hostReportPrefix = 'host-report/';

/** Returns the prefix of the index of a group's host names. */
export const groupHostsPrefix = (group: string): string => `host-group/${group}/`;

/** Followed by a group's name. The key also identifies the timer that releases a group without hosts. */
export const groupHostCountPrefix = 'host-count/';
export const groupHostCountKey = (group: string): string => groupHostCountPrefix + group;

/** Followed by a group's name. */
export const enrollmentRulePrefix = 'enrollment-rule/';
/** Followed by a group's name. The key also identifies the timer of the check. */
export const silenceCheckPrefix = 'silence-check/';
/** Followed by the name of a host that was removed by hand. The value is its group. */
export const barredHostPrefix = 'host-barred/';

export function readEnrollmentRule(state: Pick<ReadableState, 'get'>, group: string): EnrollmentRule | undefined {
  const stored = state.get(enrollmentRulePrefix + group);
  return stored && enrollmentRuleCodec.decode(stored);
}

export function readSilenceCheck(
  state: Pick<ReadableState, 'get' | 'rewoundMs'>,
  group: string,
): SilenceCheck | undefined {
  return readTimedRecord(state, silenceCheckPrefix + group, silenceCheckCodec.decode, ['dueMs']);
}

/** Returns the group from which a host was removed by hand, unless its name has been allowed since. */
export function findBarringGroup(state: Pick<ReadableState, 'get'>, name: string): string | undefined {
  const stored = state.get(barredHostPrefix + name);
  return stored && Buffer.from(stored).toString();
}

/** A removal by hand bars a host's name, unless the host was invited to a group without an enrollment rule. */
export function isBarredByRemoval(state: Pick<ReadableState, 'get'>, host: StoredHost): boolean {
  return isSelfEnrolled(host) || readEnrollmentRule(state, host.group) !== undefined;
}

export function countGroupHosts(state: Pick<ReadableState, 'get'>, group: string): number {
  return readCounter(state.get(groupHostCountKey(group)));
}

export function readHost(state: Pick<ReadableState, 'get' | 'rewoundMs'>, name: string): StoredHost | undefined {
  return readTimedRecord(state, hostPrefix + name, storedHostCodec.decode, [
    'expiresMs',
    'contactMs',
    'nextReportMs',
    'nextEnrollmentMs',
  ]);
}

export function findHostAlias(
  state: Pick<ReadableState, 'get'>,
  { mountAccessor, aliasName }: Pick<StoredHost, 'mountAccessor' | 'aliasName'>,
): Alias | undefined {
  return findAliasByName(state, { mountAccessor, name: aliasName, isGroupAlias: false });
}

/** Returns the ID of a host's entity. After the deletion or merge of the first one, a login uses another. */
export function findHostEntityId(state: Pick<ReadableState, 'get'>, host: StoredHost): string {
  return findHostAlias(state, host)?.ownerId ?? host.entityId;
}

/** Returns a host's last report, or an empty string. */
export function readHostReportJson(state: Pick<ReadableState, 'get'>, name: string): string {
  return Buffer.from(state.get(hostReportPrefix + name) ?? []).toString();
}

/**
 * Reports whether someone has logged in with a host's invitation, but sent no report.
 * A login gives the alias its metadata.
 */
export function isUnreported(state: Pick<ReadableState, 'get'>, host: StoredHost): boolean {
  const { kind } = decodeHostStage(host);
  if (kind === 'expired') return true;
  return kind === 'invited' && (findHostAlias(state, host)?.metadata.length ?? 0) > 0;
}
