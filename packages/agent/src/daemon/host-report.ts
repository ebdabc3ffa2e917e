import type { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { requireAppliedOutcome } from '@lockstep/client/rotation/responses';
import type { HostReport } from '@lockstep/contract/service-reports';
import type { ItemHealth } from '../workload/item-health.ts';
import type { HostSession } from '../workload/options.ts';
import { hostReportBurst, hostReportCheckIntervalMs, hostReportIntervalMs, reportedErrorLengthMax } from './limits.ts';

/** Sends the report that `lockstep host list` shows: whenever it has changed, and otherwise at a fixed interval. */
export function startHostReports(session: HostSession, health: ItemHealth, getReport: () => HostReport): RefreshLoop {
  let sent = { json: '', atMs: 0 };
  // The theoretical arrival time of the generic cell rate algorithm. A fleet with changing errors must not flood the log.
  let nextMs = 0;
  return health.startLoop("report the host's state", async (signal) => {
    const { services, ...rest } = getReport();
    const report = { ...rest, services: services.map((one) => ({ ...one, error: shortenError(one.error) })) };
    // Each denial has a new ID, which would make every retry a change.
    const json = JSON.stringify(report).replaceAll(/policy explain [\w-]+/g, '');
    const nowMs = performance.now();
    const isAllowed = nextMs - nowMs <= (hostReportBurst - 1) * hostReportIntervalMs;
    if (isAllowed && (json !== sent.json || nowMs - sent.atMs >= hostReportIntervalMs)) {
      const before = sent.json;
      // A failed request may have been stored.
      sent = { json: '', atMs: 0 };
      requireAppliedOutcome(
        await session.request('write', 'sys/hosts/self', report, { signal, idempotencyKeys: 'none' }),
      );
      // Only a change is charged, so that the burst becomes available again.
      if (json !== before) nextMs = Math.max(nowMs, nextMs) + hostReportIntervalMs;
      sent = { json, atMs: nowMs };
    }
    return hostReportCheckIntervalMs;
  });
}

/** The server refuses a report that has a NUL character or half of a surrogate pair. */
function shortenError(error: string): string {
  return error.slice(0, reportedErrorLengthMax).replaceAll(/\p{C}/gu, ' ');
}
