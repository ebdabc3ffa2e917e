import { expiryIndexPrefix, parseExpiryFromIndexKey, revokedTokenCleanupPrefix } from '@lockstep/auth/token/keys';
import type { ReadableState } from '@lockstep/contract/state';
import { internalMountId, clusterMounts } from '@lockstep/storage/mounts';
import { parseScheduleKey, jobScheduleStoragePrefix } from '@lockstep/storage/schedule-index';
import { Gauge, type Registry } from 'prom-client';
import { listIssuanceLimits } from '../../../apply/issuance-limits.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import type { GaugeDependencies } from './mount-gauges.ts';
import { readTotalRewoundMs } from '@lockstep/contract/cluster-time';

/** Maximum overdue keys that a metrics scrape counts in each index. A larger backlog is reported as this number. */
const overdueKeysCountedPerScrapeMax = 50_000;

/** An index of background work. */
interface WorkIndex {
  readonly kind: string;
  readonly state: Pick<ReadableState, 'keys'>;
  readonly prefix: string;
  /** Returns the time at which a key is due, if the index is ordered by time. Otherwise, every key is due. */
  readonly parseDueMs?: (key: string) => number;
}

const keysPerRead = 1_000;

/**
 * Registers the gauges of overdue background work. They read the indexes on each scrape, so they stay correct if the
 * work is stuck. Only the leader reports them.
 */
export function registerOverdueWorkGauges(
  registry: Registry,
  source: GaugeDependencies,
  isReporting: () => boolean,
): void {
  const rows = [
    [
      'lockstep_expiry_backlog',
      `Overdue items of background work, up to ${overdueKeysCountedPerScrapeMax}`,
      countOverdue,
    ],
    ['lockstep_expiry_backlog_age_seconds', 'Time since the oldest of these items was due', readAgeSeconds],
  ] as const;
  for (const [name, help, read] of rows) {
    const gauge: Gauge<'kind'> = new Gauge({
      name,
      help,
      labelNames: ['kind'],
      registers: [registry],
      collect: async () => {
        if (!isReporting() || source.sealController.isSealed) return gauge.reset();
        for (const index of listWorkIndexes(source.runtime)) {
          const value = await read(index, source.wallMs());
          if (value !== undefined) gauge.set({ kind: index.kind }, value);
        }
      },
    });
  }
  const limits: Gauge = new Gauge({
    name: 'lockstep_issuance_limits',
    help: 'Limits on new tokens or leases that are in force because expiry lags',
    registers: [registry],
    collect: async () => {
      if (!isReporting() || source.sealController.isSealed) return limits.remove();
      limits.set(
        (await listIssuanceLimits(source.runtime.state(internalMountId), source.wallMs(), keysPerRead)).length,
      );
    },
  });
}

/** Registers the gauge that shows whether the cluster awaits `lockstep lease resume`. A sealed node omits it. */
export function registerPauseGauge(
  registry: Registry,
  runtime: Pick<StateReader, 'areExternalCallsAllowed'>,
  isReadable: () => boolean,
): void {
  const gauge: Gauge = new Gauge({
    name: 'lockstep_leases_paused',
    help: '1 while lease expiry and password rotation await `lockstep lease resume`',
    registers: [registry],
    collect: () => (isReadable() ? gauge.set(Number(!runtime.areExternalCallsAllowed())) : gauge.remove()),
  });
}

function listWorkIndexes(runtime: GaugeDependencies['runtime']): readonly WorkIndex[] {
  const jobs = runtime.state(internalMountId);
  const tokens = runtime.state(clusterMounts.token);
  const rewoundMs = readTotalRewoundMs(jobs);
  return [
    {
      kind: 'jobs',
      state: jobs,
      prefix: jobScheduleStoragePrefix,
      parseDueMs: (key) => parseScheduleKey(key, rewoundMs).atMs,
    },
    {
      kind: 'tokens',
      state: tokens,
      prefix: expiryIndexPrefix,
      parseDueMs: (key) => parseExpiryFromIndexKey(key) - rewoundMs,
    },
    { kind: 'token_dependents', state: tokens, prefix: revokedTokenCleanupPrefix },
  ];
}

async function countOverdue({ state, prefix, parseDueMs }: WorkIndex, nowMs: number): Promise<number> {
  let from = prefix;
  for (let count = 0; count < overdueKeysCountedPerScrapeMax; count += keysPerRead) {
    const keys = await state.keys({ prefix, from, limit: keysPerRead });
    const overdue = keys.findLastIndex((key) => parseDueMs === undefined || parseDueMs(key) <= nowMs) + 1;
    if (overdue < keysPerRead) return count + overdue;
    from = `${keys.at(-1)}\0`;
  }
  return overdueKeysCountedPerScrapeMax;
}

async function readAgeSeconds({ state, prefix, parseDueMs }: WorkIndex, nowMs: number): Promise<number | undefined> {
  if (parseDueMs === undefined) return undefined;
  const [oldest] = await state.keys({ prefix, limit: 1 });
  return oldest === undefined ? 0 : Math.max(0, nowMs - parseDueMs(oldest)) / 1_000;
}
