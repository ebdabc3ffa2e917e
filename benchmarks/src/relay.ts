// Compares pgbench through the database relay with a direct connection.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { createRole, prepareCluster, startTlsPostgresql } from '@lockstep/test/relay/relay.fixture';
import { type Benchmark, BenchmarkError, type WriteLine } from './benchmark.ts';

export const relayBenchmark: Benchmark = {
  usage: `  relay       pgbench's read-only script, directly and through lockstep relay, with TLS to the server (needs Linux and pgbench)
    --connections 500  connections of the last round; the earlier rounds have 1 and 16
    --queries 50000    queries in each round
`,
  options: ['connections', 'queries'],
  run: (args, report) =>
    benchRelay(args.count('connections', 500, 2_000), args.count('queries', 50_000, 10_000_000), report),
};

const cli = join(import.meta.dirname, '../../scripts/bundle/cli.cjs');

async function benchRelay(connectionsMax: number, queries: number, report: WriteLine): Promise<object> {
  await using stack = new AsyncDisposableStack();
  const database = stack.adopt(await startTlsPostgresql(), (started) => started.stop());
  await database.query(`ALTER SYSTEM SET max_connections = ${2 * connectionsMax + 20}`);
  await database.process.crash('SIGINT');
  // The test server logs every statement, unless a role says otherwise.
  await database.query(`ALTER ROLE ALL SET log_statement = none; GRANT CREATE ON SCHEMA public TO lockstep`);
  const { username, password } = database.admin;
  const directUrl = `postgresql://${username}:${password}@127.0.0.1:${database.port}/postgres?sslmode=require`;
  await promisify(execFile)('pgbench', ['--initialize', directUrl]);
  await database.query('GRANT SELECT ON ALL TABLES IN SCHEMA public TO PUBLIC');

  const node = stack.adopt(await startTestNode(), (started) => started.close());
  await prepareCluster(node.client);
  const { url, pid } = await startRelay(stack, node, await createRole(node.client, database.connection));
  const rounds = [];
  for (const connections of [1, 16, connectionsMax]) {
    report(`${connections} connections`);
    const direct = await runPgbench(directUrl, connections, queries);
    const cpuBefore = readCpuSeconds(pid) ?? 0;
    const relayed = await runPgbench(url, connections, queries);
    // This includes the logins.
    const cpuMs = 1_000 * ((readCpuSeconds(pid) ?? 0) - cpuBefore);
    const relay = { cpu_ms_per_query: Number((cpuMs / relayed.queries).toFixed(3)), peak_memory_mib: readPeakMib(pid) };
    rounds.push({ connections, direct, relayed, relay });
  }
  return { rounds };
}

async function startRelay(stack: AsyncDisposableStack, node: TestNode, path: string) {
  const env = { LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken };
  const child = spawn(process.execPath, [cli, 'relay', path], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  stack.defer(async () => {
    child.kill();
    await exited;
  });
  for await (const url of createInterface({ input: child.stdout })) return { url, pid: child.pid ?? 0 };
  throw new BenchmarkError('the relay did not start');
}

async function runPgbench(url: string, connections: number, queries: number) {
  // A time limit would include the logins, which take seconds for many connections.
  const options = [
    '--select-only',
    '--no-vacuum',
    `--client=${connections}`,
    `--transactions=${Math.ceil(queries / connections)}`,
  ];
  const { stdout } = await promisify(execFile)('pgbench', [...options, url]);
  const find = (pattern: RegExp): number => Number(pattern.exec(stdout)?.[1]);
  return {
    queries: find(/actually processed: (\d+)/),
    queries_per_second: find(/tps = (\d+)/),
    mean_latency_ms: find(/latency average = ([\d.]+)/),
  };
}

function readPeakMib(pid: number): number {
  return Math.round(Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1_024);
}
