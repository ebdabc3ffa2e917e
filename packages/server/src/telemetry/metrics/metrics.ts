import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import type { SealCall } from '@lockstep/seal/patient-seal';
import { counters, gauges, type MetricsSource, type Row } from './metric-rows.ts';
import type { TraceCounts } from '../tracing/traces.ts';
import { version } from '../../version.ts';

/** Upper bounds of what is counted together, in seconds. */
const requestBuckets = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** From a fast flash disk to one that costs a leader its office. */
const syncBuckets = [0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1, 2];
/** Vault's quantiles are taken from this many of the latest requests. */
const recentRequestsMax = 1_024;

/** One node's metrics, and Vault's names for those that dashboards know. Labels hold no path, name or secret: only closed sets. */
export class Metrics {
  readonly registry: Registry = new Registry();
  readonly #requests: Counter<'operation' | 'door' | 'code'>;
  readonly #duration: Histogram<'operation'>;
  readonly #syncs: Histogram;
  readonly #sealCalls: Histogram<'seal' | 'operation' | 'outcome'>;
  readonly #recentMs = new Float64Array(recentRequestsMax);
  #underWay = 0;
  #answered = 0;
  #answeredMs = 0;

  constructor() {
    const registers = [this.registry];
    collectDefaultMetrics({ register: this.registry });
    this.#requests = new Counter({
      name: 'lockstep_requests_total',
      help: 'Requests answered, by door, operation and outcome (ok, or the code of the error)',
      labelNames: ['operation', 'door', 'code'],
      registers,
    });
    this.#duration = new Histogram({
      name: 'lockstep_request_seconds',
      help: 'Time from the door to the reply',
      labelNames: ['operation'],
      buckets: requestBuckets,
      registers,
    });
    this.#syncs = new Histogram({
      name: 'lockstep_log_sync_seconds',
      help: "How long each synced write of the log took: the disk's share of a commit",
      buckets: syncBuckets,
      registers,
    });
    this.#sealCalls = new Histogram({
      name: 'lockstep_seal_call_seconds',
      help: 'Calls to what guards the root key, by seal, operation and outcome (ok, down, throttled, forbidden, slow, nonsense)',
      labelNames: ['seal', 'operation', 'outcome'],
      buckets: requestBuckets,
      registers,
    });
    const build = new Gauge({
      name: 'lockstep_build_info',
      help: 'Always 1; the label names the version that runs',
      labelNames: ['version'],
      registers,
    });
    build.set({ version }, 1);
    this.#count([
      ['vault_core_handle_request_count', 'Requests answered', () => this.#answered],
      ['vault_core_handle_request_sum', 'Milliseconds that they took together', () => this.#answeredMs],
    ]);
    this.#gauge([
      ['lockstep_requests_under_way', 'Requests between their door and their reply', () => this.#underWay],
      ['vault_core_in_flight_requests', 'As lockstep_requests_under_way', () => this.#underWay],
      ['vault_runtime_alloc_bytes', 'Heap in use', () => process.memoryUsage().heapUsed],
      ['vault_runtime_sys_bytes', 'Resident memory', () => process.memoryUsage.rss()],
    ]);
    this.#watchQuantiles();
  }

  /** Once the parts are there that it tells of. */
  watch(source: MetricsSource): void {
    this.#count(counters(source));
    this.#gauge(gauges(source));
  }

  watchTraces(counts: () => TraceCounts): void {
    this.#count([
      ['lockstep_traces_sent_total', 'Requests that a collector was told of', () => counts().sent],
      [
        'lockstep_traces_dropped_total',
        'Requests that it was not told of, since it was down or too slow',
        () => counts().dropped,
      ],
    ]);
  }

  requestBegan(): void {
    this.#underWay += 1;
  }

  requestEnded(): void {
    this.#underWay -= 1;
  }

  requestAnswered(request: {
    readonly operation: string;
    readonly door: string;
    readonly code: string;
    readonly seconds: number;
  }): void {
    this.#recentMs[this.#answered % recentRequestsMax] = request.seconds * 1000;
    this.#answered += 1;
    this.#answeredMs += request.seconds * 1000;
    this.#requests.inc({ operation: request.operation, door: request.door, code: request.code });
    this.#duration.observe({ operation: request.operation }, request.seconds);
  }

  /** Refused at the door: there is no time to tell of. */
  requestRefused(request: { readonly operation: string; readonly door: string; readonly code: string }): void {
    this.#requests.inc({ operation: request.operation, door: request.door, code: request.code });
  }

  logSynced(ms: number): void {
    this.#syncs.observe(ms / 1000);
  }

  sealAsked({ seal, operation, outcome, seconds }: SealCall): void {
    this.#sealCalls.observe({ seal, operation, outcome }, seconds);
  }

  #watchQuantiles(): void {
    const gauge: Gauge<'quantile'> = new Gauge({
      name: 'vault_core_handle_request',
      help: 'Duration of the latest requests in milliseconds',
      labelNames: ['quantile'],
      registers: [this.registry],
      collect: () => {
        const sorted = this.#recentMs.subarray(0, this.#answered).toSorted();
        for (const quantile of [0.5, 0.9, 0.99])
          gauge.set({ quantile }, sorted[Math.floor(quantile * sorted.length)] ?? Number.NaN);
      },
    });
  }

  #count(rows: readonly Row[]): void {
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

  #gauge(rows: readonly Row[]): void {
    for (const [name, help, value] of rows) {
      const gauge: Gauge = new Gauge({ name, help, registers: [this.registry], collect: () => gauge.set(value()) });
    }
  }
}
