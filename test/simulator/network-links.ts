import type { NodeId } from '@lockstep/contract/ids';
import type { InFlightFrame } from '@lockstep/core/peers/memory-peers.fixture';
import type { EventScheduler } from './event-scheduler.ts';
import type { SeededRandom } from './random.ts';
import { getRegionDelayMs } from './region-layout.ts';
import type { FaultAndLoadConfig } from './swarm.ts';
import type { SimulationTrace } from './trace.ts';
import type { NetworkFrameKind } from './instrumentation.ts';

/** Maximum extra delay of a late frame. Longer than an election. */
const lateMsMax = 2_000;

/**
 * Simulates partitions, latency and loss between nodes. A frame is dropped if its link is cut when it is sent or due to
 * arrive.
 */
export class NetworkLinks {
  swarm: FaultAndLoadConfig;
  readonly #scheduler: EventScheduler;
  readonly #random: SeededRandom;
  readonly #trace: SimulationTrace;
  readonly #onArrival: (to: NodeId, arrive: () => void) => void;
  readonly #cut = new Map<string, boolean>();
  readonly #lastArrival = new Map<string, number>();

  constructor(params: {
    readonly scheduler: EventScheduler;
    readonly random: SeededRandom;
    readonly trace: SimulationTrace;
    readonly swarm: FaultAndLoadConfig;
    readonly arrived: (to: NodeId, arrive: () => void) => void;
  }) {
    this.#scheduler = params.scheduler;
    this.#random = params.random;
    this.#trace = params.trace;
    this.#onArrival = params.arrived;
    this.swarm = params.swarm;
  }

  /** Cuts the link in one direction. */
  cut(from: NodeId, to: NodeId): void {
    this.#cut.set(linkKey(from, to), true);
  }

  reconnectAll(): void {
    this.#cut.clear();
  }

  transmit(delivery: InFlightFrame, kind: NetworkFrameKind): void {
    const { from, to } = delivery;
    if (this.#isCut(from, to) || this.#random.chance(this.swarm.lossProbability)) return;
    this.#send(delivery, kind);
    if (kind === 'raft' && this.#random.chance(this.swarm.duplicateProbability)) this.#send(delivery, kind);
  }

  #send(delivery: InFlightFrame, kind: NetworkFrameKind): void {
    const { from, to } = delivery;
    const isOrdered = kind === 'driver' || !this.swarm.isReordering;
    // If reordering is enabled, track the last arrival time separately for Raft and non-Raft messages. Only Raft
    // messages may be reordered.
    const name = this.swarm.isReordering ? `${linkKey(from, to)} ${kind}` : linkKey(from, to);
    let atMs = this.#scheduler.nowMs + this.#delay();
    if (this.swarm.regionSwitchMs !== undefined) atMs += getRegionDelayMs(from, to);
    if (isOrdered) atMs = Math.max(atMs, this.#lastArrival.get(name) ?? 0);
    this.#lastArrival.set(name, atMs);
    this.#scheduler.after(atMs - this.#scheduler.nowMs, () => {
      if (this.#isCut(from, to)) return;
      this.#trace.record(this.#scheduler.nowMs, 'arrive', from, to, delivery.bytes);
      this.#onArrival(to, delivery.arrive);
    });
  }

  #delay(): number {
    const { delayMs, lateProbability: lateShare } = this.swarm;
    const late = this.#random.chance(lateShare) ? this.#random.between(0, lateMsMax) : 0;
    return delayMs.min + this.#random.exponential(delayMs.meanExtra) + late;
  }

  #isCut(from: NodeId, to: NodeId): boolean {
    return this.#cut.get(linkKey(from, to)) === true;
  }
}

function linkKey(from: NodeId, to: NodeId): string {
  return `${from}>${to}`;
}
