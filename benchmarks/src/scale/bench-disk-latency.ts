import { describeMachine } from '@lockstep/test/support/machine';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { scenarioWarmUpMs, withBenchmarkScenarios } from '../vault/bench-scenario.ts';
import { LoadClientPool } from '../vault/clients.ts';
import { getDefaultLoad, type Scenario } from '../vault/scenarios.ts';
import { type LoadSummary, summarizeLoadResult } from '../vault/summary.ts';

interface DiskLatencyRow {
  readonly delay_ms: number;
  readonly pki_issue: LoadSummary;
  readonly kv_write_single: LoadSummary;
}

const delaysMs = [0, 1, 5, 10];

/** Measures a new three-node cluster for each fsync delay. */
export async function benchDiskLatency(
  { seconds }: { readonly seconds: number },
  report: (line: string) => void,
): Promise<object> {
  const rows: DiskLatencyRow[] = [];
  for (const delayMs of delaysMs) {
    report(`adding ${delayMs} ms to each fsync`);
    rows.push(await measureWithDelay(delayMs, seconds));
  }
  return { bench: 'disk-latency', seconds, machine: describeMachine(), rows };
}

async function measureWithDelay(delayMs: number, seconds: number): Promise<DiskLatencyRow> {
  const diskDelayMs = delayMs === 0 ? undefined : delayMs;
  const target = await startLockstep({ nodes: 3, diskDelayMs });
  try {
    return await withBenchmarkScenarios(target, ['pki-issue', 'kv-write-single'], async (getRequests) => {
      const measure = async (scenario: Scenario, warmUpMs: number): Promise<LoadSummary> => {
        const clients = new LoadClientPool(target, getRequests(scenario), {
          ...getDefaultLoad(scenario),
          transport: 'http',
        });
        await clients.run(warmUpMs);
        return summarizeLoadResult(await clients.run(seconds * 1_000).finally(() => clients.close()));
      };
      return {
        delay_ms: delayMs,
        pki_issue: await measure('pki-issue', scenarioWarmUpMs),
        kv_write_single: await measure('kv-write-single', 1_000),
      };
    });
  } finally {
    await target.stop();
  }
}
