import type { DevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { getErrorMessage } from '@lockstep/contract/errors';
import { wrapText } from '@lockstep/reports/text-table';
import { type BenchmarkArgs, UsageError } from '@lockstep/test/support/benchmark-args';
import { describeMachine } from '@lockstep/test/support/machine';
import type { Benchmark, WriteLine } from '../benchmark.ts';
import { findServerProgram } from '../cost/bench-cost.ts';
import { startPostgresql } from '../vault/bench-scenario.ts';
import { get, openHttpOperation } from './http-operation.ts';
import { measureIdleNodes, measureMemory, measureStart, type NodeFigure } from './measure-node.ts';
import { measureOperation, runBursts, type Subject } from './measure-operation.ts';
import { MeasuredServer } from './measured-server.ts';
import type { Operation } from './operation.ts';
import { type BareServer, startBareServer, startLockstepNode, startOpenBaoNode } from './start-servers.ts';
import { formatNodeFigures, formatOperations, type MeasuredRow, summarizeOperations } from './summary.ts';
import { accessOperations } from './table/access.ts';
import { clientOperations } from './table/clients.ts';
import { credentialOperations } from './table/credentials.ts';
import { kvOperations, warmUpOperations } from './table/kv.ts';
import { loginOperations } from './table/logins.ts';
import { pkiOperations } from './table/pki.ts';
import { snapshotOperation, systemOperations } from './table/system.ts';
import { transitOperations } from './table/transit.ts';

/**
 * The rows that leave leases and tokens come late, so that the periodic checks of those are not charged to other rows.
 * The snapshot comes last, so that it holds the data of all rows.
 */
const operations: readonly Operation[] = [
  ...systemOperations,
  ...kvOperations,
  ...transitOperations,
  ...pkiOperations,
  ...clientOperations,
  ...credentialOperations,
  ...accessOperations,
  ...loginOperations,
  snapshotOperation,
];
const rowNames = ['node-idle', 'node-start', 'node-memory', ...operations.map(({ name }) => name)];
const defaultWarmUpCount = 3_000;

export const operationsBenchmark: Benchmark = {
  usage: `  operations  CPU time and latency of each kind of operation, on one node of Lockstep and of OpenBao (needs Linux).
              Exits with 1 if a row is void because an operation failed
    --only A,B        the rows whose names start with one of these:
                      ${wrapText(rowNames.join(', '), 100).join(`\n${' '.repeat(22)}`)}
    --warm-up ${defaultWarmUpCount}    KV reads, and as many writes, on each server before the first row
    --scale 100       each row's number of operations, in percent
    --server REV      run the node and the CLI of a commit, or of a checkout in which \`npm run setup\` has run
    --bao bao         OpenBao's program
`,
  options: ['only', 'warm-up', 'scale', 'server', 'bao'],
  run: benchOperations,
};

async function benchOperations(args: BenchmarkArgs, report: WriteLine, print: WriteLine): Promise<object> {
  const isSelected = parseSelection(args);
  const warmUpCount = args.count('warm-up', defaultWarmUpCount, 1_000_000);
  const scalePercent = args.count('scale', 100, 10_000);
  const revision = args.has('server') ? args.text('server', '') : undefined;
  const programs = { lockstep: revision && findServerProgram(revision, report), bao: args.text('bao', 'bao') };

  await using running = new AsyncDisposableStack();
  let postgresql: Promise<DevPostgresql> | undefined;
  running.defer(() => postgresql?.then(({ stop }) => stop(), ignoreError));
  const openBao = running.use(await startOpenBaoNode(programs));
  const lockstep = running.use(await startLockstepNode(programs));
  const bare = running.use(await startBareServer(lockstep.folder));
  const pids = [lockstep.pid, openBao.pid];
  const node: NodeFigure[] = [];
  if (isSelected('node-idle')) node.push(...(await measureIdleNodes(pids)));
  if (isSelected('node-start')) node.push(await measureStart(programs));

  const getPostgresql = (): Promise<DevPostgresql> => (postgresql ??= startPostgresql());
  const servers = await Promise.all([lockstep, openBao].map((one) => MeasuredServer.open(one, getPostgresql)));
  const selected = operations.filter(({ name }) => isSelected(name));
  const warmUp = `${warmUpCount} KV reads and writes, then as many of each operation as are measured`;
  report(`warm-up: ${warmUp}`);
  for (const operation of selected.length === 0 ? [] : warmUpOperations) {
    using clients = new DisposableStack();
    await runBursts(await openSubjects(operation, servers, warmUpCount, clients), 0, warmUpCount);
  }
  const rows: MeasuredRow[] = [];
  const voided: { [name: string]: string } = {};
  for (const operation of selected) {
    const { name } = operation;
    const startedMs = performance.now();
    try {
      const row = await measureRow(operation, servers, bare, Math.ceil((operation.count * scalePercent) / 100));
      rows.push(row);
      const seconds = (performance.now() - startedMs) / 1_000;
      report(`${name}: ${(row.openbao.cpu_ms / row.lockstep.cpu_ms).toFixed(2)}, in ${seconds.toFixed(1)} s`);
    } catch (error) {
      voided[name] = getErrorMessage(error);
      process.exitCode = 1;
      report(`${name} is void: ${voided[name]}`);
    }
  }
  if (isSelected('node-memory')) node.push(measureMemory('node-memory', pids));

  const summary = summarizeOperations(rows);
  print(`A ratio is OpenBao's figure divided by the other's, so more is better.\nWarm-up: ${warmUp}.\n`);
  if (rows.length > 0) print(formatOperations(summary));
  if (node.length > 0) print(formatNodeFigures(node));
  for (const [name, reason] of Object.entries(voided)) print(`Void: ${name}: ${reason}`);
  const settings = { server: revision, openbao: openBao.version, warm_up: warmUp, scale_percent: scalePercent };
  return { bench: 'operations', ...settings, machine: describeMachine(), ...summary, node, void: voided };
}

const ignoreError = (): void => undefined;

function parseSelection(args: BenchmarkArgs): (name: string) => boolean {
  const prefixes = args.text('only', '').split(',');
  const unknown = prefixes.find((prefix) => !rowNames.some((name) => name.startsWith(prefix)));
  if (unknown !== undefined) throw new UsageError(`--only: no row's name starts with ${unknown}`);
  return (name) => prefixes.some((prefix) => name.startsWith(prefix));
}

async function measureRow(
  operation: Operation,
  servers: readonly MeasuredServer[],
  bareServer: BareServer,
  count: number,
): Promise<MeasuredRow> {
  using clients = new DisposableStack();
  const subjects = await openSubjects(operation, servers, 2 * count, clients);
  const { name, control } = operation;
  if (control !== undefined) {
    const request = { ...get(control.work), closesConnection: control.isNewConnection === true };
    const target = { address: bareServer.address, token: '', tls: { ca: servers[0]?.ca } };
    const client = clients.use(openHttpOperation(target, { request: () => request, expect: 200 }));
    subjects.push({ name: 'the bare server', pid: bareServer.pid, client });
  }
  const [lockstep, openbao, bare] = await measureOperation(subjects, count);
  if (lockstep === undefined || openbao === undefined) throw new Error('expected two servers');
  return { name, count, lockstep, openbao, bare };
}

async function openSubjects(
  operation: Operation,
  servers: readonly MeasuredServer[],
  total: number,
  clients: DisposableStack,
): Promise<Subject[]> {
  const subjects: Subject[] = [];
  for (const server of servers) {
    const { name, pid } = server.process;
    subjects.push({ name, pid, client: clients.use(await operation.open(server, total)) });
  }
  return subjects;
}
