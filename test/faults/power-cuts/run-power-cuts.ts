import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { checkWorkloads, formatWorkloadReportRows } from '../chaos/check-loads.ts';
import { clusterRecoveryTimeoutMs } from '../chaos/limits.ts';
import { setUpAccessRevocationWorkload } from '../chaos/grant-load.ts';
import { measureRecoveryMs } from '../chaos/recovery.ts';
import { pause } from '../../support/wait.ts';
import { createWorkloads, WorkloadRunner } from '../chaos/workers.ts';
import { setUpPki } from '../../support/pki-cluster.ts';
import { createSeededRandom } from '../../support/random.ts';
import { compileFsyncShim } from './compile-shim.ts';
import {
  type PowerCutDataLossModel,
  type PowerCutDataLossCounts,
  simulatePowerCut,
  type DiskStateAtPowerOn,
  captureDiskStateAtPowerOn,
} from './power-cut.ts';

export interface PowerCutOptions {
  readonly cuts: number;
  readonly seed: number;
  readonly nodes: number;
  /** Deliberate bug to inject: never sync, or sync only after responding. */
  readonly sabotage: 'no-fsync' | 'late-fsync' | undefined;
  readonly keep: boolean;
}

export interface PowerCutResult {
  readonly rows: readonly (readonly [name: string, value: string])[];
  readonly violations: readonly string[];
}

/** Range of the random time under load before each cut. */
const uptimeMs = { least: 800, span: 2_200 };
/** Pause between a worker's operations. Kept short, so that many writes are in flight at each power cut. */
const thinkTimeMs = 3;

/** Repeatedly cuts power to the whole cluster under load, then verifies every acknowledged result. */
export async function runPowerCuts(options: PowerCutOptions, report: (line: string) => void): Promise<PowerCutResult> {
  const { nodes, seed, sabotage } = options;
  const random = createSeededRandom(seed);
  const builds = {
    'no-fsync': new URL('./no-fsync.mjs', import.meta.url),
    'late-fsync': new URL('./late-fsync.mjs', import.meta.url),
  };
  const nodeArguments = sabotage === undefined ? [] : ['--import', builds[sabotage].href];
  await using cluster = await TestCluster.create({ nodes, hasTls: true, hasKv: true, nodeArguments });
  if (options.keep) cluster.keep();
  const supply = new PowerSupply(cluster.nodes.map(({ folder }) => folder));
  process.env['LD_PRELOAD'] = compileFsyncShim(cluster.directory);
  await cluster.start();
  await setUpPki(cluster);
  await setUpAccessRevocationWorkload(cluster);
  const loads = createWorkloads(random);
  const workers = new WorkloadRunner(cluster, loads, { random, thinkTimeMs });
  const context = { cluster, supply, random, report };
  const violation = await cutRepeatedly(context, options.cuts);
  await workers.stop();
  if (violation !== undefined) return { violations: [violation], rows: formatRows(supply) };
  report('reading everything back from every node');
  const checked = await checkWorkloads(cluster, loads);
  return {
    violations: checked.violations,
    rows: [...formatRows(supply), ...formatWorkloadReportRows(loads, checked), ['lost', `${checked.lost} lost`]],
  };
}

interface CutContext {
  readonly cluster: TestCluster;
  readonly supply: PowerSupply;
  readonly random: () => number;
  readonly report: (line: string) => void;
}

/** Cuts the power repeatedly. Returns an error message if the cluster fails to recover, otherwise undefined. */
async function cutRepeatedly(
  { cluster, supply, random, report }: CutContext,
  cuts: number,
): Promise<string | undefined> {
  for (let cut = 1; cut <= cuts; cut++) {
    await pause(uptimeMs.least + random() * uptimeMs.span);
    // Send all signals synchronously, so that the nodes die together.
    await Promise.all(cluster.nodes.map((node) => node.process.kill()));
    const names = random() < 0.5 ? 'strict' : 'journaled';
    const isTorn = random() < 0.5;
    const counts = supply.cut({ names, survivingTailFraction: () => (isTorn ? random() : 0) });
    await cluster.open();
    const refused = await findStartupFailure(cluster);
    if (refused !== undefined) return `after cut ${cut} (${names}): ${refused}`;
    const ms = await measureRecoveryMs(cluster);
    if (ms === undefined)
      return `after cut ${cut} (${names}) no write through every node within ${clusterRecoveryTimeoutMs} ms`;
    report(
      `cut ${cut} of ${cuts} (${names}${isTorn ? ', torn' : ''}): ${counts.syncs} syncs, ${counts.bytesLost} bytes lost, ` +
        `${counts.namesLost} names lost, ${counts.namesBack} back; recovered after ${Math.round(ms)} ms`,
    );
  }
  return undefined;
}

async function findStartupFailure(cluster: TestCluster): Promise<string | undefined> {
  const refusals = await Promise.all(
    cluster.nodes.map((node) =>
      node.waitUntilReady().then(
        () => undefined,
        () => `${node.name} did not come back: ${node.logged.trimEnd().split('\n').at(-1)}`,
      ),
    ),
  );
  return refusals.find((one) => one !== undefined);
}

/** Simulates power cuts for all nodes, and tracks their disk contents at the last power-on. */
class PowerSupply {
  readonly total: { cuts: number; syncs: number; bytesLost: number; namesLost: number; namesBack: number } = {
    cuts: 0,
    syncs: 0,
    bytesLost: 0,
    namesLost: 0,
    namesBack: 0,
  };
  readonly #homes: readonly string[];
  #baselines: readonly DiskStateAtPowerOn[];

  constructor(homes: readonly string[]) {
    this.#homes = homes;
    this.#baselines = homes.map(captureDiskStateAtPowerOn);
  }

  cut(cut: PowerCutDataLossModel): PowerCutDataLossCounts {
    const all = this.#homes.map((home, at) => {
      const before = this.#baselines[at];
      if (before === undefined) throw new Error(`${home} has no disk baseline`);
      return simulatePowerCut(home, before, cut);
    });
    this.#baselines = this.#homes.map(captureDiskStateAtPowerOn);
    const sum = (name: keyof PowerCutDataLossCounts): number => all.reduce((total, counts) => total + counts[name], 0);
    const counts = {
      syncs: sum('syncs'),
      bytesLost: sum('bytesLost'),
      namesLost: sum('namesLost'),
      namesBack: sum('namesBack'),
    };
    this.total.cuts++;
    for (const name of ['syncs', 'bytesLost', 'namesLost', 'namesBack'] as const) this.total[name] += counts[name];
    return counts;
  }
}

function formatRows({ total }: PowerSupply): readonly (readonly [string, string])[] {
  return [
    ['power cuts', String(total.cuts)],
    ['syncs seen', String(total.syncs)],
    ['unsynced bytes dropped', String(total.bytesLost)],
    ['unsynced names', `${total.namesLost} dropped, ${total.namesBack} brought back`],
  ];
}
