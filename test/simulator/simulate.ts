import { NodeId } from '@lockstep/contract/ids';
import type { NodeOptions } from '@lockstep/core/node-options';
import { MemoryNetwork } from '@lockstep/core/peers/memory-peers.fixture';
import { EventScheduler } from './event-scheduler.ts';
import { InvariantChecker } from './check/checker.ts';
import { type RaftObserver, observeRaftInstances } from './check/observe-core.ts';
import { SickVoterChecker } from './check/sick-voters.ts';
import { SimulatedClients } from './clients.ts';
import { formatRaftReady } from './describe.ts';
import { FaultInjector } from './faults.ts';
import { clearFaultsAndAssertRecovery } from './heal.ts';
import { checkHistoryLinearizability } from './history.ts';
import { eventsPerSimulationMax } from './limits.ts';
import { SimulatedOperators } from './operators.ts';
import { SeededRandom } from './random.ts';
import { SimulatedRegions } from './regions.ts';
import { RestoreWorkload } from './restores.ts';
import { SimulatedServers } from './servers.ts';
import { type FaultAndLoadOverrides, simplifyFaultAndLoadConfig } from './simplify.ts';
import { SimulatedNode, type SimulatedNodeOptions, type NodeContext } from './simulated-node.ts';
import { createTracedRaftFactory } from './state-trace/traced-cores.ts';
import { generateFaultAndLoadConfig, getRaftLimits, type FaultAndLoadConfig } from './swarm.ts';
import { SimulationTrace } from './trace.ts';
import { uniqueValueRegisterModel } from './versioned-register.ts';
import { assertInvariant, InvariantViolation } from './violation.ts';
import { NetworkLinks } from './network-links.ts';
import type { NetworkFrameKind } from './instrumentation.ts';

export interface SimulationOptions {
  readonly seed: number;
  /** Simulated seconds of fault injection, excluding the convergence phase. Defaults to 60. */
  readonly seconds?: number;
  /** Initial cluster size. Derived from the seed by default. */
  readonly nodes?: number;
  /** Faults to disable and load to reduce. None by default. */
  readonly simplified?: FaultAndLoadOverrides;
  /** Overrides the configuration derived from the seed. */
  readonly swarm?: FaultAndLoadConfig;
  /** More options for every node's driver. */
  readonly nodeOptions?: Partial<NodeOptions>;
  /** Called with each trace line. */
  readonly watch?: (line: string) => void;
  /** Enables tracing for etcd's TLA+ specification. Called with each JSON line. */
  readonly stateTrace?: (line: string) => void;
}

export interface SimulationResult {
  readonly seed: number;
  readonly nodes: number;
  /** The violated invariant, or undefined if the run passed. */
  readonly failure: { readonly rule: string; readonly message: string; readonly atMs: number } | undefined;
  readonly traceHash: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly elections: number;
  readonly committed: number;
  readonly crashes: number;
  readonly snapshotsInstalled: number;
  /** Number of committed membership changes. */
  readonly membershipChanges: number;
  readonly counts: SimulatedClients['counts'];
}

/** Simulates one cluster deterministically from a seed: injects faults, then removes them and checks convergence. */
export function simulate(options: SimulationOptions): SimulationResult {
  const cluster = new SimulatedCluster(options);
  const unobserve = observeRaftInstances(cluster.observer);
  try {
    return cluster.run((options.seconds ?? 60) * 1000);
  } finally {
    unobserve();
  }
}

/** Returns the fault and load configuration derived from the options. */
export function getFaultAndLoadConfig({ seed, nodes, simplified = {} }: SimulationOptions): FaultAndLoadConfig {
  return simplifyFaultAndLoadConfig(generateFaultAndLoadConfig(new SeededRandom(seed).fork(), nodes), simplified);
}

export class SimulatedCluster {
  readonly scheduler: EventScheduler = new EventScheduler();
  readonly checker: InvariantChecker;
  /** All nodes created so far, in ID order. */
  readonly nodes: SimulatedNode[] = [];
  readonly clients: SimulatedClients;
  readonly servers: SimulatedServers;
  readonly links: NetworkLinks;
  readonly random: SeededRandom;
  readonly trace: SimulationTrace;
  swarm: FaultAndLoadConfig;
  readonly #seed: number;
  readonly operators: SimulatedOperators;
  readonly regions: SimulatedRegions | undefined;
  readonly #faults: FaultInjector;
  readonly #restores: RestoreWorkload | undefined;
  readonly #context: NodeContext;
  readonly #sickVoters = new SickVoterChecker(this);
  #activeNode: NodeId | undefined;
  #frameKind: NetworkFrameKind = 'driver';
  #events = 0;
  #crashes = 0;
  #installs = 0;

