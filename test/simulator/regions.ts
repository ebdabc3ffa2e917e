import type { NodeId } from '@lockstep/contract/ids';
import type { AutopilotHost } from '@lockstep/core/autopilot/autopilot';
import type { AutopilotStep } from '@lockstep/core/autopilot/step';
import { getDefaultMembershipChangeRules, getMembershipIndex } from '@lockstep/core/members/plan-change';
import type { NodeOptions } from '@lockstep/core/node-options';
import type { StateMachine } from '@lockstep/core/port';
import { planRegionSwitch } from '@lockstep/core/regions/plan-switch';
import { formatVotingConfig } from './check/membership-model.ts';
import { convergenceTimeoutSeconds, nodesPerRegion, regionLinkDelayMs } from './limits.ts';
import type { SeededRandom } from './random.ts';
import type { SimulatedNode } from './simulated-node.ts';
import { assertInvariant } from './violation.ts';
import { type SimulatedRegion, getSimulatedRegion, getRegionDelayMs } from './region-layout.ts';
import type { EventScheduler } from './event-scheduler.ts';
import type { InvariantChecker } from './check/checker.ts';
import type { NetworkLinks } from './network-links.ts';
import type { FaultAndLoadConfig } from './swarm.ts';
import type { SimulationTrace } from './trace.ts';

/** Faults that are aimed at a step of a switch. */
export const switchFaults = ['crash-leader', 'crash-target', 'crash-all', 'cut-link', 'isolate-leader'] as const;
export type SwitchFault = (typeof switchFaults)[number];

/** What the regions use of `SimulatedCluster`. */
interface RegionalCluster {
  readonly scheduler: EventScheduler;
  readonly checker: InvariantChecker;
  readonly nodes: readonly SimulatedNode[];
  readonly links: NetworkLinks;
  readonly trace: SimulationTrace;
  readonly swarm: FaultAndLoadConfig;
  readonly advance: (ms: number, isDone?: () => boolean) => boolean;
}

/** Runs autopilot in two regions, requests switches, injects faults at their steps, and checks where the votes are. */
export class SimulatedRegions {
  /** Called when autopilot begins a step. */
  onStep: (step: AutopilotStep, leader: SimulatedNode) => void = () => undefined;
  readonly #cluster: RegionalCluster;
  readonly #random: SeededRandom;
  /** The entry at which the first primary took all votes. Before it, all six nodes vote. */
  #firstPrimaryIndex = Number.POSITIVE_INFINITY;
  #isStopped = false;

