import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Plot, type PlotLine, renderSvgPlot } from '../vault/plot.ts';
import type { ChurnSample } from './bench-churn.ts';
import type { DiskLatencyRow } from './bench-disk-latency.ts';
import type { FillSample } from './fill-cluster.ts';

const root = join(import.meta.dirname, '../../..');

/** Draws the plots of docs/operations/sizing.md from the recorded results, and returns their paths. */
export function writeSizingPlots(): readonly string[] {
  return Object.entries(buildPlots()).map(([name, plot]) => {
    const path = `docs/images/sizing-${name}.svg`;
    writeFileSync(join(root, path), `${renderSvgPlot(plot)}\n`);
    return path;
  });
}

function buildPlots(): { readonly [name: string]: Plot } {
  const read = (name: string): string => readFileSync(join(root, 'benchmarks/results', `${name}.json`), 'utf8');
  const churn: { readonly samples: readonly ChurnSample[] } = JSON.parse(read('churn'));
  const scale: { readonly fill: { readonly samples: readonly FillSample[] } } = JSON.parse(read('scale'));
  const disk: { readonly rows: readonly DiskLatencyRow[] } = JSON.parse(read('disk-latency'));
  const overTime = (name: string, field: keyof ChurnSample): PlotLine => ({
    name,
    points: churn.samples.map((sample) => [sample.seconds / 60, sample[field]]),
  });
  const latency = (field: 'p50_ms' | 'p99_ms'): PlotLine => ({
    name: field.slice(0, 3),
    points: disk.rows.map((row) => [row.delay_ms, row.kv_write_single[field]]),
  });
  return {
    'churn-records': {
      title: 'Stored records under churn',
      unit: '',
      xLabel: 'minutes',
      lines: (['certificates', 'tokens', 'leases', 'backlog'] as const).map((field) => overTime(field, field)),
    },
    'churn-memory': {
      title: 'Largest node under churn',
      unit: ' MiB',
      xLabel: 'minutes',
      lines: [overTime('memory', 'anonymous_mib'), overTime('disk', 'disk_mib')],
    },
    'fill-memory': {
      title: 'Largest node while the cluster fills',
      unit: ' MiB',
      xLabel: 'millions of records',
      lines: [{ name: 'memory', points: scale.fill.samples.map((at) => [at.records / 1e6, at.anonymous_mib]) }],
    },
    'disk-latency': {
      title: "One client's write latency",
      unit: ' ms',
      xLabel: 'milliseconds added to each fsync',
      lines: [latency('p50_ms'), latency('p99_ms')],
    },
  };
}
