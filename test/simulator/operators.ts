import { NodeId } from '@lockstep/contract/ids';
import type { MembershipOutcome, MembershipRequest } from '@lockstep/core/port';
import type { Member, MembershipStep } from '@lockstep/core/raft/types';
import type { EventScheduler } from './event-scheduler.ts';
import type { CommittedHistory } from './check/committed-history.ts';
import type { VotingConfig } from './check/membership-model.ts';
import { simulatedNodesMax } from './limits.ts';
import type { SeededRandom } from './random.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { FaultAndLoadConfig } from './swarm.ts';
import type { SimulationTrace } from './trace.ts';
import { assertInvariant } from './violation.ts';

export interface SimulatedOperatorsOptions {
  readonly scheduler: EventScheduler;
  readonly random: SeededRandom;
  readonly trace: SimulationTrace;
  readonly committed: CommittedHistory;
  readonly nodes: () => readonly SimulatedNode[];
  /** Creates and starts a joining node. */
  readonly newNode: (id: NodeId) => SimulatedNode;
}

/**
 * Requests random membership changes and leadership transfers through random nodes, and checks the results against the
 * committed log.
 */
export class SimulatedOperators {
  readonly counts = { changed: 0, refused: 0, unknown: 0 };
  readonly #options: SimulatedOperatorsOptions;
  /** Nodes whose removal was acknowledged, and which can therefore be shut down. */
  readonly #removed = new Set<NodeId>();
  #names = 0;
  #isStopped = false;

  constructor(options: SimulatedOperatorsOptions) {
    this.#options = options;
  }

  start(swarm: FaultAndLoadConfig): void {
    const { scheduler, random } = this.#options;
    const meanMs = swarm.membershipMs;
    if (meanMs === 0) return;
    scheduler.after(random.exponential(meanMs), () => {
      if (this.#isStopped) return;
      this.#change();
      this.start(swarm);
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  isRemovalAcknowledged(node: NodeId): boolean {
    return this.#removed.has(node);
  }

  /** The latest committed membership. */
  get #voting(): VotingConfig | undefined {
    const { committed } = this.#options;
    return committed.votingAt(committed.lastIndex);
  }

  #change(): void {
    const { random, trace, scheduler } = this.#options;
    const voting = this.#voting;
    const target = random.pick(this.#options.nodes().filter((node) => node.isUp || node.id === 1));
    if (voting === undefined) return;
    const kind = random.pick([
      'join',
      'join',
      'promote',
      'promote',
      'demote',
      'remove',
      'replace',
      'transfer-leader',
    ] as const);
    trace.record(scheduler.nowMs, kind, target.id);
    switch (kind) {
      case 'join':
        return this.#join(target);
      case 'promote':
        return this.#promote(target, voting);
      case 'demote':
        return this.#requestChange(target, { steps: [step('add-learner', random.pick(voting.voters))], members: [] });
      case 'remove':
        return this.#remove(target, voting);
      case 'replace':
        return this.#replace(target, voting);
      case 'transfer-leader':
        target.handOver(random.chance(0.5) ? random.pick(voting.voters) : undefined);
        return;
      default:
        kind satisfies never;
    }
  }

  /** Adds a learner: either a new node or one whose earlier join failed. */
  #join(target: SimulatedNode): void {
    const { random, nodes, newNode } = this.#options;
    const waiting = nodes().filter((node) => node.isJoining && !this.#isMember(node.id) && !node.isRetired);
    const isNew = waiting.length === 0 || (random.chance(0.3) && nodes().length < simulatedNodesMax);
    if (isNew && nodes().length >= simulatedNodesMax) return;
    const node = isNew ? newNode(NodeId(nodes().length + 1)) : random.pick(waiting);
    this.#requestChange(target, { steps: [step('add-learner', node.id)], members: [this.#toMember(node)] });
  }

  #promote(target: SimulatedNode, { learners }: VotingConfig): void {
    if (learners.length === 0) return;
    this.#requestChange(target, { steps: [step('add-voter', this.#options.random.pick(learners))], members: [] });
  }

  #remove(target: SimulatedNode, { voters, learners }: VotingConfig): void {
    const { random } = this.#options;
    // Choose whether to remove a voter or a learner. Usually keep at least three voters, so that the cluster tolerates
    // a failure.
    const isVoter = learners.length === 0 || random.chance(0.5);
    if (isVoter && voters.length <= 3 && !random.chance(0.1)) return;
    this.#requestChange(target, { steps: [step('remove', random.pick(isVoter ? voters : learners))], members: [] });
  }

  /** Promotes one or two learners and removes or demotes as many voters, in one joint consensus change. */
  #replace(target: SimulatedNode, { voters, learners }: VotingConfig): void {
    const { random } = this.#options;
    const count = Math.min(1 + random.below(2), learners.length, voters.length);
    const from = random.below(voters.length);
    const steps: MembershipStep[] = [];
    for (let index = 0; index < count; index++) {
      const learner = learners[index];
      const voter = voters[(from + index) % voters.length];
      if (learner === undefined || voter === undefined) continue;
      steps.push(step('add-voter', learner), step(random.chance(0.5) ? 'remove' : 'add-learner', voter));
    }
    if (steps.length > 0) this.#requestChange(target, { steps, members: [] });
  }

