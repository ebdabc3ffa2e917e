import { openClient } from '@lockstep/client/grpc-client';
import { type LoadOutcome, type LoadResult, runLoad } from '../load.ts';
import type { Door } from '@lockstep/test/support/pki-cluster';
import { GrpcSender } from './grpc-sender.ts';
import type { RunningTarget } from '@lockstep/test/support/targets/running-target';
import type { Requests } from './scenarios.ts';
import { HttpSender, Refusals, type Sender } from './sender.ts';
import type { Target } from '@lockstep/test/support/targets/target';

export interface Shape {
  /** Number of concurrent clients. HTTP clients have one connection each, and gRPC clients share one per node. */
  readonly connections: number;
  readonly door: Door;
  /** Request rate for an open loop, or undefined for a closed loop. */
  readonly perSecond?: number | undefined;
}

/** Callback invoked with the outcome of each request. */
export type Observer = (worker: number, outcome: LoadOutcome, sentMs: number) => void;

/** A pool of clients that send a scenario's requests to one target. */
export class Clients {
  readonly refusals: Refusals = new Refusals();
  readonly #senders: readonly Sender[];
  readonly #requests: Requests;
  readonly #perSecond: number | undefined;
  #sent = 0;

  constructor(target: Target | RunningTarget, requests: Requests, { connections, door, perSecond }: Shape) {
    this.#requests = requests;
    this.#perSecond = perSecond;
    const shared = door === 'grpc' ? grpcSenders(target, this.refusals) : [];
    this.#senders = Array.from(
      { length: connections },
      (_, at) => shared[at % shared.length] ?? new HttpSender(target, at, this.refusals),
    );
  }

  async run(ms: number, observe: Observer = () => undefined): Promise<LoadResult> {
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

function grpcSenders(target: Target | RunningTarget, refusals: Refusals): readonly Sender[] {
  const cluster = 'cluster' in target ? target.cluster : undefined;
  if (cluster === undefined) throw new Error(`${target.name} has no gRPC listener`);
  const addresses = cluster.nodes.map((node) => node.grpc);
  return addresses.map((_, first) => {
    const inTurn = [...addresses.slice(first), ...addresses.slice(0, first)];
    const client = openClient({ addresses: inTurn, caFile: cluster.files.caFile, idempotencyKeys: 'none' });
    return new GrpcSender(client, refusals);
  });
}
