import type { NodeId } from '@lockstep/contract/ids';
import type { StateMachine } from '../port.ts';
import { listMemberIds } from '../raft/membership.ts';
import type { Raft } from '../raft/raft.ts';
import { type LeaderClusterView, needsSnapshot } from './members-view.ts';
import { describeInability, hasAbility, type NodeProblem } from './node-problems.ts';
import type { MemberStatusReport } from './member-reports.ts';

export interface NodeProblemTrackerOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly machine: Pick<StateMachine, 'encoder'>;
  readonly disk: () => DiskHealth;
  readonly isFenced: () => boolean;
  readonly isCorrupt: () => boolean;
  readonly isInstalling: () => boolean;
  readonly keyProofs: Readonly<Record<'hasProvenKeys' | 'hasEverProvenKeys', (node: NodeId) => boolean>>;
}

/** What `DiskHealthMonitor` knows of this node's disk and of its peers'. */
interface DiskHealth {
  readonly listProblems: () => NodeProblem[];
  readonly getReport: (node: NodeId) => MemberStatusReport | undefined;
  readonly isTrusted: (node: NodeId) => boolean;
  readonly refusesWrites: boolean;
}

/** Computes this node's problems, reads its peers' from their status reports, and chooses the leader's successor. */
export class NodeProblemTracker {
  /** Lists the problems that only the process around the driver can find. */
  listHostProblems: () => readonly NodeProblem[] = () => [];
  readonly #options: NodeProblemTrackerOptions;

  constructor(options: NodeProblemTrackerOptions) {
    this.#options = options;
  }

  listOwn(): readonly NodeProblem[] {
    const { machine, disk, isFenced, isCorrupt, isInstalling } = this.#options;
    const problems = disk().listProblems();
    if (isFenced()) problems.push('fenced');
    if (isCorrupt()) problems.push('corrupt');
    if (machine.encoder() === undefined) problems.push('sealed');
    if (isInstalling()) problems.push('installing');
    problems.push(...this.listHostProblems());
    return problems;
  }

  /** Lists a member's known problems. A member without a recent report has none, so also check that it is reachable. */
  list(node: NodeId): readonly NodeProblem[] {
    const { id, machine, disk, keyProofs } = this.#options;
    if (node === id) return this.listOwn();
    if (!disk().isTrusted(node)) return ['untrusted'];
    const report = disk().getReport(node);
    if (report === undefined) return [];
    // A stolen disk can report that it is unsealed. Only an unsealed node can check that claim.
    return machine.encoder() === undefined || keyProofs.hasProvenKeys(node)
      ? report.problems
      : [...report.problems, 'unproven'];
  }

  /** Returns whether a member is this node, or has proven the cluster's keys since this node started. */
  hasEverProvenKeys(node: NodeId): boolean {
    return node === this.#options.id || this.#options.keyProofs.hasEverProvenKeys(node);
  }

  /** Returns whether another member is known to answer requests that this node cannot. */
  hasHealthierPeer(): boolean {
    const { id, core, disk } = this.#options;
    // While the whole cluster refuses writes, a node with free space serves no more than a full one.
    const own = this.listOwn().filter((problem) => problem !== 'disk-full' || !disk().refusesWrites);
    if (hasAbility(own, 'serve')) return false;
    const region = disk().getReport(id)?.region;
    return listMemberIds(core.status().membership).some((node) => {
      const report = disk().getReport(node);
      if (node === id || report === undefined) return false;
      if (!hasAbility(own, 'read')) return hasAbility(this.list(node), 'read');
      // This node's clients may be unable to reach another region.
      return report.region === region && hasAbility(this.list(node), 'serve');
    });
  }

  /** Returns the view with each member's problems and key proof, as this node knows them. */
  annotate(view: LeaderClusterView): LeaderClusterView {
    const health = view.health.map((member) => ({
      ...member,
      problems: this.list(member.node),
      hasProvenKeys: this.#hasProvenKeys(member.node),
    }));
    return { ...view, health };
  }

  #hasProvenKeys(node: NodeId): boolean {
    const { id, machine, keyProofs } = this.#options;
    return machine.encoder() !== undefined && (node === id || keyProofs.hasProvenKeys(node));
  }

  /**
   * Returns the most up-to-date of the other voters that are eligible, active and able to take over.
   * Any other voter would ignore the transfer, which blocks writes for an election timeout.
   */
  findSuccessor(isEligible: (node: NodeId) => boolean = () => true): NodeId | undefined {
    const { id, progress, firstIndex } = this.#options.core.status();
    return progress
      .filter(({ node, isLearner, isRecentlyActive }) => node !== id && !isLearner && isRecentlyActive)
      .filter((peer) => !needsSnapshot(peer, firstIndex))
      .filter(({ node }) => isEligible(node) && describeInability(this.list(node), 'campaign') === undefined)
      .toSorted((a, b) => b.match - a.match)[0]?.node;
  }
}
