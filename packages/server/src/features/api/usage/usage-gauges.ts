import { entityPrefix } from '@lockstep/auth/identity/keys';
import { rootNamespace } from '@lockstep/contract/ids';
import { type ResourceCounts, readUsage } from '@lockstep/engine-system/namespaces/usage';
import { expiryIndexPrefix, tokenPrefix } from '@lockstep/auth/token/keys';
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import type { ReadableState } from '@lockstep/contract/state';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import { Gauge, type Registry } from 'prom-client';
import { clusterMounts } from '@lockstep/storage/mounts';
import { listIrrevocableLeases } from '../leases/maintenance-routes.ts';
import type { GaugeDependencies } from './mount-gauges.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { rootScope } from '../../../request/scope.ts';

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
export function registerUsageGauges(
  registry: Registry,
  source: GaugeDependencies & { readonly runtime: StateReader },
  isReporting: () => boolean,
): void {
  const { runtime, sealController, wallMs } = source;
  const readTenants = (): ResourceCounts => readUsage(runtime.state(clusterMounts.namespace), rootNamespace);
  const rows = [
    ['lockstep_namespaces', 'Namespaces other than root', async () => readTenants().namespaces],
    [
      'vault_expire_num_leases',
      'Secret leases',
      async () => countLeases(runtime.state(rootScope.mounts.lease)) + readTenants().leases,
    ],
    [
      'vault_expire_num_irrevocable_leases',
      'Leases whose revocation has failed',
      cacheCount(
        async () => (await listIrrevocableLeases(runtime, rootScope, { includesDescendants: true })).lease_count,
        wallMs,
      ),
    ],
    [
      'vault_token_count',
      'Stored tokens',
      cacheCount(() => countKeys(runtime.state(clusterMounts.token), tokenPrefix), wallMs),
    ],
    [
      'vault_identity_num_entities',
      'Entities',
      cacheCount(() => countKeys(runtime.state(rootScope.mounts.identity), entityPrefix), wallMs),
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
  const countUnlimited = cacheCount(() => countTokensWithoutExpiry(runtime.state(clusterMounts.token)), wallMs);
  const byTtl: Gauge<'creation_ttl'> = new Gauge({
    name: 'vault_token_count_by_ttl',
    help: 'Tokens that never expire',
    labelNames: ['creation_ttl'],
    registers: [registry],
    collect: async () => {
      if (isReporting() && !sealController.isSealed) byTtl.set({ creation_ttl: '+Inf' }, await countUnlimited());
      else byTtl.reset();
    },
  });
}

/** Decrypts only the tokens that the expiry index lacks, and at most `keysPerRead` of them. */
async function countTokensWithoutExpiry(state: ReadableState): Promise<number> {
  const candidates = new Set<string>();
  for await (const keys of scanKeys(state, tokenPrefix))
    for (const key of keys) candidates.add(key.slice(tokenPrefix.length));
  for await (const keys of scanKeys(state, expiryIndexPrefix))
    for (const key of keys) candidates.delete(key.slice(key.indexOf('/', expiryIndexPrefix.length) + 1));
  const records = [...candidates].slice(0, keysPerRead).map((id) => readTokenRecord(state, id));
  return records.filter((record) => record?.expiresMs === 0 && !record.isReleased).length;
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
  let count = 0;
  for await (const keys of scanKeys(state, prefix)) count += keys.length;
  return count;
}

/** Yields the first `countedMax` keys with a prefix, in pages. */
async function* scanKeys(state: ReadableState, prefix: string): AsyncGenerator<readonly string[]> {
  let from: string | undefined = prefix;
  for (let count = 0; count < countedMax && from !== undefined; count += keysPerRead) {
    const keys: readonly string[] = await state.keys({ prefix, from, limit: keysPerRead + 1 });
    yield keys.slice(0, keysPerRead);
    from = keys[keysPerRead];
  }
}
