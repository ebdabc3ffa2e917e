import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { Crowd } from './crowd-process.ts';
import { lookAt, mostMegabytes } from './node-watch.ts';
import { askForSecrets } from './served.ts';
import { failuresOf, type Siege, tableOf } from './siege.ts';

export interface StrangersOptions {
  readonly strangers: number;
  readonly seconds: number;
  readonly basePort: number;
}

/** Floods every port of a cluster with unauthenticated clients. Returns the failed checks. */
export async function runStrangers(
  options: StrangersOptions,
  report: (line: string) => void,
): Promise<readonly string[]> {
  const folder = temporaryFolder('lockstep-flood-');
  const choice = { directory: folder.path, nodes: 3, basePort: options.basePort, plainHttp: false };
  const cluster = await DevCluster.start(choice, { report });
  const failures: string[] = [];
  for (const node of cluster.nodes)
    node.process.onUnexpectedExit((code, signal) => failures.push(`${node.name} ended (${signal ?? `exit ${code}`})`));
  try {
    const seen = await besiege(cluster, options, report);
    report(`impact of the flood:\n\n${tableOf(seen)}`);
    failures.push(...failuresOf(seen));
  } catch (error) {
    failures.push(error instanceof Error ? error.message : String(error));
  } finally {
    await cluster.stop();
    if (failures.length === 0) folder.remove();
    else folder.keep();
  }
  return failures;
}

/** Runs authenticated clients from the start of the flood until all attackers have been active for `seconds`. */
async function besiege(
  cluster: DevCluster,
  { strangers, seconds }: StrangersOptions,
  report: (line: string) => void,
): Promise<Siege> {
  const before = await Promise.all(cluster.nodes.map((node) => lookAt(cluster, node)));
  const crowd = new Crowd({ strangers, nodes: cluster.nodes });
  const over = new AbortController();
  const watched = Promise.all(cluster.nodes.map((node) => mostMegabytes(node, over.signal)));
  const serving = askForSecrets(cluster, over.signal);
  try {
    await crowd.hasCome();
    report(`${strangers} attackers started; flooding for ${seconds} s`);
    await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
    report(crowd.told());
  } finally {
    over.abort();
    await serving;
    crowd.leave();
  }
  const [most, served] = [await watched, await serving];
  const after = await Promise.all(cluster.nodes.map((node) => lookAt(cluster, node)));
  const nodes = cluster.nodes.flatMap((node, at) => {
    const [first, last, megabytes] = [before[at], after[at], most[at]];
    return first && last && megabytes !== undefined ? [{ node, first, last, peakMegabytes: megabytes }] : [];
  });
  return { nodes, served };
}
