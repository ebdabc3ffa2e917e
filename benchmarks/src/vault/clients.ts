import { openClient } from '@lockstep/client/grpc-client';
import { openHttpClient } from '@lockstep/client/http-client';
import { type LoadOutcome, type LoadResult, runLoad } from '../load.ts';
import type { Transport } from '@lockstep/test/support/pki-cluster';
import { ClientSender } from './client-sender.ts';
import type { RunningBenchmarkCluster } from '@lockstep/test/support/targets/running-target';
import type { RequestFactory } from './scenarios.ts';
import { HttpSender, FailureCounts, type RequestSender } from './sender.ts';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';

export interface LoadClientOptions {
  /**
   * Number of concurrent clients. HTTP clients have one connection each, and the others share one TypeScript client per
   * node.
   */
  readonly connections: number;
  /** `client` is the TypeScript client over HTTP. Like the gRPC client, it combines concurrent calls into batches. */
  readonly transport: Transport | 'client';
  /** Limits the number of TypeScript clients. */
  readonly clientCount?: number | undefined;
  /** Fixed request rate. If undefined, each client sends its next request when the previous one completes. */
  readonly perSecond?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Callback invoked with the outcome of each request. */
export type RequestOutcomeCallback = (worker: number, outcome: LoadOutcome, sentMs: number) => void;

/** A pool of clients that send a scenario's requests to one target. */
export class LoadClientPool {
  readonly refusals: FailureCounts = new FailureCounts();
  readonly #senders: readonly RequestSender[];
  readonly #requests: RequestFactory;
  readonly #schedule: Pick<LoadClientOptions, 'perSecond' | 'signal'>;
  #sent = 0;

  constructor(
    target: BenchmarkTarget | RunningBenchmarkCluster,
    requests: RequestFactory,
    { connections, transport, clientCount, perSecond, signal }: LoadClientOptions,
  ) {
    this.#requests = requests;
    this.#schedule = { perSecond, signal };
    const shared =
      transport === 'http' ? [] : createClientSenders(target, transport, this.refusals).slice(0, clientCount);
    this.#senders = Array.from(
      { length: connections },
      (_, at) => shared[at % shared.length] ?? new HttpSender(target, at, this.refusals),
    );
  }

  async run(ms: number, observe: RequestOutcomeCallback = () => undefined): Promise<LoadResult> {
    return await runLoad({
      workers: this.#senders.length,
      ms,
      ...this.#schedule,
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

  [Symbol.dispose](): void {
    this.close();
  }
}

function createClientSenders(
  target: BenchmarkTarget | RunningBenchmarkCluster,
  transport: 'grpc' | 'client',
  refusals: FailureCounts,
): readonly RequestSender[] {
  const nodes = 'cluster' in target ? target.cluster.nodes : [];
  const addresses = transport === 'grpc' ? nodes.map((node) => node.grpc) : target.addresses;
  const trust = target.ca === undefined ? {} : { caPem: target.ca };
  const open = transport === 'grpc' ? openClient : openHttpClient;
  return addresses.map((_, first) => {
    const inTurn = [...addresses.slice(first), ...addresses.slice(0, first)];
    return new ClientSender(open({ addresses: inTurn, ...trust, idempotencyKeys: 'none' }), refusals);
  });
}
