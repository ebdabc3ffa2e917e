import type { DevNode } from '@lockstep/dev-cluster/dev-cluster';
import type { Look } from './node-watch.ts';
import type { Served } from './served.ts';

/** What was seen of a cluster while strangers were at its doors. */
export interface Siege {
  readonly nodes: readonly {
    readonly node: DevNode;
    readonly first: Look;
    readonly last: Look;
    readonly mostMegabytes: number;
  }[];
  readonly served: readonly Served[];
}

/** A node may grow by so many megabytes: what its doors hold for strangers at most, and as much again for their connections. */
const growthMegabytesMax = 512;
/** Of the requests with a token, this share may fail while the machine is as full as it can be. */
const refusedShareMax = 0.01;

export function failuresOf({ nodes, served }: Siege): readonly string[] {
  const failures: string[] = [];
  for (const { node, first, last, mostMegabytes } of nodes) {
    if (last.term !== first.term)
      failures.push(`leadership was lost: ${node.name} went from term ${first.term} to ${last.term}`);
    if (mostMegabytes - first.megabytes > growthMegabytesMax)
      failures.push(
        `${node.name} grew from ${first.megabytes} to ${mostMegabytes} MB, by more than ${growthMegabytesMax}`,
      );
  }
  for (const { node, habit, answered, refused, reasons } of served)
    if (answered === 0 || refused / (answered + refused) > refusedShareMax)
      failures.push(`${node.name} did not serve a client that ${habit}: ${reasons.join('; ')}`);
  return failures;
}

export function tableOf({ nodes, served }: Siege): string {
  const nodeRows = nodes.map(({ node, first, last, mostMegabytes }) => [
    node.name,
    `${first.term} to ${last.term}`,
    `${first.megabytes} to ${mostMegabytes} MB`,
    `${((last.auditBytes - first.auditBytes) / 1e6).toFixed(1)} MB`,
    `${(last.cpuSeconds - first.cpuSeconds).toFixed(1)} s`,
  ]);
  const servedRows = served.map(({ node, habit, answered, refused, longestMs }) => [
    node.name,
    `${answered}`,
    `${refused}`,
    `${(longestMs / 1000).toFixed(1)} s`,
    habit,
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
