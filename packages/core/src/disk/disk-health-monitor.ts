import type { NodeId } from '@lockstep/contract/ids';
import { DiskStallDetector } from './disk-stall.ts';
import { StallTransferPolicy } from './stall-transfer-policy.ts';
import { PersistedTermTracker } from './durable-term.ts';
import type { NodeProblem } from '../members/node-problems.ts';
import type { NodeProblemTracker } from '../members/problem-tracker.ts';
import {
  type PeerTermAndCommitIndex,
  StatusReportExchange,
  type MemberStatusReport,
} from '../members/member-reports.ts';
import type { MembershipHistory } from '../members/membership-history.ts';
import type { NodeStatusWithMetrics, NodeOptions } from '../node-options.ts';
import { listSpaceProblems, type NodeStatusReport } from '../peers/node-report.ts';
import type { PeerMessage } from '../peers/peers.ts';
import { getVoters } from '../raft/core.ts';
import type { Raft } from '../raft/raft.ts';
import type { Message, PersistBatch } from '../raft/types.ts';
import { DiskRollbackQuarantine, type DiskRollbackClaimVerdict } from './quarantine.ts';
import type { RaftTimings } from '../clocks/timings.ts';
import { DiskFullWriteGuard } from '../proposals/write-gate.ts';

export interface DiskHealthMonitorOptions {
  readonly node: NodeOptions;
  readonly core: Raft;
  readonly problems: Pick<NodeProblemTracker, 'listOwn' | 'findSuccessor'>;
  readonly timings: RaftTimings;
  readonly memberships: MembershipHistory;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly verifyClaim: (claimant: NodeId) => DiskRollbackClaimVerdict;
  /** Stops this node from voting and acknowledging entries. */
  readonly stopParticipating: () => void;
}

const unmeasured = { level: 'ok', freeBytes: 0, stopBytes: 0 } as const;

/** Detects and handles full, stalled and rolled-back disks, both locally and from peers' status reports. */
export class DiskHealthMonitor {
  readonly #options: DiskHealthMonitorOptions;
  readonly quarantine: DiskRollbackQuarantine;
  readonly #stall: DiskStallDetector;
  readonly #transfers: StallTransferPolicy;
  readonly #reports: StatusReportExchange;
  readonly #gate: DiskFullWriteGuard;
  readonly #durableTerm: PersistedTermTracker;
  #reportedProblems = '';

