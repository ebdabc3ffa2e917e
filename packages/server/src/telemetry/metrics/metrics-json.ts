import type { Json, JsonObject } from '@lockstep/contract/json';
import type { Registry } from 'prom-client';

type Metric = Awaited<ReturnType<Registry['getMetricsAsJSON']>>[number];

/** Converts a registry to the JSON format of Vault's `sys/metrics`. Histograms and summaries become samples. */
export async function formatMetricsJson(registry: Registry, wallMs: number): Promise<JsonObject> {
  const metrics = await registry.getMetricsAsJSON();
  return {
    Timestamp: `${new Date(wallMs).toISOString().slice(0, 19).replace('T', ' ')} +0000 UTC`,
    Gauges: filterByType(metrics, 'gauge').flatMap(formatGauge),
    Points: [],
    Counters: filterByType(metrics, 'counter').flatMap(formatCounter),
    Samples: [...filterByType(metrics, 'histogram'), ...filterByType(metrics, 'summary')].flatMap(formatHistogram),
  };
}

/** Filters metrics by type. prom-client declares the type as an enum but returns a string. */
function filterByType(metrics: readonly Metric[], type: string): readonly Metric[] {
  return metrics.filter((metric) => String(metric.type) === type);
}

function formatGauge({ name, values }: Metric): readonly Json[] {
  // JSON cannot represent NaN, so unknown values are omitted.
  return values
    .filter(({ value }) => Number.isFinite(value))
    .map(({ value, labels }) => ({ Name: name, Value: value, Labels: stringifyLabels(labels) }));
}

function formatCounter({ name, values }: Metric): readonly Json[] {
  return values.map(({ value, labels }) => ({ Name: name, Count: value, Sum: value, Labels: stringifyLabels(labels) }));
}

/** Returns one sample per label set, built from the histogram's sum and count. */
function formatHistogram({ name, values }: Metric): readonly Json[] {
  const samples = new Map<string, { sum: number; count: number; labels: JsonObject }>();
  for (const value of values) {
    const metricName = 'metricName' in value ? value.metricName : '';
    if (metricName !== `${name}_sum` && metricName !== `${name}_count`) continue;
    const labels = stringifyLabels(value.labels);
    const key = JSON.stringify(labels);
    const sample = samples.get(key) ?? { sum: 0, count: 0, labels };
    samples.set(key, sample);
    if (metricName === `${name}_sum`) sample.sum = value.value;
    else sample.count = value.value;
  }
  return [...samples.values()].map(({ sum, count, labels }) => ({
    Name: name,
    Count: count,
    Sum: sum,
    Mean: count === 0 ? 0 : sum / count,
    Labels: labels,
  }));
}

function stringifyLabels(labels: Metric['values'][number]['labels']): JsonObject {
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, String(value)]));
}
