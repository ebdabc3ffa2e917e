import type { NodeId } from '@lockstep/contract/ids';
import type { MemoryNetwork } from '@lockstep/core/peers/memory-peers.fixture';
import type { EventScheduler } from './event-scheduler.ts';
import type { SeededRandom } from './random.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { FaultAndLoadConfig } from './swarm.ts';
import type { SimulationTrace } from './trace.ts';
import type { NetworkLinks } from './network-links.ts';

/** Maximum wall clock jump in either direction. */
const clockJumpMsMax = 120_000;
/** Size of a step that all nodes take together, as with a wrong time source. */
const sharedClockStepMs = 365 * 86_400_000;
/** Mean time for which a node stays sick. It spans several membership changes and transfers. */
const sicknessMs = 6_000;

export interface FaultInjectorOptions {
  readonly scheduler: EventScheduler;
  readonly random: SeededRandom;
  readonly trace: SimulationTrace;
  readonly nodes: () => readonly SimulatedNode[];
  readonly links: NetworkLinks;
  readonly network: MemoryNetwork;
  readonly swarm: FaultAndLoadConfig;
}

type FaultKind = keyof FaultAndLoadConfig['every'];

/** Injects each kind of fault at its own rate until stopped, and schedules the recovery from each. */
export class FaultInjector {
  readonly #options: FaultInjectorOptions;
  #isStopped = false;

  constructor(options: FaultInjectorOptions) {
    this.#options = options;
  }

  /** Starts injecting. Each fault kind has its own random generator, so disabling one does not affect the others. */
  start(): void {
    const { random, swarm } = this.#options;
    for (const kind of Object.keys(swarm.every) as FaultKind[]) this.#schedule(kind, random.fork());
  }

  stop(): void {
    this.#isStopped = true;
  }

  #schedule(kind: FaultKind, random: SeededRandom): void {
    const { scheduler, swarm, trace } = this.#options;
    const meanMs = swarm.every[kind];
    if (meanMs === 0) return;
    scheduler.after(random.exponential(meanMs), () => {
      if (this.#isStopped) return;
      trace.record(scheduler.nowMs, kind);
      this.#inject(kind, random);
      this.#schedule(kind, random);
    });
  }

