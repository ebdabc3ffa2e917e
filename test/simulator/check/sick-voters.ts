import type { NodeId } from '@lockstep/contract/ids';
import type { NodeStatusReport, FreeSpaceLevel } from '@lockstep/core/peers/node-report';
import type { PeerMessage } from '@lockstep/core/peers/peers';
import type { MembershipChange, RaftStatus } from '@lockstep/core/raft/types';
import type { ConsensusNode } from '@lockstep/core/node-options';
import { assertInvariant } from '../violation.ts';
import type { EventScheduler } from '../event-scheduler.ts';
import type { FaultAndLoadConfig } from '../swarm.ts';

/** What the checker reads of `SimulatedCluster`. */
interface ObservedCluster {
  readonly scheduler: EventScheduler;
  readonly swarm: FaultAndLoadConfig;
  /** In ID order. */
  readonly nodes: readonly ObservedNode[];
}

interface ObservedNode {
  readonly consensus: ConsensusNode | undefined;
  readonly freeSpace: FreeSpaceLevel;
  readonly machine: { readonly isStateCorrupt: boolean } | undefined;
}

type Condition = 'healthy' | 'full' | 'corrupt' | 'unknown';

/** The last status report that one node has received from another. */
interface Observation {
  readonly report: NodeStatusReport;
  readonly condition: Condition;
  readonly receivedAtMs: number;
  contactAtMs: number;
  /** The receiver's count of loop iterations at the receipt. The next iteration processes the report. */
  readonly turns: number;
  isProcessed: boolean;
}

/** A node must act on a report for at least this long. */
const reportLifetimeMs = 4_000;

/**
 * Checks that a leader relies on no voter that it could know to be sick. The condition comes from the faults that the
 * voter had when it sent its report, not from the report's content.
 */
export class SickVoterChecker {
  readonly #cluster: ObservedCluster;
  readonly #sent = new Map<string, Condition>();
  readonly #observations = new Map<NodeId, Map<NodeId, Observation>>();

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster;
  }

  onStart(id: NodeId): void {
    this.#observations.set(id, new Map());
  }

  onSend(id: NodeId, messages: readonly PeerMessage[]): void {
    for (const message of messages)
      if (message.kind === 'report') this.#sent.set(getReportKey(message.report), this.#readCondition(id));
  }

  onReceive(id: NodeId, from: NodeId, messages: readonly PeerMessage[]): void {
    const { nowMs } = this.#cluster.scheduler;
    const observations = this.#observations.get(id);
    for (const message of messages) {
      const last = observations?.get(from);
      if (last !== undefined) last.contactAtMs = nowMs;
      if (message.kind !== 'report') continue;
      const { report } = message;
      if (last?.report.run === report.run && last.report.sequence >= report.sequence) continue;
      const condition = this.#sent.get(getReportKey(report)) ?? 'unknown';
      const turns = this.#countTurns(id);
      observations?.set(from, {
        report,
        condition,
        receivedAtMs: nowMs,
        contactAtMs: nowMs,
        turns,
        isProcessed: false,
      });
    }
  }

  /** Called after each scheduled callback. Those that defer a late tick are not iterations, and process no report. */
  onTurnEnd(id: NodeId): void {
    for (const observation of this.#observations.get(id)?.values() ?? [])
      observation.isProcessed ||= this.#countTurns(id) > observation.turns;
  }

  checkTransfer(leader: NodeId, to: NodeId): void {
    const condition = this.#getKnownCondition(leader, to);
    assertInvariant(
      'leadership is not offered to a sick voter',
      to === leader || (condition !== 'full' && condition !== 'corrupt'),
      () => `node ${leader} chose node ${to}, which is ${condition}`,
    );
  }

  checkChange({ id, membership, progress }: RaftStatus, { steps }: MembershipChange): void {
    const isFull = (node: NodeId): boolean => this.#getKnownCondition(id, node) === 'full';
    const added = steps.filter(({ kind }) => kind === 'add-voter').map(({ node }) => node);
    assertInvariant(
      'a promoted learner can store entries',
      progress.every(({ node, match }) => !added.includes(node) || (match > 0 && !isFull(node))),
      () => `node ${id} promoted ${added.join(', ')}`,
    );
    const leaving = membership.voters.filter((voter) =>
      steps.some(({ kind, node }) => node === voter && kind !== 'update'),
    );
    const voters = [...membership.voters.filter((voter) => !leaving.includes(voter)), ...added];
    const losesHealthyVoter = progress.some(
      ({ node, state }) =>
        leaving.includes(node) && state === 'replicate' && this.#getKnownCondition(id, node) === 'healthy',
    );
    assertInvariant(
      'a healthy voter leaves only a quorum that can store',
      !losesHealthyVoter || 2 * voters.filter(isFull).length < voters.length,
      () => `node ${id} left the voters ${voters.join(', ')}, of which ${voters.filter(isFull).join(', ')} are full`,
    );
  }

  #getKnownCondition(id: NodeId, peer: NodeId): Condition {
    if (id === peer) return this.#readCondition(id);
    const { scheduler, swarm } = this.#cluster;
    const last = this.#observations.get(id)?.get(peer);
    if (last?.isProcessed !== true || scheduler.nowMs - last.receivedAtMs > reportLifetimeMs) return 'unknown';
    return scheduler.nowMs - last.contactAtMs > swarm.electionTicks * swarm.tickMs ? 'unknown' : last.condition;
  }

  #countTurns(id: NodeId): number {
    return this.#cluster.nodes[id - 1]?.consensus?.status().turns ?? 0;
  }

  #readCondition(id: NodeId): Condition {
    const node = this.#cluster.nodes[id - 1];
    if (node?.freeSpace === 'full' || node?.freeSpace === 'exhausted') return 'full';
    if (node?.machine?.isStateCorrupt === true) return 'corrupt';
    return node?.consensus?.status().isDiskStalled === false ? 'healthy' : 'unknown';
  }
}

function getReportKey({ run, sequence }: NodeStatusReport): string {
  return `${run} ${sequence}`;
}
