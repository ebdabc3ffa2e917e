// The only lines of the source that a simulation changes.
import { patchSources } from '../../support/patch-sources.ts';
import { publicCaPatches } from './public-ca.ts';
import { stsPatches } from './sts.ts';

const publish = (channel: string, message: string): string =>
  `$& process.getBuiltinModule('diagnostics_channel').channel('simulation.${channel}').publish(${message});`;

patchSources([
  ...stsPatches,
  ...publicCaPatches,
  // coverage.ts observes facts and routes.
  {
    module: '/apply/apply-transaction.ts',
    from: 'updatePluginMountIndex(writer, record.mount);',
    to: publish('fact', '[engine.decodeFact ?? hostFacts.decode, record.fact]'),
  },
  { module: '/steps/5-respond.ts', from: "trace?.endStep('respond');", to: publish('route', 'admitted') },
  // workloads/apply-work.ts observes the transactions that have no dry run.
  {
    module: '/request/replication/replicated-log.ts',
    from: 'const startMs = performance.now();',
    to: publish('unmeasured-work', 'options.skipsProposalWindow ? machine.dryRun(transaction).work : 0'),
  },
  // workloads/replicas.ts checks the keys of `putNew`.
  {
    module: '/storage/src/previous-values.ts',
    from: 'assumeAbsent(fullKey: string): void {',
    to: publish('new-key', "{ fullKey, isStored: this.#state.load(fullKey, 'bypass') !== undefined }"),
  },
  // workloads/kept-results.ts compares each result that a delivery reuses with a new one.
  {
    module: '/delivery/result-cache.ts',
    from: 'const kept = this.#results.get(key);',
    to: publish('kept-result', '{ key, kept: kept && this.isCurrent(kept) ? kept.value : undefined, compute }'),
  },
  // A workload with an `origin` chooses the fact version of the new cluster.
  {
    module: '/routes/initialize-cluster.ts',
    from: 'encodeFactVersionUpgrade(newestFactVersion)',
    to: 'encodeFactVersionUpgrade(globalThis.initialFactVersion ?? newestFactVersion)',
  },
  // No plugin can run, so in workloads/rollouts.ts another mount makes a restore pause the cluster.
  {
    module: '/leases/restore-leases.ts',
    from: '.mounts.some(({ id }) => ',
    to: ".mounts.some(({ id, path }) => path === 'roll-paused/' || ",
  },
  // Apply yields within ordinary entries, so that unfinished ones meet faults.
  { module: '/server/src/limits.ts', from: '20 * applyWorkPerMs', to: '200' },
  // A run is too short for the real interval, and evictions must occur during deliveries and faults.
  {
    module: '/server/src/request/runtime/runtime.ts',
    from: 'cacheEvictionIntervalMs: number = 10 * 60_000',
    to: 'cacheEvictionIntervalMs = 15_000',
  },
  // A replaced leader starts writes until it steps down, as it would if its clock had stood still.
  { module: '/proposals/reads.ts', from: 'silentHeartbeatsMax = 2', to: 'silentHeartbeatsMax = 1_000' },
  // A database in memory has no files to verify.
  {
    module: '/log/scan-leveldb.ts',
    from: 'const names = await listFiles(directory);',
    to: 'return;',
  },
  {
    module: '/src/state-database.ts',
    from: "'@harperfast/rocksdb-js'",
    to: `'${import.meta.resolve('./memory-rocksdb.ts')}'`,
  },
  // The first scrub starts early, so that it meets restores, seals and key rotations.
  {
    module: '/storage/src/state-scrubber.ts',
    from: 'scrubInitialDelayMs = 600_000',
    to: 'scrubInitialDelayMs = 10_000',
  },
  // Ordinary entries keep only the hashes of some replaced values. The scrub and the comparison of digests check those.
  {
    module: '/storage/src/previous-values.ts',
    from: 'retainedValueBytesMax: number = 8 * 1024 * 1024',
    to: 'retainedValueBytesMax = 2048',
  },
  // Rewraps take seconds, so that they meet faults.
  {
    module: '/server/src/features/cluster/seals/rewrap.ts',
    from: 'rewrapCheckIntervalMs = 60_000',
    to: 'rewrapCheckIntervalMs = 500',
  },
  // These metrics start real timers, which would outlive a crashed node.
  { module: '/metrics/metrics.ts', from: 'collectDefaultMetrics({', to: 'void ({' },
  // A password hash would otherwise cost as much CPU time as 20 requests.
  { module: '/roles/limits.ts', from: '19_456', to: '8' },
  // No node binds its ports.
  { module: '/src/free-ports.ts', from: '(await tryListen(port)) ?? (await tryListen(0)) ?? port', to: 'port' },
]);