  #requestChange(target: SimulatedNode, request: MembershipRequest): void {
    target.changeMembership(request, (outcome) => this.#checkOutcome(target, request, outcome));
  }

  #checkOutcome(target: SimulatedNode, request: MembershipRequest, outcome: MembershipOutcome): void {
    const { committed, trace, scheduler } = this.#options;
    this.counts[outcome.kind]++;
    trace.record(scheduler.nowMs, outcome.kind, target.id, outcome.kind === 'refused' ? outcome.reason : '');
    if (outcome.kind !== 'changed') return;
    const voting = committed.votingAt(outcome.index);
    assertInvariant(
      '16 an acknowledged membership change is in effect',
      voting !== undefined && request.steps.every((requestedStep) => isStepApplied(requestedStep, voting)),
      () => `node ${target.id} reported ${JSON.stringify(request.steps)} as applied at ${outcome.index}`,
    );
    this.#decommission(request.steps);
  }

  /** Shuts down most removed nodes after a delay, and leaves the others running. */
  #decommission(steps: readonly MembershipStep[]): void {
    const { nodes, scheduler, random } = this.#options;
    for (const { kind, node: id } of steps) {
      const node = nodes().find((candidate) => candidate.id === id);
      if (kind === 'remove') this.#removed.add(id);
      if (kind !== 'remove' || node === undefined || random.chance(0.3)) continue;
      scheduler.after(random.exponential(3_000), () => node.retire());
    }
  }

  #toMember(node: SimulatedNode): Member {
    const name = `n${node.id}-${this.#names++}`;
    const { address: peerAddress, incarnation } = node;
    return { node: node.id, name, peerAddress, apiAddress: '', grpcAddress: '', pin: '', incarnation };
  }

  #isMember(id: NodeId): boolean {
    const voting = this.#voting;
    return voting !== undefined && [...voting.voters, ...voting.votersOutgoing, ...voting.learners].includes(id);
  }
}

function step(kind: MembershipStep['kind'], node: NodeId): MembershipStep {
  return { kind, node };
}

function isStepApplied({ kind, node }: MembershipStep, { voters, learners, votersOutgoing }: VotingConfig): boolean {
  switch (kind) {
    case 'add-voter':
      return voters.includes(node);
    case 'add-learner':
      return learners.includes(node);
    case 'remove':
      return ![...voters, ...learners, ...votersOutgoing].includes(node);
    case 'update':
      return true;
    default:
      return kind satisfies never;
  }
}
