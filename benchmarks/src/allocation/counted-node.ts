import { readFileSync } from 'node:fs';
import { reservePorts } from '@lockstep/test/support/cluster/ports';
import { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import { withBenchmarkScenarios } from '../vault/bench-scenario.ts';
import type { RequestFactory } from '../vault/scenarios.ts';
import { FailureCounts, HttpSender } from '../vault/sender.ts';
import type { CountKind } from './counter.ts';
import { setUpServiceRequests } from './service-requests.ts';

export const countedRequests = [
  'kv-read',
  'kv-write',
  'pki-issue',
  'approle-login',
  'service-login',
  'x509-svid',
  'jwt-svid',
] as const;
export type CountedRequest = (typeof countedRequests)[number];

export interface CountedNode {
  /** Sends `total` requests without counting. Like `count`, it throws if one fails. */
  readonly warmUp: (request: CountedRequest, total: number) => Promise<void>;
  /** Returns the JSON of what the node counted during `total` requests. */
  readonly count: (kind: CountKind, request: CountedRequest, total: number) => Promise<string>;
}

export interface CountedNodeOptions {
  readonly connections: number;
  /** Whether to stop Raft's ticks and the background jobs after the setup. */
  readonly stopsTimers: boolean;
  readonly nodeArguments: readonly string[];
  /** The `main.ts` of another build. */
  readonly program?: string | undefined;
}

/** Runs one node process with `counter.ts`, TLS and a file audit device, and without request workers. */
export async function withCountedNode<T>(
  { connections, stopsTimers, nodeArguments, program }: CountedNodeOptions,
  use: (node: CountedNode) => Promise<T>,
): Promise<T> {
  const { http: port } = await reservePorts();
  const counter = new URL(`./counter.ts?port=${port}`, import.meta.url);
  const options = { program, nodeArguments: [...nodeArguments, '--import', counter.href] };
  await using cluster = await TestCluster.start({ ...options, hasTls: true, workers: 0 });
  const ca = readFileSync(cluster.caFile, 'utf8');
  const target: BenchmarkTarget = { name: 'Lockstep', addresses: [cluster.first.http], ca, token: cluster.rootToken };
  const service = await setUpServiceRequests(cluster.first);
  const failures = new FailureCounts();
  const senders = Array.from({ length: connections }, () => new HttpSender(target, 0, failures));
  const callCounter = async (path: string): Promise<string> => (await fetch(`http://127.0.0.1:${port}/${path}`)).text();
  return await withBenchmarkScenarios(
    target,
    ['kv-read', 'kv-write', 'pki-issue', 'approle-login'],
    async (getRequests) => {
      const factories: Record<CountedRequest, RequestFactory> = {
        // With few secrets, a short warm-up fills the caches, and the lists of versions.
        'kv-read': (n) => getRequests('kv-read')(n % 10),
        'kv-write': (n) => ({ ...getRequests('kv-write')(n), path: getRequests('kv-write')(n % 2).path }),
        'pki-issue': getRequests('pki-issue'),
        'approle-login': getRequests('approle-login'),
        ...service.factories,
      };
      let sent = 0;
      const send = async (request: CountedRequest, total: number): Promise<void> => {
        const last = sent + total;
        const sendAll = async (sender: HttpSender): Promise<void> => {
          while (sent < last)
            if ((await sender.send(factories[request](sent++))) !== 'applied')
              throw new Error(`${request}: a request failed: ${JSON.stringify(failures.toJson())}`);
        };
        await Promise.all(senders.map(sendAll));
      };
      const warmUp: CountedNode['warmUp'] = async (request, total) => {
        if (request === 'service-login') await service.renewJwt();
        await send(request, total);
      };
      const count: CountedNode['count'] = async (kind, request, total) => {
        await callCounter(kind);
        await send(request, total);
        return await callCounter('stop');
      };
      if (stopsTimers) await callCounter('stop-timers');
      try {
        return await use({ warmUp, count });
      } finally {
        for (const sender of senders) sender.close();
      }
    },
  );
}
