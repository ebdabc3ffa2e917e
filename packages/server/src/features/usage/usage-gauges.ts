import { entityPrefix } from '@lockstep/auth/identity/keys';
import { rootNamespace } from '@lockstep/contract/ids';
import { type ResourceCounts, readUsage } from '@lockstep/engine-system/namespaces/usage';
import { tokenPrefix } from '@lockstep/auth/token/keys';
import type { ReadableState } from '@lockstep/contract/state';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import { Gauge, type Registry } from 'prom-client';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { GaugeDependencies } from './mount-gauges.ts';
import { rootScope } from '../../request/scope.ts';

/**
 * How long a count is cached, because counting scans every storage key. Matches the default of Vault's
 * `usage_gauge_period`.
 */
const countEveryMs = 10 * 60_000;
/**
 * Maximum number of records to count, so that a Prometheus scrape does not time out. Larger counts are reported as this
 * number.
 */
const countedMax = 250_000;
const keysPerRead = 1_000;

/**
 * Registers Vault's lease, token and entity gauges. Only the leader reports them, since dashboards sum over all nodes.
 */
export function registerUsageGauges(registry: Registry, source: GaugeDependencies, isReporting: () => boolean): void {
  const { host, sealController, wallMs } = source;
  const readTenants = (): ResourceCounts => readUsage(host.state(clusterMounts.namespace), rootNamespace);
  const rows = [
    ['lockstep_namespaces', 'Namespaces other than root', async () => readTenants().namespaces],
    [
      'vault_expire_num_leases',
      'Secret leases',
      async () => countLeases(host.state(rootScope.mounts.lease)) + readTenants().leases,
    ],
    [
      'vault_token_count',
      'Stored tokens',
      cacheCount(() => countKeys(host.state(clusterMounts.token), tokenPrefix), wallMs),
    ],
    [
      'vault_identity_num_entities',
      'Entities',
      cacheCount(() => countKeys(host.state(rootScope.mounts.identity), entityPrefix), wallMs),
    ],
  ] as const;
  for (const [name, help, read] of rows) {
    const gauge: Gauge = new Gauge({
      name,
      help,
      registers: [registry],
      collect: async () => {
        if (isReporting() && !sealController.isSealed) gauge.set(await read());
        else gauge.remove();
      },
    });
  }
}

function cacheCount(count: () => Promise<number>, wallMs: () => number): () => Promise<number> {
  let last: { readonly atMs: number; readonly count: Promise<number> } | undefined;
  return async () => {
    if (last === undefined || Math.abs(wallMs() - last.atMs) >= countEveryMs) last = { atMs: wallMs(), count: count() };
    try {
      return await last.count;
    } catch (error) {
      last = undefined;
      throw error;
    }
  };
}

async function countKeys(state: ReadableState, prefix: string): Promise<number> {
  let from = prefix;
  for (let count = 0; count < countedMax; count += keysPerRead) {
    const keys = await state.keys({ prefix, from, limit: keysPerRead + 1 });
    const next = keys[keysPerRead];
    if (next === undefined) return count + keys.length;
    from = next;
  }
  return countedMax;
}