  constructor(cluster: RegionalCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /** Returns the driver options that put a node in its region. */
  buildNodeOptions(id: NodeId, machine: StateMachine): Partial<NodeOptions> {
    const rules = {
      lastContactMs: 3_000,
      lagEntriesMax: 1_000,
      stableMs: 1_000,
      removesDead: false,
      deadMs: 0,
      votersMin: 0,
    };
    const autopilot: AutopilotHost = {
      rules: () => (machine.encoder() === undefined ? undefined : rules),
      mayVote: () => true,
      pauseReason: () => undefined,
      begin: (step, proceed) => {
        const leader = this.#cluster.nodes[id - 1];
        if (leader !== undefined) this.onStep(step, leader);
        proceed(true);
      },
      ended: () => undefined,
    };
    return {
      region: getSimulatedRegion(id),
      initialPrimaryRegion: 'east',
      autopilot,
    };
  }

  /** Requests switches to random regions, so that some are repeated and some are cancelled halfway. */
  start(meanMs: number): void {
    const { scheduler, nodes, swarm } = this.#cluster;
    const random = this.#random;
    this.onStep = (step, leader) => {
      if (this.#isStopped || swarm.every.crash + swarm.every.partition === 0 || !random.chance(0.3)) return;
      scheduler.after(random.between(0, 6 * regionLinkDelayMs), () => {
        if (!this.#isStopped)
          this.inject(random.pick(switchFaults), { step, leader, durationMs: random.exponential(1_500) });
      });
    };
    const request = (): void => {
      if (this.#isStopped) return;
      this.requestSwitch(random.pick(nodes), random.pick(['east', 'west']));
      scheduler.after(random.exponential(meanMs), request);
    };
    scheduler.after(random.exponential(meanMs), request);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Does what `sys/regions/switch` does. Calls `onAccepted` if the region is now the primary, or is becoming it. */
  requestSwitch(node: SimulatedNode, region: SimulatedRegion, onAccepted: () => void = () => undefined): void {
    const { trace, scheduler, swarm } = this.#cluster;
    const { consensus } = node;
    trace.record(scheduler.nowMs, 'switch', node.id, region);
    consensus?.members((outcome) => {
      if (outcome.kind !== 'members' || node.consensus !== consensus) return;
      const { view } = outcome;
      const { reports } = consensus.status();
      const changeRules = getDefaultMembershipChangeRules(swarm);
      const input = { view, getReport: (id: NodeId) => reports.get(id), mayVote: () => true, changeRules };
      const { blocker, change } = planRegionSwitch(input, region);
      if (blocker !== undefined) return;
      if (change === undefined) return onAccepted();
      node.changeMembership({ ...change, ifMembershipIndex: getMembershipIndex(view.membership) }, ({ kind }) => {
        if (kind === 'changed') onAccepted();
      });
    });
  }

  inject(
    fault: SwitchFault,
    {
      step,
      leader,
      durationMs,
    }: { readonly step: AutopilotStep; readonly leader: SimulatedNode; readonly durationMs: number },
  ): void {
    const { nodes, links, scheduler, trace } = this.#cluster;
    trace.record(scheduler.nowMs, fault, step.kind);
    const isCut = (from: NodeId, to: NodeId): boolean =>
      fault === 'cut-link'
        ? getRegionDelayMs(from, to) > 0
        : fault === 'isolate-leader' && [from, to].includes(leader.id);
    for (const from of nodes) for (const to of nodes) if (isCut(from.id, to.id)) links.cut(from.id, to.id);
    const victim = fault === 'crash-leader' ? leader.id : fault === 'crash-target' ? step.node : undefined;
    const crashed = nodes.filter(({ id }) => fault === 'crash-all' || id === victim);
    for (const node of crashed) node.crash();
    scheduler.after(durationMs, () => {
      if (crashed.length === 0) links.reconnectAll();
      for (const node of crashed) node.start();
    });
  }

  /** Checks the voters after a committed entry. A joint configuration needs both regions, but is left at once. */
  checkVoters(index: number): void {
    const { committed } = this.#cluster.checker;
    const voting = committed.votingAt(index);
    if (voting === undefined) return;
    const eastCount = voting.voters.filter((node) => getSimulatedRegion(node) === 'east').length;
    const [fewer = 0, more = 0] = [eastCount, voting.voters.length - eastCount].sort((a, b) => a - b);
    if (fewer === 0) this.#firstPrimaryIndex = Math.min(this.#firstPrimaryIndex, index);
    assertInvariant(
      'one region has a quorum of the voters by itself',
      index < this.#firstPrimaryIndex || (fewer <= 1 && more > fewer),
      () => `at entry ${index}: ${formatVotingConfig(voting)}`,
    );
  }

  /** Returns the primary once every node knows it, and its nodes are the only voters. */
  findSettledPrimary(): string | undefined {
    const primaries = this.#cluster.nodes.map(({ consensus }) => {
      const { voters = [], votersOutgoing = [], memberList } = consensus?.status().membership ?? {};
      const { primaryRegion, nextPrimaryRegion } = memberList ?? {};
      const isOnlyVoting =
        voters.length === nodesPerRegion && voters.every((node) => getSimulatedRegion(node) === primaryRegion);
      return isOnlyVoting && votersOutgoing.length === 0 && nextPrimaryRegion === undefined ? primaryRegion : undefined;
    });
    return new Set(primaries).size === 1 ? primaries[0] : undefined;
  }

  /** Checks that a healed cluster finishes or undoes its last switch without another request. */
  assertSettles(): void {
    const cluster = this.#cluster;
    const untilMs = cluster.scheduler.nowMs + convergenceTimeoutSeconds * 1000;
    while (this.findSettledPrimary() === undefined && cluster.scheduler.nowMs < untilMs) cluster.advance(100);
    assertInvariant('a switch ends once the faults are healed', this.findSettledPrimary() !== undefined, () =>
      JSON.stringify(cluster.nodes[0]?.consensus?.status().membership),
    );
  }
}
