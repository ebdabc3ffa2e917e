import type { TestNode } from '../../support/cluster/test-node.ts';
import type { NodeMetricsSample } from './node-watch.ts';
import type { ClientStats } from './authenticated-clients.ts';

/** Measurements of nodes and authenticated clients during a flood. */
export interface FloodResult {
  readonly nodes: readonly {
    readonly node: TestNode;
    readonly first: NodeMetricsSample;
    readonly last: NodeMetricsSample;
    readonly peakMegabytes: number;
  }[];
  readonly served: readonly ClientStats[];
}

/**
 * Maximum memory growth per node during a flood. Set to twice the buffer limit for unauthenticated clients, to allow
 * for connection overhead.
 */
const growthMegabytesMax = 512;
/** Maximum fraction of authenticated requests that may fail while the machine is saturated. */
const refusedShareMax = 0.01;

export function findFloodFailures({ nodes, served }: FloodResult): readonly string[] {
  const failures: string[] = [];
  for (const { node, first, last, peakMegabytes } of nodes) {
    if (last.term !== first.term)
      failures.push(`leadership was lost: ${node.name} went from term ${first.term} to ${last.term}`);
    if (peakMegabytes - first.megabytes > growthMegabytesMax)
      failures.push(
        `${node.name} grew from ${first.megabytes} to ${peakMegabytes} MB, by more than ${growthMegabytesMax}`,
      );
  }
  for (const { node, mode, succeeded: answered, refused, reasons } of served)
    if (answered === 0 || refused / (answered + refused) > refusedShareMax)
      failures.push(`${node.name} did not serve a client that ${mode}: ${reasons.join('; ')}`);
  return failures;
}

export function formatFloodTable({ nodes, served }: FloodResult): string {
  const nodeRows = nodes.map(({ node, first, last, peakMegabytes }) => [
    node.name,
    `${first.term} to ${last.term}`,
    `${first.megabytes} to ${peakMegabytes} MB`,
    `${((last.auditBytes - first.auditBytes) / 1e6).toFixed(1)} MB`,
    `${(last.cpuSeconds - first.cpuSeconds).toFixed(1)} s`,
  ]);
  const servedRows = served.map(({ node, mode, succeeded: answered, refused, longestMs }) => [
    node.name,
    `${answered}`,
    `${refused}`,
    `${(longestMs / 1000).toFixed(1)} s`,
    mode,
  ]);
  return [
    ['node', 'term', 'memory', 'audit', 'processor'],
    ...nodeRows,
    [],
    ['node', 'served', 'refused', 'longest', 'to a client with a token that'],
    ...servedRows,
  ]
    .map((cells) => `  ${cells.map((cell) => cell.padEnd(16)).join('')}`.trimEnd())
    .join('\n');
}
