// Removes the silent hosts of a group.
//
// A host's reports already store the time of its last contact, so a poll needs no further write. Each rule with
// `remove_after` has one timer, which runs ten minutes before the oldest contact reaches that age, and from then on
// once a minute. Each run is one write.
//
// The timer removes a host only after a *streak* of ten runs, which shows that the cluster has been committing writes
// while the host stayed silent. The streak is replicated, so it survives an election. It starts again after:
//
// - a run that is over two minutes late, as after an outage, a seal or a forward step of the clock;
// - a restore, a forced recovery or a promotion;
// - a change in whether any host of the namespace has reported in the last three minutes.
//
// A rewind of the time moves the contacts and the timer alike. A failure that cuts off only some hosts looks like their
// end, and removes them. A host that has enrolled repeatedly stays for up to 100 minutes, because its removal would
// reset the limit on its enrollments.
//
// A removed host loses its slot in a rollout at the rollout's next request. A host that disappears during its own trial
// keeps the slot for five minutes, and can then halt the revision.
import type { IdentityFact, SilenceCheck, StoredHost } from '@lockstep/auth/identity/facts.generated';
import {
  groupHostsPrefix,
  hostPrefix,
  readEnrollmentRule,
  readHost,
  readSilenceCheck,
} from '@lockstep/auth/identity/hosts/records';
import { isSelfEnrolled } from '@lockstep/auth/identity/hosts/stage';
import type { Call } from '@lockstep/contract/engine';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { getScanState } from '../../../../background/credential-scans.ts';
import type { StateReader } from '../../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../../request/scope.ts';
import type { Logger } from '../../../../telemetry/log.ts';
import { isHostDisabled, isHostSilent, readHostState } from '../read-hosts.ts';
import { buildBundleReportDeletions, buildRemoval, type Removal } from '../remove-host.ts';

/**
 * A removal for silence follows `streak` checks at this interval, of which none was over `latenessMs` late. A fleet of
 * 1,000 hosts reconnects to a busy cluster within that time.
 */
const silenceChecks = { intervalMs: 60_000, latenessMs: 120_000, streak: 10 } as const;
/** Minimum silence before a removal while no host of the namespace reports. Its tokens have ended by then. */
const generalSilenceMs = 24 * 3_600_000;
/** Maximum silent hosts that one transaction removes. */
const removalsPerCheckMax = 32;

interface SilenceRemoval extends Removal {
  readonly removed?: readonly StoredHost[];
}

/** Handles a group's timer, and sets it again. */
export async function checkSilentHosts(runtime: StateReader, call: Call, group: string): Promise<SilenceRemoval> {
  const { removeAfterSeconds = 0 } = readEnrollmentRule(call.state, group) ?? {};
  if (removeAfterSeconds === 0) return { facts: [], parentFacts: [] };
  const { now } = call;
  const { intervalMs, streak: streakMin } = silenceChecks;
  // If no host reports, a load balancer or a full disk may keep all of them out.
  const hasContact = await isAnyHostInContact(runtime, call);
  const silenceMs = Math.max(1_000 * removeAfterSeconds, hasContact ? 0 : generalSilenceMs);
  const streak = countStreak(call, readSilenceCheck(call.state, group), hasContact);
  const hosts = await listRemovableHosts(runtime, call, group);
  const schedule = (dueMs: number, count: number): IdentityFact => ({
    type: 'silenceCheckScheduled',
    group,
    dueMs,
    streak: count,
    hasContact,
  });

  const oldestMs = hosts.reduce((min, { contactMs }) => Math.min(min, contactMs), Number(now));
  const streakMs = streakMin * intervalMs;
  const streakStartMs = oldestMs + silenceMs - streakMs;
  if (now < streakStartMs) {
    // Contact can return at any time, and the shorter limit then applies.
    const dueMs = Math.min(streakStartMs, now + 1_000 * removeAfterSeconds - streakMs);
    return { facts: [schedule(dueMs, 0)], parentFacts: [] };
  }
  // A host's record also holds its count of recent enrollments.
  const isOverdue = (host: StoredHost): boolean => now - host.contactMs >= silenceMs && now >= host.nextEnrollmentMs;
  const overdue = streak < streakMin ? [] : hosts.filter(isOverdue);
  // These reads are tracked, so a concurrent report keeps its host.
  const removed = overdue.slice(0, removalsPerCheckMax).flatMap(({ name, contactMs }) => {
    const current = readHost(call.state, name);
    return current?.contactMs === contactMs ? current : [];
  });
  const deletions = await buildBundleReportDeletions(runtime, call, removed);
  const removals = removed.map((host) => buildRemoval(runtime, call, host));
  const nextMs = overdue.length > removalsPerCheckMax ? now + 1 : now + intervalMs;
  return {
    facts: [...removals.flatMap(({ facts }) => facts), schedule(nextMs, streak + 1)],
    parentFacts: [...removals.flatMap(({ parentFacts }) => parentFacts), ...deletions],
    removed,
  };
}

/**
 * Call it after the commit. A leader that fails in between loses the lines.
 * No request causes these removals, so the audit log lacks them.
 */
export function logSilentHostRemovals(log: Logger, call: Call, hosts: readonly StoredHost[]): void {
  const namespace = getCallScope(call).path;
  for (const { name, group, contactMs } of hosts)
    log.info('silent-host-removed', { namespace, group, host: name, last_contact: new Date(contactMs).toISOString() });
}

/** Returns the number of checks that precede this one without an interruption. */
function countStreak({ now, cluster }: Call, check: SilenceCheck | undefined, hasContact: boolean): number {
  if (check === undefined || check.hasContact !== hasContact) return 0;
  const isLate = now - check.dueMs > silenceChecks.latenessMs;
  const isRolledBack = cluster.rollback().timeMs >= check.dueMs - silenceChecks.intervalMs;
  return isLate || isRolledBack ? 0 : check.streak;
}

async function isAnyHostInContact(runtime: StateReader, call: Call): Promise<boolean> {
  for await (const host of scanHosts(runtime, call, hostPrefix))
    if (!isHostSilent(runtime, host, call.now)) return true;
  return false;
}

/** An invited host could not return by itself. A contained or disabled one would return without that restriction. */
async function listRemovableHosts(runtime: StateReader, call: Call, group: string): Promise<readonly StoredHost[]> {
  const scope = getCallScope(call);
  const isRestricted = (host: StoredHost): boolean =>
    readHostState(runtime, scope, host) === 'contained' ||
    isHostDisabled(getScanState(runtime, scope.mounts.identity), host);
  const hosts: StoredHost[] = [];
  for await (const host of scanHosts(runtime, call, groupHostsPrefix(group))) {
    if (!isSelfEnrolled(host)) continue;
    if (!isHostSilent(runtime, host, call.now) || !isRestricted(host)) hosts.push(host);
  }
  return hosts;
}

/** Yields the hosts whose names follow `prefix`. No read is tracked. */
async function* scanHosts(runtime: StateReader, call: Call, prefix: string): AsyncGenerator<StoredHost> {
  const state = getScanState(runtime, getCallScope(call).mounts.identity);
  for await (const key of scanKeys(state, prefix)) {
    const host = readHost(state, key.slice(prefix.length));
    if (host !== undefined) yield host;
  }
}
