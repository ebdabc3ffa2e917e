import { join } from 'node:path';
import { findMedian, type HeadlineResults, summarizeRounds } from './results.ts';

export const chartFile: string = join(import.meta.dirname, '../../../docs/images/against-bao.svg');
export const chartDataFile: string = join(import.meta.dirname, '../../results/against-bao.json');

const chartRows = [
  ['Issue a certificate', 'pki-issue', 'per_second'],
  ['Write a secret', 'kv-write', 'per_second'],
  ['Read a secret', 'kv-read', 'per_second'],
  ['Issue, with only one client', 'pki-issue', 'one_client_per_second'],
  ['Write, with only one client', 'kv-write', 'one_client_per_second'],
  ['Read, with only one client', 'kv-read', 'one_client_per_second'],
] as const;

const layout = { width: 840, top: 56, rowHeight: 30, barLeft: 230, barWidthMax: 360 } as const;

/** Renders the README's bar chart as SVG. Throws if `data` lacks a scenario. */
export function renderChart(data: HeadlineResults): string {
  const rows = chartRows.map(([label, scenario, figure]) => {
    const rounds = data.scenarios[scenario]?.[figure];
    if (rounds === undefined) throw new Error(`the results lack the scenario ${scenario}`);
    return {
      label,
      ours: findMedian(rounds.lockstep),
      theirs: findMedian(rounds.openbao),
      ratio: summarizeRounds(rounds),
    };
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
<text x="16" y="${bottom + 20}" text-anchor="start" font-size="12">Rates and ratios are the medians of all rounds. A black line spans the worst and the best round. Orange: Lockstep is slower.</text>
</svg>
`;
}
