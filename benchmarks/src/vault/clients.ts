import { openClient } from '@lockstep/client/grpc-client';
import { type LoadOutcome, type LoadResult, runLoad } from '../load.ts';
import type { Transport } from '@lockstep/test/support/pki-cluster';
import { GrpcSender } from './grpc-sender.ts';
import type { RunningBenchmarkCluster } from '@lockstep/test/support/targets/running-target';
import type { RequestFactory } from './scenarios.ts';
import { HttpSender, FailureCounts, type RequestSender } from './sender.ts';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';

export interface LoadClientOptions {
  /** Number of concurrent clients. HTTP clients have one connection each, and gRPC clients share one per node. */
  readonly connections: number;
  readonly transport: Transport;
  /** Fixed request rate. If undefined, each client sends its next request when the previous one completes. */
  readonly perSecond?: number | undefined;
}

/** Callback invoked with the outcome of each request. */
export type RequestOutcomeCallback = (worker: number, outcome: LoadOutcome, sentMs: number) => void;

/** A pool of clients that send a scenario's requests to one target. */
export class LoadClientPool {
  readonly refusals: FailureCounts = new FailureCounts();
  readonly #senders: readonly RequestSender[];
  readonly #requests: RequestFactory;
  readonly #perSecond: number | undefined;
  #sent = 0;

  constructor(
    target: BenchmarkTarget | RunningBenchmarkCluster,
    requests: RequestFactory,
    { connections, transport, perSecond }: LoadClientOptions,
  ) {
    this.#requests = requests;
    this.#perSecond = perSecond;
    const shared = transport === 'grpc' ? createGrpcSenders(target, this.refusals) : [];
    this.#senders = Array.from(
      { length: connections },
      (_, at) => shared[at % shared.length] ?? new HttpSender(target, at, this.refusals),
    );
  }

  async run(ms: number, observe: RequestOutcomeCallback = () => undefined): Promise<LoadResult> {
    return await runLoad({
      workers: this.#senders.length,
      ms,
      perSecond: this.#perSecond,
      send: async (worker) => {
        const sentMs = performance.now();
        this.#sent += 1;
        const outcome = (await this.#senders[worker]?.send(this.#requests(this.#sent))) ?? 'refused';
        observe(worker, outcome, sentMs);
        return outcome;
      },
    });
  }

  close(): void {
    for (const sender of this.#senders) sender.close();
  }
}

function createGrpcSenders(
  target: BenchmarkTarget | RunningBenchmarkCluster,
  refusals: FailureCounts,
): readonly RequestSender[] {
  const cluster = 'cluster' in target ? target.cluster : undefined;
  if (cluster === undefined) throw new Error(`${target.name} has no gRPC listener`);
  const addresses = cluster.nodes.map((node) => node.grpc);
  return addresses.map((_, first) => {
    const inTurn = [...addresses.slice(first), ...addresses.slice(0, first)];
    const client = openClient({ addresses: inTurn, caFile: cluster.caFile, idempotencyKeys: 'none' });
    return new GrpcSender(client, refusals);
  });
}
