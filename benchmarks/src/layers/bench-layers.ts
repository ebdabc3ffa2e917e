import type { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { describeMachine } from '@lockstep/test/support/machine';
import type { Benchmark } from '../benchmark.ts';
import { summarizeRatios } from '../ratios.ts';
import { LoadClientPool } from '../vault/clients.ts';
import { type CostRow, type CostTable, formatCostTable, readRecordedCosts } from './cost-table.ts';
import { forEachLayer, type Layer, layerNames } from './layers.ts';

export const layersBenchmark: Benchmark = {
  usage: `  layers      CPU time per request on all nodes, from a bare HTTPS server to a replicated write (needs Linux)
    --seconds 3       duration of one round of one cell
    --rounds 3        number of rounds, after warming up; medians are reported
    --compare FILE    show the change from a result that --json has written on this machine
`,
  options: ['seconds', 'rounds', 'compare'],
  run: benchLayers,
};

/** The columns of the table. The first one warms up longest, because V8 optimizes during the first 15,000 requests. */
const loads = [
  { name: '32 connections', connections: 32, closesConnection: false, warmUpRounds: 4 },
  { name: 'one client', connections: 1, closesConnection: false, warmUpRounds: 1 },
  { name: 'new connection', connections: 32, closesConnection: true, warmUpRounds: 1 },
] as const;

type Report = (line: string) => void;

async function benchLayers(args: BenchmarkArgs, report: Report): Promise<object> {
  const options = { seconds: args.count('seconds', 3, 3_600), rounds: args.count('rounds', 3, 100) };
  const recorded = args.has('compare') ? readRecordedCosts(args.text('compare', '')) : undefined;
  const measured: { [layer: string]: CostRow } = {};
  await forEachLayer(async (layer) => {
    measured[layer.name] = await measureLayer(layer, options, report);
  });
  const table = { ...measured, ...deriveCosts(measured) };
  for (const line of formatCostTable(table, recorded)) report(line);
  return { bench: 'layers', ...options, machine: describeMachine(), cpu_microseconds_per_request: table };
}

async function measureLayer(
  layer: Layer,
  { seconds, rounds }: { readonly seconds: number; readonly rounds: number },
  report: Report,
): Promise<CostRow> {
  const columns = loads.map(({ name, connections, closesConnection, warmUpRounds }) => {
    const requests: Layer['requests'] = (n) => ({ ...layer.requests(n), closesConnection });
    const costs: number[] = [];
    const clients = new LoadClientPool(layer.target, requests, { connections, transport: 'http' });
    return { name, costs, clients, warmUpRounds };
  });
  const readCpu = (): number => layer.pids.reduce((sum, pid) => sum + (readCpuSeconds(pid) ?? Number.NaN), 0);
  try {
    for (const { clients, warmUpRounds } of columns) await clients.run(warmUpRounds * seconds * 1_000);
    for (let round = 0; round < rounds; round++)
      for (const { clients, costs } of columns) {
        const before = readCpu();
        const { counts } = await clients.run(seconds * 1_000);
        costs.push(Math.round(((readCpu() - before) * 1e6) / counts.applied));
      }
  } finally {
    for (const { clients } of columns) clients.close();
  }
  for (const { name, clients, costs } of columns) {
    const failures = JSON.stringify(clients.refusals.toJson());
    // The cost of failed requests would count for the successful ones.
    if (failures !== '{}') throw new Error(`${layer.name}, ${name}: requests failed: ${failures}`);
    report(`${layer.name}, ${name}: ${costs.join(', ')} µs`);
  }
  return Object.fromEntries(columns.map(({ name, costs }) => [name, summarizeRatios(name, costs).measured]));
}

/** Returns the costs of audit and apply. A node cannot serve without them, so they are differences of two rows. */
function deriveCosts(table: CostTable): CostTable {
  const subtract = (more: string, less: string, divisor: number): CostRow =>
    Object.fromEntries(
      loads.map(({ name }) => {
        const difference = (table[more]?.[name] ?? Number.NaN) - (table[less]?.[name] ?? Number.NaN);
        return [name, Math.round(difference / divisor)];
      }),
    );
  return {
    'audit of a KV read, per device': subtract(layerNames.readAuditedTwice, layerNames.read, 1),
    'apply of a KV write, per node': subtract(layerNames.writeAtLeader, layerNames.writeAppliedOnce, 2),
  };
}
