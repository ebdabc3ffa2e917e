import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { errorTable } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { AutoSealAttemptResult } from '@lockstep/seal/retrying-seal';
import { defineCounters, defineGauges, type MetricsSource, type MetricDefinition } from './metric-rows.ts';
import { RecentSummary } from './recent-summary.ts';
import type { TraceExportCounts } from '../tracing/traces.ts';
import { version } from '../../version.ts';

/**
 * Interval of the timer behind the `nodejs_eventloop_lag_*_seconds` statistics, whose values include it.
 * With prom-client's default of 10 ms, this timer causes most wakeups of an idle node.
 */
const eventLoopSampleIntervalMs = 50;

/** Histogram bucket bounds for request durations, in seconds. */
const requestBuckets = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/**
 * Histogram bucket bounds for fsync durations, in seconds: from a fast SSD to a disk slow enough to cause an election.
 */
const syncBuckets = [0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1, 2];
const statusLabels = new Map(
  Object.entries(errorTable).map(([name, { http }]) => [name, { code: http, type: `${Math.floor(http / 100)}xx` }]),
);

/**
 * A node's Prometheus metrics, with Vault-compatible aliases for existing dashboards. Label values come from fixed
 * sets, and never contain a path, name or secret.
 */
export class Metrics {
  readonly registry: Registry = new Registry();
  readonly #requests: Counter<'operation' | 'transport' | 'code'>;
  readonly #duration: Histogram<'operation'>;
  readonly #syncs: Histogram;
  readonly #sealCalls: Histogram<'seal' | 'operation' | 'outcome'>;
  readonly #requestMs = new RecentSummary(this.registry, 'vault_core_handle_request', 'Request time in milliseconds');
  readonly #loginMs = new RecentSummary(this.registry, 'vault_core_handle_login_request', 'Login time in milliseconds');
  /** Vault times three nested steps, which are one here. */
  readonly #tokenCheckMs = ['vault_core_check_token', 'vault_core_fetch_acl_and_token', 'vault_token_lookup'].map(
    (name) => new RecentSummary(this.registry, name, "Time to check a request's token and policies, in milliseconds"),
  );
  readonly #commitMs = new RecentSummary(this.registry, 'vault_raft_commitTime', 'Commit time in milliseconds');
  readonly #statuses = new Counter({
    name: 'vault_core_response_status_code',
    help: 'Responses by HTTP status; every success counts as 200',
    labelNames: ['code', 'type'],
    registers: [this.registry],
  });
  readonly #externalSignatures = new Histogram({
    name: 'lockstep_external_key_sign_seconds',
    help: 'Duration of signatures with external keys, by plugin and outcome (ok, unavailable, misconfigured)',
    labelNames: ['plugin', 'outcome'],
    buckets: requestBuckets,
    registers: [this.registry],
  });
  readonly #lastSnapshotSave = new Gauge({
    name: 'lockstep_snapshot_last_save_timestamp_seconds',
    help: 'Unix time at which this node last sent a whole snapshot to a client; 0 if it never has',
    registers: [this.registry],
  });
  #inFlight = 0;
  #countInFlight = (): number => this.#inFlight;
  #shedRequests = 0;
  #shedConnections = 0;
  #lastShedAtMs: number | undefined;
  #issuedTokens = 0;
  #conflicts = 0;

  constructor() {
    const registers = [this.registry];
    collectDefaultMetrics({ register: this.registry, eventLoopMonitoringPrecision: eventLoopSampleIntervalMs });
    this.#requests = new Counter({
      name: 'lockstep_requests_total',
      help: 'Completed requests, by transport, operation and outcome (ok or the error code)',
      labelNames: ['operation', 'transport', 'code'],
      registers,
    });
    this.#duration = new Histogram({
      name: 'lockstep_request_seconds',
      help: 'Request handling time',
      labelNames: ['operation'],
      buckets: requestBuckets,
      registers,
    });
    this.#syncs = new Histogram({
      name: 'lockstep_log_sync_seconds',
      help: 'Duration of synced log writes',
      buckets: syncBuckets,
      registers,
    });
    this.#sealCalls = new Histogram({
      name: 'lockstep_seal_call_seconds',
      help: 'Duration of seal calls, by seal, operation and outcome (ok, unreachable, throttled, forbidden, timeout, invalid-response)',
      labelNames: ['seal', 'operation', 'outcome'],
      buckets: requestBuckets,
      registers,
    });
    const build = new Gauge({
      name: 'lockstep_build_info',
      help: 'Always 1, labeled with the running version',
      labelNames: ['version'],
      registers,
    });
    build.set({ version }, 1);
    this.registerCounters([
      ['lockstep_requests_shed_total', 'Requests refused because the node was overloaded', () => this.#shedRequests],
      [
        'lockstep_connections_shed_total',
        'New connections closed because the node was overloaded',
        () => this.#shedConnections,
      ],
      ['lockstep_write_conflicts_total', 'Transactions of this node that a conflict undid', () => this.#conflicts],
      ['vault_token_create_count', 'Stored tokens that this node issued', () => this.#issuedTokens],
      ['vault_token_store_count', 'Alias of vault_token_create_count', () => this.#issuedTokens],
    ]);
    this.registerGauges([
      ['lockstep_requests_in_flight', 'Requests in flight', () => this.#countInFlight()],
      ['vault_core_in_flight_requests', 'Requests in flight', () => this.#countInFlight()],
      ['vault_runtime_alloc_bytes', 'Heap in use', () => process.memoryUsage().heapUsed],
      ['vault_runtime_sys_bytes', 'Resident memory', () => process.memoryUsage.rss()],
    ]);
  }

  /** Registers the metrics that are read from the node's components. Call it once they are open. */
  watch(source: MetricsSource): void {
    this.registerCounters(defineCounters(source));
    this.registerGauges(defineGauges(source));
  }

  watchTraces(counts: () => TraceExportCounts): void {
    this.registerCounters([
      ['lockstep_traces_sent_total', 'Traces sent to the collector', () => counts().sent],
      [
        'lockstep_traces_dropped_total',
        'Traces dropped because the collector was unavailable or slow',
        () => counts().dropped,
      ],
    ]);
  }

  /**
   * Registers the metrics of the request workers. `inFlight` includes the requests that they relay to the main thread.
   */
  watchRequestWorkers(
    workers: Readonly<Record<'running' | 'restarts' | 'completed' | 'inFlight', () => number>>,
  ): void {
    this.#countInFlight = workers.inFlight;
    this.registerGauges([['lockstep_request_workers', 'Request workers that accept connections', workers.running]]);
    this.registerCounters([
      ['lockstep_request_worker_restarts_total', 'Restarts of request workers', workers.restarts],
      ['lockstep_request_worker_requests_total', 'Requests that ran in a request worker', workers.completed],
    ]);
  }

  requestStarted(): void {
    this.#inFlight += 1;
  }

  requestEnded(): void {
    this.#inFlight -= 1;
  }

  recordResponse(request: {
    readonly operation: string;
    readonly transport: string;
    readonly code: string;
    readonly seconds: number;
  }): void {
    this.#requestMs.record(request.seconds * 1000);
    this.#countResponse(request);
    this.#duration.observe({ operation: request.operation }, request.seconds);
  }

  recordLogin(ms: number): void {
    this.#loginMs.record(ms);
  }

  recordTokenCheck(ms: number): void {
    for (const summary of this.#tokenCheckMs) summary.record(ms);
  }

  /** Counts a request that a listener rejected. No duration is recorded. */
  recordRejection(request: { readonly operation: string; readonly transport: string; readonly code: string }): void {
    this.#countResponse(request);
  }

  #countResponse({ operation, transport, code }: Readonly<Record<'operation' | 'transport' | 'code', string>>): void {
    this.#requests.inc({ operation, transport, code });
    this.#statuses.inc(statusLabels.get(code) ?? { code: 200, type: '2xx' });
  }

  /** Records a transaction of this node that was applied `ms` after it was proposed, given the results of its facts. */
  recordCommit(ms: number, results: readonly (JsonObject | undefined)[]): void {
    this.#commitMs.record(ms);
    for (const result of results) if (result?.['issuedTokenId'] !== undefined) this.#issuedTokens += 1;
  }

  recordConflict(): void {
    this.#conflicts += 1;
  }

  recordShedRequest(): void {
    this.#shedRequests += 1;
    this.#lastShedAtMs = performance.now();
  }

  recordShedConnections(count: number): void {
    this.#shedConnections += count;
    if (count > 0) this.#lastShedAtMs = performance.now();
  }

  /** Time since the node last shed a request or connection. Undefined if it has shed none since it started. */
  get secondsSinceShedding(): number | undefined {
    return this.#lastShedAtMs === undefined ? undefined : Math.floor((performance.now() - this.#lastShedAtMs) / 1000);
  }

  /** @param savedMs - The time of the save, in milliseconds since the Unix epoch. */
  recordSnapshotSave(savedMs: number): void {
    this.#lastSnapshotSave.set(savedMs / 1000);
  }

  logSynced(ms: number): void {
    this.#syncs.observe(ms / 1000);
  }

  recordExternalSignature(plugin: string, outcome: string, seconds: number): void {
    this.#externalSignatures.observe({ plugin, outcome }, seconds);
  }

  recordSealCall({ seal, operation, outcome, seconds }: AutoSealAttemptResult): void {
    this.#sealCalls.observe({ seal, operation, outcome }, seconds);
  }

  registerCounters(rows: readonly MetricDefinition[]): void {
    for (const [name, help, value] of rows) {
      const counter: Counter = new Counter({
        name,
        help,
        registers: [this.registry],
        collect: () => {
          counter.reset();
          counter.inc(value());
        },
      });
    }
  }

  registerGauges(rows: readonly MetricDefinition[]): void {
    for (const [name, help, value] of rows) {
      const gauge: Gauge = new Gauge({ name, help, registers: [this.registry], collect: () => gauge.set(value()) });
    }
  }
}
