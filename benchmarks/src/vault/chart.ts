import { join } from 'node:path';
import type { ThroughputRatioSummary } from '../ratios.ts';
import type { Scenario } from './scenarios.ts';
import type { LoadSummary } from './summary.ts';

/** The fields of the result of `against bao` that the chart shows. */
export interface ChartData {
  readonly scenarios: { readonly [name in Scenario]?: ChartRow };
}

interface ChartRow {
  /** The first ratio is that of the request rates. */
  readonly ratios: readonly [ThroughputRatioSummary];
  readonly rounds: { readonly [name in 'Lockstep' | 'OpenBao']: readonly LoadSummary[] };
}

export const chartFile: string = join(import.meta.dirname, '../../../docs/images/against-bao.svg');
export const chartDataFile: string = join(import.meta.dirname, '../../results/against-bao.json');

export const chartLabels: ReadonlyMap<Scenario, string> = new Map([
  ['pki-issue', 'Issue a certificate'],
  ['kv-read', 'Read a secret'],
  ['kv-write', 'Write a secret'],
  ['approle-login', 'Log in as an application'],
  ['database-creds', 'Create a PostgreSQL account'],
  ['tls-connect', 'Read on a new TLS connection'],
  ['kv-read-single', 'Read, with only one client'],
  ['kv-write-single', 'Write, with only one client'],
]);

const layout = { width: 840, top: 56, rowHeight: 30, barLeft: 230, barWidthMax: 360 } as const;

/** Renders the README's bar chart as SVG. Throws if `data` lacks a scenario of `chartLabels`. */
export function renderChart(data: ChartData): string {
  const rows = [...chartLabels].map(([scenario, label]) => {
    const row = data.scenarios[scenario];
    if (row === undefined) throw new Error(`the results lack the scenario ${scenario}`);
    const ours = computeMeanRate(row.rounds.Lockstep);
    const theirs = computeMeanRate(row.rounds.OpenBao);
    return { label, ours, theirs, ratio: { ...row.ratios[0], measured: ours / theirs } };
  });
  const ratioMax = Math.max(1, ...rows.map(({ ratio }) => ratio.rounds_to));
  const toX = (ratio: number): number => Math.round(layout.barLeft + (ratio / ratioMax) * layout.barWidthMax);
  const bars = rows.map(
    ({ label, ratio, ours, theirs }, at) => `<g transform="translate(0 ${layout.top + at * layout.rowHeight})">
<text x="${toX(0) - 10}" y="15">${label}</text>
<path d="M${toX(0)} 10H${toX(ratio.measured)}" stroke="${ratio.measured < 1 ? '#e69f00' : '#56b4e9'}" stroke-width="20"/>
<path d="M${toX(ratio.rounds_from)} 6v8m0-4H${toX(ratio.rounds_to)}m0-4v8" stroke="#222"/>
<text x="650" y="15" font-weight="bold">${ratio.measured.toFixed(2)}×</text>
<text x="740" y="15">${ours.toLocaleString('en-US')}</text><text x="824" y="15">${theirs.toLocaleString('en-US')}</text></g>`,
  );
  const bottom = layout.top + rows.length * layout.rowHeight;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${layout.width} ${bottom + 32}" font-family="sans-serif" font-size="14" text-anchor="end" fill="#222">
<rect width="100%" height="100%" rx="8" fill="#fff"/>
<text x="16" y="24" text-anchor="start" font-weight="bold">Lockstep's throughput, relative to OpenBao's</text>
<text x="824" y="24">Requests a second</text><text x="740" y="44">Lockstep</text><text x="824" y="44">OpenBao</text>
${bars.join('\n')}
<path d="M${toX(1)} 50V${bottom}" stroke="#222" stroke-dasharray="3 3"/><text x="${toX(1)}" y="44" text-anchor="middle">equal</text>
<text x="16" y="${bottom + 20}" text-anchor="start" font-size="12">Rates are the mean of all rounds. A black line spans the worst and the best round. Orange: Lockstep is slower.</text>
</svg>
`;
}

function computeMeanRate(rounds: readonly LoadSummary[]): number {
  return Math.round(rounds.reduce((sum, round) => sum + round.rate_per_second, 0) / rounds.length);
}