  constructor(options: SimulationOptions) {
    this.#seed = options.seed;
    this.trace = new SimulationTrace(options.watch);
    this.random = new SeededRandom(options.seed);
    this.swarm = options.swarm ?? getFaultAndLoadConfig(options);
    // Discard the first forked random generator, because `getFaultAndLoadConfig` has already used the same sequence.
    this.random.fork();
    const { scheduler, trace, swarm } = this;
    // The shortest election timeout, minus a 1 ms margin for event loop delay and rounding.
    const quietMs = (swarm.electionTicks - 1) * swarm.tickMs - 1;
    this.checker = new InvariantChecker({
      nowMs: () => scheduler.nowMs,
      quietMs,
      limits: getRaftLimits(swarm),
    });
    const arrived = (to: NodeId, arrive: () => void): void => this.nodes[to - 1]?.deliver(arrive);
    this.links = new NetworkLinks({ scheduler, random: this.random.fork(), trace, swarm, arrived });
    const network = new MemoryNetwork((delivery) => this.links.transmit(delivery, this.#frameKind));
    this.regions = swarm.regionSwitchMs === undefined ? undefined : new SimulatedRegions(this, this.random.fork());
    this.#context = this.#createContext(network, options);
    const { committed } = this.checker;
    this.#bootstrap(swarm.nodes);
    const nodes = (): readonly SimulatedNode[] => this.nodes;
    this.servers = new SimulatedServers(committed);
    this.clients = new SimulatedClients({ scheduler, random: this.random.fork(), trace, servers: this.servers, nodes });
    this.operators = new SimulatedOperators({
      scheduler,
      random: this.random.fork(),
      trace,
      committed,
      nodes,
      newNode: (id) => this.#startJoiningNode(id),
    });
    // Create the restore workload only if it is enabled. Its `random.fork()` call changes all later random values.
    const { clients } = this;
    this.#restores =
      swarm.restoreMs === 0
        ? undefined
        : new RestoreWorkload({ scheduler, random: this.random.fork(), clients, nodes, swarm });
    this.#faults = new FaultInjector({
      scheduler,
      random: this.random.fork(),
      trace,
      nodes,
      links: this.links,
      network,
      swarm,
    });
  }

