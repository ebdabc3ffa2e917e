import { createHash } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import type { DeliveryError } from '@lockstep/reports/host-delivery';
import type { HostReport } from '@lockstep/reports/service-reports';
import { agentStoppedError } from '@lockstep/service/names';
import { type DeliveryClient, toRequestError } from '../service/delivery-client.ts';
import type { AgentContext } from '../workload/context.ts';
import type { ItemHealth } from '../workload/item-health.ts';
import type { HostSession } from '../workload/options.ts';
import { combineStartRequests } from './host-start.ts';

/** Longest interval between an enrolled host's reports while nothing changes. */
const hostReportIntervalMs = 60_000;
/** Changed reports that are sent at once. Further ones wait for that interval. */
export const hostReportBurst = 8;
/**
 * A further report waits only this long if a service's versions or readiness have changed.
 * The server accepts that rate.
 */
const urgentHostReportIntervalMs = 30_000;
/**
 * Time after the agent's start for which a service's error is not reported, while other services are still starting.
 */
const firstErrorReportWaitMsMax = 15_000;
/** Delay between a service's change and the report, so that one report covers the changes that happen together. */
const hostReportDelayMs = 500;
/**
 * Longest further delay while workloads write their files. A slow host would otherwise report each service by itself.
 */
const busyReportWaitMsMax = 10_000;
/** Interval between the checks whether those writes have ended. */
const busyReportCheckIntervalMs = 100;
/** Interval between the checks of a report while it is held back, or while a service is failing or not ready. */
const hostReportCheckIntervalMs = 5_000;
/** A timer can fire early, so a report counts as due this long before its time. */
const hostReportToleranceMs = 100;
/** Length of an error in a host's report. The server keeps no more. */
const reportedErrorLengthMax = 400;
/** Time limit for the report that the agent has stopped, so that an outage does not delay a shutdown. */
const lastReportTimeoutMs = 2_000;

/** Sends a report, and returns the error with which the cluster has refused it, if any. */
type WriteReport = (report: JsonObject, signal: AbortSignal) => Promise<DeliveryError | undefined>;

export interface HostReportOptions {
  readonly session: HostSession;
  readonly deliveries: DeliveryClient;
  readonly health: ItemHealth;
  readonly hasServices: () => boolean;
  /** Inspects the files of every service. */
  readonly getReport: () => HostReport;
}

export interface HostReports {
  /** Notes that the report may have changed. */
  readonly noteChange: () => void;
  /** Tries once to report that no service is ready. */
  readonly stop: () => Promise<void>;
}

/**
 * Sends the report that `lockstep host list` shows: whenever it has changed, and otherwise with a poll in each minute.
 */
export function startHostReports(context: AgentContext, options: HostReportOptions): HostReports {
  const { session, deliveries, health, hasServices, getReport } = options;
  const start = new AbortController();
  if (hasServices()) combineStartRequests(context, session, start.signal);
  const write: WriteReport = (report, signal) => {
    start.abort();
    return deliveries.report(report, signal);
  };
  const send = createReportSender(write, () => performance.now() + context.schedule.alignDelayMs(hostReportIntervalMs));
  let dueSinceMs: number | undefined;
  const loop = health.startLoop("report the host's state", async (signal) => {
    if (hasServices() && !deliveries.hasResponse) return Infinity;
    dueSinceMs ??= performance.now();
    const isBusy = context.busyDirectories.size > 0;
    if (isBusy && performance.now() < dueSinceMs + busyReportWaitMsMax) return busyReportCheckIntervalMs;
    dueSinceMs = undefined;
    return (await send(getReport(), performance.now(), signal)) - performance.now();
  });
  const stop = async (): Promise<void> => {
    await loop.stop();
    start.abort();
    const report = getReport();
    const services = report.services.map((one) => ({ ...one, ready: false, error: agentStoppedError }));
    if (services.length === 0) return;
    const once = { signal: AbortSignal.timeout(lastReportTimeoutMs), idempotencyKeys: 'none' } as const;
    await session.request('write', 'sys/hosts/self', { ...report, services }, once);
  };
  return { stop, noteChange: () => loop.wake(hostReportDelayMs) };
}

