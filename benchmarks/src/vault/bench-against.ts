import { createAuthority } from '@lockstep/dev-cluster/node-certificates';
import type { LoadResult } from '../load.ts';
import { machineReport } from '@lockstep/test/support/machine';
import { temporaryFolder } from '@lockstep/test/support/temporary-folder';
import { type Ratio, ratioOf, ratiosOf } from '../width-ratio.ts';
import { type Drawn, withRequests } from './bench-scenario.ts';
import { Clients, type Shape } from './clients.ts';
import { curveOf } from './page.ts';
import { basePorts, type RunningTarget } from '@lockstep/test/support/targets/running-target';
import type { Scenario } from './scenarios.ts';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { startOpenBao } from '@lockstep/test/support/targets/start-openbao';
import { type Summary, summaryOf } from './summary.ts';

export interface AgainstOptions extends Shape {
  readonly nodes: number;
  readonly scenarios: readonly Scenario[];
  /** Measurement time per cluster and round. */
  readonly seconds: number;
  readonly rounds: number;
  /** The system to compare with: an OpenBao executable, or Lockstep with additional Node.js arguments. */
  readonly other: { readonly bao: string } | { readonly nodeArguments: readonly string[] };
}

type Report = (line: string) => void;

/**
 * Alternates the same load between two clusters, so that both see the same conditions, and reports the median ratio.
 */
export async function benchAgainst(options: AgainstOptions, report: Report): Promise<Drawn> {
  const folder = temporaryFolder('lockstep-bench-');
  const targets: RunningTarget[] = [];
  try {
    const first = { directory: `${folder.path}/lockstep`, nodes: options.nodes, basePort: basePorts.first };
    targets.push(await startLockstep(first, report));
    targets.push(await startOther(options, `${folder.path}/other`, report));
    const compared: Compared[] = [];
    const [one, other] = targets;
    if (one === undefined || other === undefined) throw new Error('expected two clusters');
    await withRequests(one, async (ofOne) => {
      await withRequests(other, async (ofOther) => {
        for (const scenario of options.scenarios) {
          const pair = [new Clients(one, ofOne(scenario), options), new Clients(other, ofOther(scenario), options)];
          compared.push(await compare(scenario, { targets, clients: pair }, { ...options, report }));
        }
      });
    });
    const { other: _, scenarios: __, ...told } = options;
    return {
      result: {
        bench: `against ${targets[1]?.name ?? ''}`,
        ...told,
        machine: machineReport(),
        scenarios: Object.fromEntries(compared.map(({ scenario, figures }) => [scenario, figures])),
      },
      curves: compared.flatMap(({ scenario, results }) =>
        targets.map((target, at) => curveOf(`${scenario}, ${target.name}`, results[at] ?? [])),
      ),
    };
  } finally {
    await Promise.all(targets.map((target) => target.stop()));
    folder.remove();
  }
}

async function startOther(options: AgainstOptions, directory: string, report: Report): Promise<RunningTarget> {
  const choice = { directory, nodes: options.nodes, basePort: basePorts.second };
  const { other } = options;
  if ('bao' in other)
    return await startOpenBao(
      { ...choice, bao: other.bao, authority: await createAuthority({ nowMs: Date.now() }) },
      report,
    );
  const { nodeArguments } = other;
  return { ...(await startLockstep({ ...choice, nodeArguments }, report)), name: nodeArguments.join(' ') };
}

interface Compared {
  readonly scenario: Scenario;
  readonly figures: object;
  /** Results indexed by target, then by round. */
  readonly results: readonly (readonly LoadResult[])[];
}

/** Shorter than the warm-up of a single measurement, because each round also warms the cluster. */
const warmUpMs = 5_000;

async function compare(
  scenario: Scenario,
  { targets, clients }: { readonly targets: readonly RunningTarget[]; readonly clients: readonly Clients[] },
  { seconds, rounds, report }: AgainstOptions & { readonly report: Report },
): Promise<Compared> {
  const results: LoadResult[][] = targets.map(() => []);
  const names = targets.map((target) => target.name);
  try {
    for (const each of clients) await each.run(warmUpMs);
    for (let round = 1; round <= rounds; round++)
      for (const [at, each] of clients.entries()) {
        const result = await each.run(seconds * 1000);
        results[at]?.push(result);
        const { rate_per_second: rate, p99_ms: p99 } = summaryOf(result);
        report(`${scenario}, round ${round}: ${names[at]}: ${rate}/s, p99 ${p99} ms`);
      }
  } finally {
    for (const each of clients) each.close();
  }
  for (const [at, { refusals }] of clients.entries())
    for (const [why, count] of Object.entries(refusals.toJson()))
      report(`${scenario}: ${names[at]} failed ${count} times: ${why}`);
  return { scenario, results, figures: figuresOf(names, results) };
}

function figuresOf(names: readonly string[], results: readonly (readonly LoadResult[])[]): object {
  const [ours = [], theirs = []] = results.map((rounds) => rounds.map(summaryOf));
  const ratio = (name: string, figure: (of: Summary) => number): Ratio => ratioOf(name, ratiosOf(ours, theirs, figure));
  return {
    ratios: [
      ratio(`requests a second, ${names.join(' over ')}`, (of) => of.rate_per_second),
      ratio('median latency', (of) => of.p50_ms),
      ratio('p99', (of) => of.p99_ms),
    ],
    rounds: Object.fromEntries(names.map((name, at) => [name, at === 0 ? ours : theirs])),
  };
}