  #inject(kind: FaultKind, random: SeededRandom): void {
    const { network, swarm } = this.#options;
    const nodes = this.#options.nodes();
    const node = this.#pickTarget(random);
    switch (kind) {
      case 'partition':
        return this.#partition(random);
      case 'disconnect':
        return network.disconnect(node.id, random.pick(nodes).id);
      case 'crash':
        return this.#crash(node, random);
      case 'crashInWrite':
        node.crashInNextWrite();
        return this.#scheduleRecovery(random, swarm.downMs + 500, () => node.start());
      case 'crashAll':
        for (const item of nodes) this.#crash(item, random);
        return;
      case 'pause':
        node.pause();
        return this.#scheduleRecovery(random, swarm.pauseMs, () => node.resume());
      case 'crashAtEffect':
        return node.crashAtEffect(1 + random.below(40));
      case 'failWrite':
        return node.failNextWrite();
      case 'slowDisk':
        node.disk.latencyFactor = random.pick([20, 100, 1_000]);
        return this.#scheduleRecovery(random, 3_000, () => {
          node.disk.latencyFactor = 1;
        });
      case 'stallDisk':
        node.disk.stall();
        return this.#scheduleRecovery(random, swarm.stallMs, () => node.disk.resume());
      case 'clockJump':
        return this.#jumpClocks(node, random);
      case 'compact':
        node.consensus?.compactNow();
        return;
      case 'fullDisk':
        node.freeSpace = random.pick(['low', 'full', 'exhausted'] as const);
        return this.#scheduleRecovery(random, swarm.stallMs, () => {
          node.freeSpace = 'ok';
        });
      case 'seal':
        node.seal();
        return this.#scheduleRecovery(random, 3_000, () => node.unseal());
      case 'transfer':
        for (const item of nodes) item.consensus?.transferLeader(random.chance(0.5) ? node.id : undefined);
        return;
      case 'campaign':
        return this.#pickCandidate(random).campaign();
      case 'sickness':
        return this.#makeSick(random.pick(nodes), random);
      default:
        kind satisfies never;
    }
  }

  #makeSick(node: SimulatedNode, random: SeededRandom): void {
    const sickness = random.pick(['full', 'exhausted', 'corrupt'] as const);
    if (sickness === 'corrupt') node.setCorrupt(true);
    else node.freeSpace = sickness;
    this.#scheduleRecovery(random, sicknessMs, () => {
      node.setCorrupt(false);
      node.freeSpace = 'ok';
    });
  }

  #jumpClocks(target: SimulatedNode, random: SeededRandom): void {
    if (random.chance(0.5)) return target.jumpClock(random.between(-clockJumpMsMax, clockJumpMsMax));
    const nodes = [...this.#options.nodes()];
    const stepMs = random.pick([-sharedClockStepMs, sharedClockStepMs]);
    for (const node of nodes) node.jumpClock(stepMs);
    this.#scheduleRecovery(random, 5_000, () => {
      for (const node of nodes) node.jumpClock(-stepMs);
    });
  }

  /** Picks a node, preferring a leader half of the time, because most bugs appear when leadership changes. */
  #pickTarget(random: SeededRandom): SimulatedNode {
    const nodes = this.#options.nodes();
    const leaders = nodes.filter((node) => node.consensus?.load().raft.role === 'leader');
    return random.pick(leaders.length > 0 && random.chance(0.5) ? leaders : nodes);
  }

  /**
   * Picks a node to start an election. Prefers a voter that is being removed, to test a leader that must complete its
   * own removal.
   */
  #pickCandidate(random: SeededRandom): SimulatedNode {
    const leaving = this.#options.nodes().filter((node) => {
      const { voters = [], votersOutgoing = [] } = node.consensus?.status().raft.membership ?? {};
      return votersOutgoing.includes(node.id) && !voters.includes(node.id);
    });
    return leaving.length > 0 ? random.pick(leaving) : this.#pickTarget(random);
  }

  #crash(node: SimulatedNode, random: SeededRandom): void {
    node.crash();
    this.#scheduleRecovery(random, this.#options.swarm.downMs, () => node.start());
  }

  #scheduleRecovery(random: SeededRandom, meanMs: number, recover: () => void): void {
    this.#options.scheduler.after(random.exponential(meanMs), recover);
  }

  #partition(random: SeededRandom): void {
    const { links, swarm, trace, scheduler } = this.#options;
    links.reconnectAll();
    for (const [from, to] of this.#pickLinksToCut(random)) links.cut(from, to);
    this.#scheduleRecovery(random, swarm.partitionMs, () => {
      trace.record(scheduler.nowMs, 'reconnect');
      links.reconnectAll();
    });
    if (random.chance(0.5))
      for (const [from, to] of this.#pickLinksToCut(random)) this.#options.network.disconnect(from, to);
  }

  /**
   * Generates a random partition: two halves, an isolated node, one-way isolation, bridged halves or arbitrary links.
   */
  #pickLinksToCut(random: SeededRandom): [NodeId, NodeId][] {
    const ids = this.#options.nodes().map((node) => node.id);
    const victim = this.#pickTarget(random).id;
    const half = new Set(ids.filter(() => random.chance(0.5)));
    const shape = random.pick(['halves', 'alone', 'deaf', 'mute', 'bridge', 'any'] as const);
    const isCut = (from: NodeId, to: NodeId): boolean => {
      switch (shape) {
        case 'halves':
          return half.has(from) !== half.has(to);
        case 'alone':
          return from === victim || to === victim;
        case 'deaf':
          return to === victim;
        case 'mute':
          return from === victim;
        case 'bridge':
          return from !== victim && to !== victim && half.has(from) !== half.has(to);
        case 'any':
          return random.chance(0.3);
        default:
          return shape satisfies never;
      }
    };
    return ids.flatMap((from) =>
      ids.filter((to) => to !== from && isCut(from, to)).map((to): [NodeId, NodeId] => [from, to]),
    );
  }
}
