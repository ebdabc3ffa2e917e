import { createHash } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import type { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { requireAppliedOutcome } from '@lockstep/client/rotation/responses';
import type { HostReport } from '@lockstep/contract/service-reports';
import { agentStoppedError } from '@lockstep/service/names';
import type { ItemHealth } from '../workload/item-health.ts';
import type { Requester } from '../workload/options.ts';
import {
  firstErrorReportWaitMsMax,
  hostReportBurst,
  hostReportCheckIntervalMs,
  hostReportIntervalMs,
  lastReportTimeoutMs,
  reportedErrorLengthMax,
  urgentHostReportIntervalMs,
} from './limits.ts';

/**
 * Sends the report that `lockstep host list` shows: whenever it has changed, and otherwise at a fixed interval. `stop` tries once
 * to report that no service is ready.
 */
export function startHostReports(
  session: Requester,
  health: ItemHealth,
  getReport: () => HostReport,
): Pick<RefreshLoop, 'stop'> {
  const send = createReportSender(session);
  const loop = health.startLoop("report the host's state", async (signal) => {
    await send(getReport(), performance.now(), signal);
    return hostReportCheckIntervalMs;
  });
  const stop = async (): Promise<void> => {
    await loop.stop();
    const report = getReport();
    const services = report.services.map((one) => ({ ...one, ready: false, error: agentStoppedError }));
    if (services.length === 0) return;
    const options = { signal: AbortSignal.timeout(lastReportTimeoutMs), idempotencyKeys: 'none' } as const;
    await session.request('write', 'sys/hosts/self', { ...report, services }, options);
  };
  return { stop };
}

/** Returns a function that sends a report if one is due. `nowMs` is monotonic. Calls must not overlap. */
export function createReportSender(
  session: Requester,
): (report: HostReport, nowMs: number, signal: AbortSignal) => Promise<void> {
  let sent = { json: '', states: '', atMs: 0 };
  // The theoretical arrival time of the generic cell rate algorithm. A fleet with changing errors must not flood the log.
  let nextMs = 0;
  let startMs: number | undefined;
  return async ({ services, ...rest }, nowMs, signal) => {
    // One report covers the start of all services.
    startMs ??= nowMs;
    const waitMs = services.some(({ error }) => error !== '') ? firstErrorReportWaitMsMax : hostReportIntervalMs;
    if (nowMs < startMs + waitMs && services.some(({ ready, error }) => !ready && error === '')) return;
    startMs = -Infinity;
    const report = { ...rest, services: services.map((one) => ({ ...one, error: shortenError(one.error) })) };
    // Each denial has a new ID, which would make every retry a change.
    const json = JSON.stringify(report).replaceAll(/policy explain [\w-]+/g, '');
    const isAllowed = nextMs - nowMs <= (hostReportBurst - 1) * hostReportIntervalMs;
    // One service's errors can use up the burst, which must not hide the failure or recovery of another.
    const states = JSON.stringify(services.map((one) => ({ ...one, error: one.error === '' })));
    const isUrgent = states !== sent.states && nowMs - sent.atMs >= urgentHostReportIntervalMs;
    if (isUrgent || (isAllowed && (json !== sent.json || nowMs - sent.atMs >= hostReportIntervalMs))) {
      const before = sent.json;
      // A failed request may have been stored.
      sent = { json: '', states: '', atMs: 0 };
      const id = createHash('sha256').update(json).digest('hex').slice(0, 32);
      const write = (data: JsonObject) =>
        session.request('write', 'sys/hosts/self', data, { signal, idempotencyKeys: 'none' });
      // The audit log has each request, so an unchanged report is sent only if the server lacks it, as after a restore.
      const repeated = json === before ? await write({ ...rest, repeats: id }) : undefined;
      if (repeated?.kind !== 'applied') requireAppliedOutcome(await write({ ...report, id }));
      // Only a change is charged, so that the burst becomes available again.
      if (isAllowed && json !== before) nextMs = Math.max(nowMs, nextMs) + hostReportIntervalMs;
      sent = { json, states, atMs: nowMs };
    }
  };
}

/** The server refuses a report that has a NUL character or half of a surrogate pair. */
function shortenError(error: string): string {
  return error.slice(0, reportedErrorLengthMax).replaceAll(/\p{C}/gu, ' ');
}
