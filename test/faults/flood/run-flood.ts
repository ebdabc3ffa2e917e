import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { FloodProcess } from './flood-process.ts';
import { sampleNodeMetrics, watchPeakMemoryMegabytes } from './node-watch.ts';
import { runAuthenticatedClients } from './authenticated-clients.ts';
import { findFloodFailures, type FloodResult, formatFloodTable } from './flood-result.ts';

export interface FloodOptions {
  readonly attackers: number;
  readonly seconds: number;
}

/** Floods every port of a cluster with unauthenticated clients. Returns the failed checks. */
export async function runFlood(options: FloodOptions, report: (line: string) => void): Promise<readonly string[]> {
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true, hasKv: true });
  const failures: string[] = [];
  try {
    const result = await measureFlood(cluster, options, report);
    report(`impact of the flood:\n\n${formatFloodTable(result)}`);
    failures.push(...findFloodFailures(result));
  } catch (error) {
    failures.push(error instanceof Error ? error.message : String(error));
  }
  for (const { name, exits } of cluster.nodes) failures.push(...exits.map((status) => `${name} ended (${status})`));
  if (failures.length > 0) cluster.keep();
  return failures;
}

/** Runs authenticated clients from the start of the flood until all attackers have been active for `seconds`. */
async function measureFlood(
  cluster: TestCluster,
  { attackers, seconds }: FloodOptions,
  report: (line: string) => void,
): Promise<FloodResult> {
  const before = await Promise.all(cluster.nodes.map((node) => sampleNodeMetrics(cluster, node)));
  const flood = new FloodProcess({ attackers, nodes: cluster.nodes });
  const controller = new AbortController();
  const watched = Promise.all(cluster.nodes.map((node) => watchPeakMemoryMegabytes(node, controller.signal)));
  const serving = runAuthenticatedClients(cluster, controller.signal);
  try {
    await flood.waitUntilStarted();
    report(`${attackers} attackers started; flooding for ${seconds} s`);
    await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
    report(flood.formatStats());
  } finally {
    controller.abort();
    await serving;
    flood.stop();
  }
  const peaks = await watched;
  const served = await serving;
  const after = await Promise.all(cluster.nodes.map((node) => sampleNodeMetrics(cluster, node)));
  const nodes = cluster.nodes.flatMap((node, at) => {
    const first = before[at];
    const last = after[at];
    const megabytes = peaks[at];
    return first && last && megabytes !== undefined ? [{ node, first, last, peakMegabytes: megabytes }] : [];
  });
  return { nodes, served };
}