  /** Observer that forwards the active node's Raft calls to the trace and the checker. */
  get observer(): RaftObserver {
    return {
      onReady: (ready) => {
        const id = this.#activeNode;
        if (id === undefined) return;
        this.trace.annotate(this.scheduler.nowMs, () => {
          const text = formatRaftReady(ready);
          return text === undefined ? undefined : `n${id} ${text}`;
        });
        this.checker.onReady(id, ready);
      },
      onMembershipProposed: (leader, change) => this.#sickVoters.checkChange(leader, change),
      onTransfer: (leader, to) => this.#sickVoters.checkTransfer(leader, to),
      onReadRequest: (id) => {
        if (this.#activeNode !== undefined) this.checker.onReadRequest(this.#activeNode, id);
      },
      onFollowerReadConfirmed: (follower) => {
        if (this.#activeNode !== undefined) this.checker.onFollowerReadConfirmed(this.#activeNode, follower);
      },
    };
  }

  run(faultyMs: number): SimulationResult {
    let failure: SimulationResult['failure'];
    try {
      let isOver = false;
      this.start();
      this.#faults.start();
      this.clients.start(this.swarm, () => isOver);
      this.operators.start(this.swarm);
      this.#restores?.start();
      this.regions?.start(this.swarm.regionSwitchMs ?? 0);
      this.advance(faultyMs);
      isOver = true;
      this.#faults.stop();
      this.operators.stop();
      this.#restores?.stop();
      this.regions?.stop();
      this.finish();
    } catch (error) {
      failure = { ...describeFailure(error), atMs: this.scheduler.nowMs };
    }
    return this.#result(failure);
  }

  start(): void {
    for (const node of this.nodes) node.start();
  }

  /** Removes all faults, then checks convergence and linearizability. */
  finish(): void {
    clearFaultsAndAssertRecovery(this);
    this.regions?.assertSettles();
    this.#checkHistory();
  }

  /** Starts a new node that knows the existing nodes' addresses and waits to be added to the cluster. */
  newNode(): SimulatedNode {
    return this.#startJoiningNode(NodeId(this.nodes.length + 1));
  }

  /** Replaces the fault configuration for the rest of the run. */
  setSwarmConfig(swarm: FaultAndLoadConfig): void {
    this.swarm = swarm;
    this.links.swarm = swarm;
  }

  /** Advances simulated time by up to `ms`. Returns true as soon as `isDone` holds, or false on timeout. */
  advance(ms: number, isDone: () => boolean = () => false): boolean {
    const untilMs = this.scheduler.nowMs + ms;
    while (!isDone()) {
      if (!this.scheduler.step(untilMs)) return isDone();
      this.#events++;
      assertInvariant(
        'the cluster does not livelock',
        this.#events < eventsPerSimulationMax,
        () => `more than ${eventsPerSimulationMax} events`,
      );
    }
    return true;
  }

  #bootstrap(count: number): void {
    const voters = Array.from({ length: count }, (_, at) => NodeId(at + 1));
    const members = voters.map((node) => ({ node, address: `node-${node}` }));
    for (const id of voters) this.nodes.push(this.#newNode(id, { members: () => members, isJoining: false }));
    this.checker.committed.bootstrap({
      voters,
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    });
  }

  #startJoiningNode(id: NodeId): SimulatedNode {
    const members = (): { node: NodeId; address: string }[] =>
      this.nodes.map(({ id: node, address }) => ({ node, address }));
    const node = this.#newNode(id, { members, isJoining: true });
    this.nodes.push(node);
    node.start();
    return node;
  }

  #newNode(id: NodeId, params: Pick<SimulatedNodeOptions, 'members' | 'isJoining'>): SimulatedNode {
    return new SimulatedNode(id, { context: this.#context, incarnation: 1 + this.random.below(2 ** 40), ...params });
  }

  #createContext(network: MemoryNetwork, { stateTrace, nodeOptions }: SimulationOptions): NodeContext {
    const { scheduler, trace, checker } = this;
    return {
      scheduler,
      random: this.random.fork(),
      trace,
      checker,
      network,
      swarm: () => this.swarm,
      sickVoters: this.#sickVoters,
      buildNodeOptions: (id, machine) => ({ ...this.regions?.buildNodeOptions(id, machine), ...nodeOptions }),
      newRaft: stateTrace === undefined ? undefined : createTracedRaftFactory(stateTrace, () => scheduler.nowMs),
      runTurn: (id, turn) => {
        this.#activeNode = id;
        turn();
        this.#sickVoters.onTurnEnd(id);
        this.#activeNode = undefined;
      },
      withFrameKind: (kind, send) => {
        this.#frameKind = kind;
        send();
        this.#frameKind = 'driver';
      },
      onApply: (node, entry, applied) => {
        trace.record(scheduler.nowMs, 'apply', node.id, entry.index, entry.term);
        if (entry.type === 'membership') this.regions?.checkVoters(entry.index);
        this.servers.onApply(node, entry, applied);
      },
      onInstall: (node, index) => {
        this.#installs++;
        trace.record(scheduler.nowMs, 'install', node.id, index);
        this.servers.onInstall(node, index);
      },
      onClockTrusted: (errorMs) => this.servers.allowClockError(errorMs),
      onCrash: (node) => {
        this.#crashes++;
        this.servers.onCrash(node);
      },
    };
  }

  #checkHistory(): void {
    const { violations, undecided } = checkHistoryLinearizability(this.clients.history, uniqueValueRegisterModel);
    assertInvariant(
      '19 the client history is linearizable',
      violations.length === 0,
      () => `no valid order for key ${violations[0]?.key}: ${JSON.stringify(violations[0]?.stuckAt)}`,
    );
    assertInvariant(
      '19 the linearizability check completes',
      undecided.length === 0,
      () => `step limit reached for ${undecided.join(', ')}`,
    );
  }

  #result(failure: SimulationResult['failure']): SimulationResult {
    return {
      seed: this.#seed,
      nodes: this.nodes.length,
      failure,
      traceHash: this.trace.hash(),
      events: this.#events,
      simulatedMs: this.scheduler.nowMs,
      elections: this.checker.elections.count,
      committed: this.checker.committed.lastIndex,
      crashes: this.#crashes,
      snapshotsInstalled: this.#installs,
      membershipChanges: this.checker.committed.changeCount,
      counts: this.clients.counts,
    };
  }
}

function describeFailure(error: unknown): { readonly rule: string; readonly message: string } {
  if (error instanceof InvariantViolation) return { rule: error.rule, message: error.message };
  return { rule: 'nothing throws', message: error instanceof Error ? (error.stack ?? error.message) : String(error) };
}
