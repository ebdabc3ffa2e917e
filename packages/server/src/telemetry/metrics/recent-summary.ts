import { type Registry, Summary } from 'prom-client';

/** Number of recent observations from which the quantiles are computed. */
const recentObservationsMax = 1_024;

/**
 * A summary with Vault's quantiles, over the latest observations.
 * It sorts them at scrape time, because the library's own estimator would slow down every request.
 */
export class RecentSummary extends Summary {
  readonly #name: string;
  readonly #recent = new Float64Array(recentObservationsMax);
  #count = 0;
  #sum = 0;

  constructor(registry: Registry, name: string, help: string) {
    super({ name, help, registers: [registry] });
    this.#name = name;
  }

  record(value: number): void {
    this.#recent[this.#count % recentObservationsMax] = value;
    this.#count += 1;
    this.#sum += value;
  }

  override async get(): ReturnType<Summary['get']> {
    const metric = await super.get();
    const sorted = this.#recent.subarray(0, this.#count).toSorted();
    const quantiles = [0.5, 0.9, 0.99].map((quantile) => ({
      labels: { quantile },
      value: sorted[Math.floor(quantile * sorted.length)] ?? Number.NaN,
    }));
    const totals = [
      { metricName: `${this.#name}_sum`, labels: {}, value: this.#sum },
      { metricName: `${this.#name}_count`, labels: {}, value: this.#count },
    ];
    return { ...metric, values: [...quantiles, ...totals] };
  }
}
