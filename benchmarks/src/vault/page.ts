import { Histogram, roundToHundredths } from '@lockstep/test/support/histogram';
import type { LoadResult } from '../load.ts';
import { type PlotLine, renderSvgPlot, escapeXml } from './plot.ts';
import { formatCount } from './rate-table.ts';

/** Plot data for one load test. */
export interface LoadTestPlotSeries {
  readonly name: string;
  /** Time slices of all rounds, in chronological order. */
  readonly slices: readonly {
    readonly atSeconds: number;
    readonly perSecond: number;
    readonly failed: number;
    readonly p50Ms: number;
    readonly p99Ms: number;
  }[];
  readonly latencies: Histogram;
  /** The number of successful requests. */
  readonly requests: number;
  readonly seconds: number;
}

export function buildLoadTestPlotSeries(name: string, rounds: readonly LoadResult[]): LoadTestPlotSeries {
  const latencies = new Histogram();
  const slices: LoadTestPlotSeries['slices'][number][] = [];
  let fromMs = 0;
  for (const round of rounds) {
    latencies.addAll(round.latencies.counts);
    const sliceMs = (round.slices[1]?.fromMs ?? round.elapsedMs) - (round.slices[0]?.fromMs ?? 0);
    for (const slice of round.slices)
      slices.push({
        atSeconds: (fromMs + slice.fromMs) / 1000,
        perSecond: (slice.latencies.count * 1000) / sliceMs,
        failed: slice.failed,
        p50Ms: slice.latencies.quantile(0.5),
        p99Ms: slice.latencies.quantile(0.99),
      });
    fromMs += round.elapsedMs;
  }
  const requests = rounds.reduce((sum, { counts }) => sum + counts.applied, 0);
  return { name, slices, latencies, requests, seconds: fromMs / 1000 };
}

/** Latency quantiles to plot, with more points near 1 to show tail latency. */
const quantiles = [0, 0.25, 0.5, 0.75, 0.9, 0.95, 0.99, 0.995, 0.999, 0.9995, 0.9999] as const;
const tableQuantiles = [0.5, 0.9, 0.99, 0.999] as const;

/** Renders a self-contained HTML page with a benchmark's result and plots. */
export function renderHtmlReport(
  title: string,
  result: object,
  curves: readonly LoadTestPlotSeries[],
  summary = '',
): string {
  const overTime = (select: (slice: LoadTestPlotSeries['slices'][number]) => number): readonly PlotLine[] =>
    curves.map(({ name, slices }) => ({ name, points: slices.map((slice) => [slice.atSeconds, select(slice)]) }));
  // Use a logarithmic axis, so that p90, p99 and p99.9 are evenly spaced.
  const nines = curves.map(({ name, latencies }) => ({
    name,
    points: quantiles.map((quantile): readonly [number, number] => [
      -Math.log10(1 - quantile),
      latencies.quantile(quantile),
    ]),
  }));
  const plots = [
    renderSvgPlot({
      title: 'Requests per second',
      unit: '',
      xLabel: 'seconds',
      lines: overTime((slice) => slice.perSecond),
    }),
    renderSvgPlot({ title: 'Failed', unit: '', xLabel: 'seconds', lines: overTime((slice) => slice.failed) }),
    renderSvgPlot({ title: 'Median latency', unit: ' ms', xLabel: 'seconds', lines: overTime((slice) => slice.p50Ms) }),
    renderSvgPlot({ title: 'p99', unit: ' ms', xLabel: 'seconds', lines: overTime((slice) => slice.p99Ms) }),
    renderSvgPlot({
      title: 'Latency by percentile',
      unit: ' ms',
      xLabel: 'nines: 1 is 90 %, 2 is 99 %, 3 is 99.9 %',
      lines: nines,
    }),
  ];
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>${escapeXml(title)}</title><style>
body { font: 15px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; color: #222; background: #fff }
svg { width: 100%; height: auto } table { border-collapse: collapse } td, th { padding: .2rem .8rem; text-align: right }
td:first-child, th:first-child { text-align: left } tr + tr { border-top: 1px solid #ddd } pre { overflow: auto; background: #f6f6f6; padding: 1rem }
</style></head><body><h1>${escapeXml(title)}</h1>
<p>${escapeXml(summary)}</p>
<table><tr><th></th><th>requests</th><th>a second</th><th>a minute</th>${tableQuantiles.map((quantile) => `<th>p${quantile * 100}</th>`).join('')}</tr>
${curves.map(renderRow).join('\n')}</table>
${plots.join('\n')}
<h2>All figures</h2><pre>${escapeXml(JSON.stringify(result, null, 2))}</pre></body></html>
`;
}

function renderRow({ name, latencies, requests, seconds }: LoadTestPlotSeries): string {
  const cells = tableQuantiles
    .map((quantile) => `<td>${roundToHundredths(latencies.quantile(quantile))} ms</td>`)
    .join('');
  const counts = [requests, requests / seconds, (60 * requests) / seconds].map(
    (count) => `<td>${formatCount(count)}</td>`,
  );
  return `<tr><td>${escapeXml(name)}</td>${counts.join('')}${cells}</tr>`;
}
