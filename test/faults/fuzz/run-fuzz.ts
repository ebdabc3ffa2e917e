import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { FuzzGenerator } from './fuzz-generator.ts';
import { type FuzzExchange, formatFuzzExchange } from './exchange.ts';
import { generateHttp2Exchange } from './http2-exchange.ts';
import { generateHttpExchange } from './http-exchange.ts';
import { engineMountRequests } from './routes.ts';
import { loadPeerTlsContext, sendFuzzExchange } from './send-exchange.ts';

export interface FuzzOptions {
  readonly nodes: number;
  readonly seconds: number;
  readonly seed: number;
  /** Range of fuzz inputs to send, by number. Used to reproduce a failure. */
  readonly turns: { readonly from: number; readonly to: number };
}

export interface FuzzOutcome {
  readonly sent: number;
  readonly failures: readonly string[];
}

/** Concurrent connections: enough to keep a node busy, but few enough to identify the one that crashed it. */
const concurrency = 16;
/** Log events that indicate a bug, even if the client only sees "internal error". */
const faultEvents = new Set(['fatal', 'listener-fault', 'request-fault']);

/** Sends malformed traffic to every port of a cluster. Reports a failure if a node exits or logs an internal error. */
export async function runFuzz(options: FuzzOptions, report: (line: string) => void): Promise<FuzzOutcome> {
  await using cluster = await TestCluster.start({ nodes: options.nodes, hasTls: true, hasKv: true });
  const failures: string[] = [];
  for (const node of cluster.nodes)
    node.process.onUnexpectedExit((code, signal) => failures.push(`${node.name} ended (${signal ?? `exit ${code}`})`));
  for (const { path, data } of engineMountRequests)
    await (await cluster.waitForLeader()).call('POST', path, { body: data });
  const recent = new Map<number, string>();
  const sent = await sendAll(cluster, options, { failures, recent });
  for (const node of cluster.nodes) if (node.process.isRunning) await node.waitUntilReady();
  failures.push(...cluster.nodes.flatMap(readInternalErrors));
  if (failures.length > 0) {
    cluster.keep();
    const file = join(cluster.directory, 'last-exchanges');
    writeFileSync(file, [...recent].map(([turn, text]) => `${turn} ${text}\n`).join(''));
    report(`the last exchanges are in ${file}`);
  }
  return { sent, failures };
}

async function sendAll(
  cluster: TestCluster,
  { seconds, seed, turns }: FuzzOptions,
  { failures, recent }: { readonly failures: readonly string[]; readonly recent: Map<number, string> },
): Promise<number> {
  const until = performance.now() + seconds * 1000;
  let next = turns.from;
  const { first } = cluster;
  const member = loadPeerTlsContext(first);
  const others = cluster.nodes.filter((node) => node !== first);
  const sendSome = async (): Promise<void> => {
    while (next <= turns.to && performance.now() < until && failures.length === 0) {
      const turn = next++;
      const generator = new FuzzGenerator(seed, turn);
      const exchange = generateExchange(generator, cluster.rootToken);
      recent.set(turn, formatFuzzExchange(exchange));
      recent.delete(turn - 4 * concurrency);
      // Never send peer traffic to the first node, because the fuzzer uses that node's TLS key to impersonate it.
      await sendFuzzExchange(
        generator.pick(exchange.port === 'peer' && others.length > 0 ? others : cluster.nodes),
        exchange,
        member,
      );
    }
  };
  await Promise.all(Array.from({ length: concurrency }, sendSome));
  return next - turns.from;
}

function generateExchange(generator: FuzzGenerator, token: string): FuzzExchange {
  const port = generator.pick(['http', 'http', 'grpc', 'grpc', 'peer'] as const);
  return port === 'http' ? generateHttpExchange(generator, token) : generateHttp2Exchange(generator, port, token);
}

/** Returns up to ten distinct internal errors from a node's log. */
export function readInternalErrors(node: TestNode): readonly string[] {
  const seen = new Map<string, string>();
  for (const line of node.logged.split('\n')) {
    const event = /"event":"([a-z-]+)"/.exec(line)?.[1];
    if (event === undefined || !faultEvents.has(event)) continue;
    const kind = `${event} ${/"(?:error|message|stack)":"((?:[^"\\]|\\.){0,300})/.exec(line)?.[1] ?? ''}`;
    if (!seen.has(kind)) seen.set(kind, `${node.name}: ${line.slice(0, 1500)}`);
  }
  return [...seen.values()].slice(0, 10);
}
