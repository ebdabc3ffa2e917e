import { shell } from '@lockstep/contract/command-line';
import type { JsonObject } from '@lockstep/contract/json';
import type { ServiceHealth } from '@lockstep/reports/service-reports';
import { decodeReport } from '../../access/reports/read-report.ts';
import { formatCount, formatLines, formatSection } from '../../access/reports/report-text.ts';
import type { ApiClient } from '../../connection/api.ts';

/** Each request checks for two seconds, so this ends the wait after about two minutes. */
const healthRequestsMax = 60;

/** Reads `sys/service-health` until every service has a result, or the wait ends. */
export async function readServiceHealth(api: ApiClient, query: JsonObject): Promise<ServiceHealth> {
  for (let count = 1; ; count++) {
    const health = decodeReport<ServiceHealth>(await api.call('read', 'sys/service-health', query));
    if (!health.pending || count === healthRequestsMax) return health;
  }
}

export function summarizeHealth({ total, counts }: ServiceHealth): string {
  const unchecked = counts.unchecked === 0 ? '' : `, ${counts.unchecked} not checked`;
  return `${formatCount(total, 'service')}: ${counts.failed} failed${unchecked}, ${counts.warning} with a warning, ${counts.ok} ok`;
}

export function formatHealth(health: ServiceHealth): string {
  const items = health.services.filter(({ result }) => result !== 'ok');
  const table = formatSection(
    'Need attention',
    { items, total: health.total - health.counts.ok },
    {
      Service: ({ name }) => name,
      Result: ({ result }) => (result === 'failed' ? 'FAILED' : result),
      'First problem': ({ message }) => message,
    },
  );
  const hint = `To see all steps, with database connections and denials: ${shell`lockstep service check ${items[0]?.name ?? 'NAME'}`}`;
  return `${summarizeHealth(health)}.\n${table}\n${formatLines([hint])}`;
}