/**
 * Returns a function that sends a report if one is due, and returns the latest time for its next call.
 * Times are monotonic. Calls must not overlap.
 *
 * @param pickRepeatTimeMs - Returns when to repeat a report that is sent now.
 */
export function createReportSender(
  write: WriteReport,
  pickRepeatTimeMs: () => number,
): (report: HostReport, nowMs: number, signal: AbortSignal) => Promise<number> {
  let repeatAtMs = 0;
  let sent = { json: '', states: '', atMs: 0 };
  // The theoretical arrival time of the generic cell rate algorithm.
  // A fleet with changing errors must not flood the log.
  let nextMs = 0;
  let startMs: number | undefined;
  const firstRevisions = new Map<string, string>();
  /** A rollout's status omits a host without a report, so a change ends the wait for the start. */
  const hasChangedRevision = ({ name, revision = '' }: HostReport['services'][number]): boolean =>
    revision !== '' && firstRevisions.getOrInsert(name, revision) !== revision;
  return async ({ services, ...rest }, nowMs, signal) => {
    const checkAtMs = nowMs + hostReportCheckIntervalMs;
    // One report covers the start of all services.
    startMs ??= nowMs;
    const waitMs = services.some(({ error }) => error !== '') ? firstErrorReportWaitMsMax : hostReportIntervalMs;
    const isStarting = nowMs < startMs + waitMs && services.some(({ ready, error }) => !ready && error === '');
    if (isStarting && !services.some(hasChangedRevision)) return checkAtMs;
    startMs = -Infinity;
    const report = { ...rest, services: services.map((one) => ({ ...one, error: shortenError(one.error) })) };
    // Each denial has a new ID, which would make every retry a change.
    const json = JSON.stringify(report).replaceAll(/policy explain [\w-]+/g, '');
    const isAllowed = nextMs - nowMs <= (hostReportBurst - 1) * hostReportIntervalMs;
    // One service's errors can use up the burst, which must not hide the failure or recovery of another.
    const states = JSON.stringify(services.map((one) => ({ ...one, error: one.error === '' })));
    const isUrgent = states !== sent.states && nowMs - sent.atMs >= urgentHostReportIntervalMs;
    if (isUrgent || (isAllowed && (json !== sent.json || nowMs >= repeatAtMs - hostReportToleranceMs))) {
      const before = sent.json;
      // A failed request may have been stored.
      sent = { json: '', states: '', atMs: 0 };
      const id = createHash('sha256').update(json).digest('hex').slice(0, 32);
      repeatAtMs = pickRepeatTimeMs();
      // The audit log has each request, so an unchanged report is sent only if the server lacks it, as after a restore.
      const isStored = json === before && (await write({ ...rest, repeats: id }, signal)) === undefined;
      const error = isStored ? undefined : await write({ ...report, id }, signal);
      if (error !== undefined) throw toRequestError(error);
      // Only a change is charged, so that the burst becomes available again.
      if (isAllowed && json !== before) nextMs = Math.max(nowMs, nextMs) + hostReportIntervalMs;
      sent = { json, states, atMs: nowMs };
    }
    if (json !== sent.json || nowMs >= repeatAtMs - hostReportToleranceMs) return checkAtMs;
    // The credentials of a failing service expire without a notification.
    return services.every(({ ready, error }) => ready && error === '') ? repeatAtMs : Math.min(repeatAtMs, checkAtMs);
  };
}

/** The server refuses a report that has a NUL character or half of a surrogate pair. */
function shortenError(error: string): string {
  return error.slice(0, reportedErrorLengthMax).replaceAll(/\p{C}/gu, ' ');
}
