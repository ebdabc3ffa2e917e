import { openClient } from '@lockstep/client/grpc-client';
import { type LoadOutcome, type LoadResult, runLoad } from '../load.ts';
import type { Door } from '@lockstep/test/support/pki-cluster';
import { GrpcSender } from './grpc-sender.ts';
import type { RunningTarget } from '@lockstep/test/support/targets/running-target';
import type { Requests } from './scenarios.ts';
import { HttpSender, Refusals, type Sender } from './sender.ts';
import type { Target } from '@lockstep/test/support/targets/target';

export interface Shape {
  /** How many clients ask at once; over HTTP each has a connection of its own, over gRPC they share one to each node. */
  readonly connections: number;
  readonly door: Door;
  /** Requests a second in an open loop; undefined is a closed one. */
  readonly perSecond?: number | undefined;
}

/** What becomes of each request, for who wants to know more than the counts. */
export type Observer = (worker: number, outcome: LoadOutcome, sentMs: number) => void;

/** Clients of one target, which ask it for what a scenario says. */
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
  if (cluster === undefined) throw new Error(`${target.name} has no gRPC door`);
  const addresses = cluster.nodes.map((node) => node.grpc);
  return addresses.map((_, first) => {
    const inTurn = [...addresses.slice(first), ...addresses.slice(0, first)];
    const client = openClient({ addresses: inTurn, caFile: cluster.files.caFile, idempotencyKeys: 'none' });
    return new GrpcSender(client, refusals);
  });
}