  constructor(options: DiskHealthMonitorOptions) {
    this.#options = options;
    const { node, core, timings, memberships, send } = options;
    const { id, clock, store, stored, log, memory } = node;
    this.quarantine = new DiskRollbackQuarantine({ ...node, ...options });
    this.#stall = new DiskStallDetector({ store, clock, timings, log });
    this.#transfers = new StallTransferPolicy(core, timings);
    this.#durableTerm = new PersistedTermTracker(stored.hardState.term);
    this.#reports = new StatusReportExchange({
      id,
      clock,
      membership: () => memberships.current,
      contacts: node.members.map((contact) => contact.node),
      send,
      own: () => this.#buildLocalReport(),
      checkpoint: () => node.machine.checkpoint?.(),
      run: node.random(2 ** 47),
      memory,
      needed: () => node.machine.neededVersion?.() ?? 0,
      log,
      onRolledBack: (reason, by) => this.quarantine.handleRollbackClaim(reason, by),
    });
    this.#gate = new DiskFullWriteGuard({
      id,
      core,
      clock,
      voters: () => getVoters(memberships.current),
      reports: this.#reports,
      ownLevel: () => node.diskSpace?.().level ?? 'ok',
      problems: options.problems,
    });
  }

  /** Whether a log write is stalled. */
  get isStalled(): boolean {
    return this.#stall.isStalled;
  }

  /** Whether a log write has been stalled for so long that this node must not remain the leader. */
  get isHung(): boolean {
    return this.#stall.isHung;
  }

  /** Whether free space is so low that only essential writes, such as votes, are stored. */
  get isExhausted(): boolean {
    return this.#gate.isExhausted;
  }

  /** Whether client writes are refused for lack of disk space. */
  get refusesWrites(): boolean {
    return this.#gate.refusesWrites;
  }

  /** Whether the last tick found no problem of this node, and the log store has no call that could stall. */
  get isIdle(): boolean {
    return this.#reportedProblems === '' && this.#options.node.store.stats().oldestPendingMs === 0;
  }

  /** Runs the disk checks and transfers leadership after a sustained stall. Call once per tick. */
  tick(): void {
    const { core, problems } = this.#options;
    this.quarantine.tick();
    this.#stall.tick();
    const ownProblems = problems.listOwn().join();
    this.#reports.maybeBroadcast(ownProblems !== this.#reportedProblems);
    this.#reportedProblems = ownProblems;
    this.#gate.tick();
    if (!this.#transfers.tick(this.#stall.isStalled) && !this.#stall.isHung) return;
    const target = problems.findSuccessor();
    if (core.role !== 'leader' || target === undefined) return;
    this.#transfers.recordTransfer();
    core.transferLeader(target);
  }

  /** Lists the problems of the local disk. */
  listProblems(): NodeProblem[] {
    const problems = listSpaceProblems(this.#options.node.diskSpace?.().level ?? 'ok');
    if (this.#stall.isUnresponsive) problems.push('disk-unresponsive');
    if (!this.#stall.isStable) problems.push(this.#stall.isStalled ? 'disk-stalled' : 'disk-slow');
    return problems;
  }

  /** Returns a member's latest status report, or undefined if it is missing, stale or untrusted. */
  getReport(node: NodeId): MemberStatusReport | undefined {
    return this.#reports.isTrusted(node) ? this.#reports.get(node) : undefined;
  }

  /** Returns the highest committed index that a node has ever reported to have on its disk, or 0. */
  getStoredIndex(node: NodeId): number {
    return this.#reports.getStoredIndex(node);
  }

  /**
   * Returns the random ID that a node generated at its last start. Returns undefined until it has sent a status report.
   */
  getRunId(node: NodeId): number | undefined {
    return this.#reports.getRunId(node);
  }

  /** Returns false if the node's disk was rolled back to an older copy, or its software is too old for the cluster. */
  isTrusted(node: NodeId): boolean {
    return this.#reports.isTrusted(node);
  }

  greeting(): readonly PeerMessage[] {
    return this.#reports.greeting();
  }

  handleReport(from: NodeId, report: NodeStatusReport): void {
    this.#reports.handleReport(from, report);
  }

  handleOutdated(from: NodeId, needed: number): void {
    this.#reports.handleOutdated(from, needed);
  }

  handleRollbackClaim(from: NodeId, known: PeerTermAndCommitIndex): void {
    this.#reports.handleRollbackClaim(from, known);
  }

  /** Records that a batch of Raft log changes is about to be written. Call `written` once it is durable. */
  writing(batch: PersistBatch | undefined): void {
    this.#durableTerm.writing(batch);
  }

  written(sequence: number): void {
    this.#durableTerm.written(sequence);
  }

  /**
   * Returns whether to process an incoming Raft message. Rejects messages from nodes with a rolled-back disk or
   * outdated software. When disk space is critically low, also rejects new entries and snapshots, to leave room for
   * saving votes.
   */
  admits(from: NodeId, message: Message): boolean {
    if (!this.#reports.isTrusted(from)) return false;
    if (message.type === 'timeout-now') this.#transfers.recordTransfer();
    if (message.type === 'heartbeat' && this.#isCommitBeyondLog(message)) return false;
    if (!this.#gate.isExhausted) return true;
    return message.type !== 'snapshot' && (message.type !== 'append' || message.entries.length === 0);
  }

  status(): Pick<NodeStatusWithMetrics, 'isDiskStalled' | 'diskStalls' | 'diskSpace' | 'reports'> {
    return {
      isDiskStalled: this.#stall.isStalled,
      diskStalls: this.#stall.count,
      diskSpace: this.#options.node.diskSpace?.(),
      reports: this.#reports.all(),
    };
  }

  /**
   * Returns whether a heartbeat's commit index is past the end of the local log, and if so reports a disk rollback. A
   * heartbeat's commit index covers only entries that this node has acknowledged. A shorter log therefore means that
   * the disk lost data.
   */
  #isCommitBeyondLog({ from, term, commit }: Extract<Message, { type: 'heartbeat' }>): boolean {
    const { core } = this.#options;
    if (term < core.term || commit <= core.lastIndex) return false;
    this.quarantine.handleRollbackClaim(
      `leader ${from} knows that this node acknowledged entry ${commit}, but its log ends at entry ${core.lastIndex} in term ${core.term}`,
      from,
    );
    return true;
  }

  #buildLocalReport(): MemberStatusReport {
    const { core, node } = this.#options;
    const { commit, stable, firstIndex } = core.status();
    const { level, freeBytes, stopBytes } = node.diskSpace?.() ?? unmeasured;
    return {
      term: this.#durableTerm.term,
      lastIndex: Math.max(stable, firstIndex - 1),
      floor: Math.min(commit, stable),
      disk: level,
      freeBytes,
      stopBytes,
      build: node.build ?? { supportedVersion: 0, program: '' },
      spaceShortage: node.machine.spaceShortage?.(),
      checkpoint: undefined,
      region: node.region,
      problems: this.#options.problems.listOwn(),
      voters: this.#options.memberships.current.voters,
    };
  }
}
