import type { NodeId } from '@lockstep/contract/ids';
import { statusReportIntervalMs } from '../limits.ts';
import type { BuildInfo, NodeStatusReport } from '../peers/node-report.ts';
import type { PeerMessage } from '../peers/peers.ts';
import { listMemberIds } from '../raft/membership.ts';
import type { Membership } from '../raft/types.ts';
import type { Clock } from '../clocks/timings.ts';

/** Age after which a status report is ignored, because its sender is down or partitioned. */
const statusReportAgeMsMax = 5_000;

/**
 * Highest durable term and commit index (`floor`) that a peer has reported. A peer that later falls below either value
 * was restored from an older copy of its disk.
 */
export interface PeerTermAndCommitIndex {
  readonly term: number;
  readonly floor: number;
}

/**
 * Persists the highest term and commit index that each peer has reported. Losing this data only weakens the detection
 * of disk rollbacks.
 */
export interface PeerTermAndCommitIndexStore {
  /** Highest term and commit index reported by each peer, as loaded at startup. */
  readonly highWaterMarks: ReadonlyMap<NodeId, PeerTermAndCommitIndex>;
  /** Stores the highest term and commit index that a node has reported. The write may be delayed. */
  readonly save: (node: NodeId, highWaterMark: PeerTermAndCommitIndex) => void;
}

/** A node's status report, without the process id and sequence number that are added when it is sent. */
export type MemberStatusReport = Omit<NodeStatusReport, 'run' | 'sequence'>;

export interface StatusReportExchangeOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly membership: () => Membership;
  /** Nodes to send status reports to until this node knows the cluster's members. */
  readonly contacts: readonly NodeId[];
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly own: () => MemberStatusReport;
  /** Chooses the state digest of a report that is sent. Only peers compare digests, so `own` need not have one. */
  readonly checkpoint?: () => MemberStatusReport['checkpoint'];
  /** Random id of this process, generated at startup. */
  readonly run: number;
  readonly memory: PeerTermAndCommitIndexStore | undefined;
  /** Returns the fact version that every member must support, or 0 if it is unknown. */
  readonly needed: () => number;
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
  /** Called when peer `by` reports that the local disk was rolled back. */
  readonly onRolledBack: (reason: string, by: NodeId) => void;
}

/**
 * Exchanges status reports with peers, every second and on each new stream.
 *
 * The reports reveal a peer that was restored from an older copy of its disk: its term or log moves backward. That peer
 * has lost votes or entries, so this node notifies it and ignores its Raft messages.
 */
export class StatusReportExchange {
  readonly #options: StatusReportExchangeOptions;
  readonly #reports = new Map<NodeId, { readonly report: NodeStatusReport; readonly atMs: number }>();
  readonly #highWaterMarks: Map<NodeId, PeerTermAndCommitIndex>;
  /** Nodes whose term or log has fallen behind what they reported earlier, which indicates a disk rollback. */
  readonly #rolledBack = new Set<NodeId>();
  /** Nodes whose software is too old for the cluster. */
  readonly #outdated = new Set<NodeId>();
  /** Required version in the last "outdated build" warning, stored to avoid logging it repeatedly. */
  #loggedRequiredVersion = 0;
  #sequence = 0;
  #lastSentMs = Number.NEGATIVE_INFINITY;

  constructor(options: StatusReportExchangeOptions) {
    this.#options = options;
    this.#highWaterMarks = new Map(options.memory?.highWaterMarks);
  }

  /**
   * Sends this node's status report to all peers if its problems have changed or the interval has elapsed.
   * Call once per tick.
   */
  maybeBroadcast(haveProblemsChanged: boolean = false): void {
    const { id, clock, membership, contacts, send } = this.#options;
    const nowMs = clock.nowMs();
    if (!haveProblemsChanged && nowMs - this.#lastSentMs < statusReportIntervalMs) return;
    this.#lastSentMs = nowMs;
    const members = listMemberIds(membership());
    const peers = (members.length > 0 ? members : contacts).filter((node) => node !== id);
    if (peers.length === 0) return;
    const message = this.#buildMessage();
    for (const node of peers) send(node, message);
  }

  greeting(): readonly PeerMessage[] {
    return [this.#buildMessage()];
  }

  /**
   * Processes a peer's status report, ignoring late and duplicate ones. Assumes that reports are never reordered across
   * a restart of the peer.
   */
  handleReport(from: NodeId, report: NodeStatusReport): void {
    const { clock, id, send, log } = this.#options;
    const before = this.#reports.get(from)?.report;
    if (before?.run === report.run && before.sequence >= report.sequence) return;
    this.#reports.set(from, { report, atMs: clock.nowMs() });
    this.#checkBuild(from, report.build);
    const known = this.#highWaterMarks.get(from);
    if (known !== undefined && (report.lastIndex < known.floor || report.term < known.term)) {
      send(from, { kind: 'rolled-back', from: id, ...known });
      if (this.#rolledBack.has(from)) return;
      this.#rolledBack.add(from);
      const { term, lastIndex } = report;
      log('peer-rolled-back', { node: from, term, lastIndex, knownTerm: known.term, knownCommitIndex: known.floor });
      return;
    }
    this.#rolledBack.delete(from);
    if (known !== undefined && report.floor <= known.floor && report.term <= known.term) return;
    const { term, floor } = report;
    const newest = { term: Math.max(term, known?.term ?? 0), floor: Math.max(floor, known?.floor ?? 0) };
    this.#highWaterMarks.set(from, newest);
    this.#options.memory?.save(from, newest);
  }

  /** Notifies the peer if its software is too old for the cluster's fact version. */
  #checkBuild(from: NodeId, build: BuildInfo): void {
    const { id, send, log, needed } = this.#options;
    if (build.supportedVersion >= needed()) {
      this.#outdated.delete(from);
      return;
    }
    send(from, { kind: 'outdated', from: id, needed: needed() });
    if (this.#outdated.has(from)) return;
    this.#outdated.add(from);
    log('peer-outdated', { node: from, needed: needed(), ...build });
  }

  /**
   * Checks a peer's claim that this node's disk was restored from an older copy. Calls `onRolledBack` if the local term
   * or log is behind the values that the peer recorded.
   */
  handleRollbackClaim(from: NodeId, known: PeerTermAndCommitIndex): void {
    const { term, lastIndex } = this.#options.own();
    if (lastIndex >= known.floor && term >= known.term) return;
    this.#options.onRolledBack(
      `node ${from} recorded that this node held entry ${known.floor} and term ${known.term}, but its log ends at entry ${lastIndex} in term ${term}`,
      from,
    );
  }

  /** Returns false if the node's disk was rolled back to an older copy, or its software is too old for the cluster. */
  isTrusted(node: NodeId): boolean {
    return !this.#rolledBack.has(node) && !this.#outdated.has(node);
  }

  /**
   * Logs a peer's unverified notice that this node's software is too old. No other action is needed, because the peers
   * already ignore this node.
   */
  handleOutdated(from: NodeId, needed: number): void {
    const { supportedVersion, program } = this.#options.own().build;
    if (needed <= supportedVersion || needed === this.#loggedRequiredVersion) return;
    this.#loggedRequiredVersion = needed;
    this.#options.log('outdated-build', { node: from, needed, supportedVersion, program });
  }

  /** Returns a node's latest report, or undefined if it is missing or stale. */
  get(node: NodeId): MemberStatusReport | undefined {
    if (node === this.#options.id) return this.#options.own();
    const received = this.#reports.get(node);
    if (received === undefined || this.#options.clock.nowMs() - received.atMs > statusReportAgeMsMax) return undefined;
    return received.report;
  }

  /** Returns the highest committed index that a node has ever reported to have on its disk, or 0. */
  getStoredIndex(node: NodeId): number {
    return this.#highWaterMarks.get(node)?.floor ?? 0;
  }

  /** Returns the random id of a node's current process, or undefined before its first report. */
  getRunId(node: NodeId): number | undefined {
    return node === this.#options.id ? this.#options.run : this.#reports.get(node)?.report.run;
  }

  /** Returns the recent reports of all members, including this node. */
  all(): ReadonlyMap<NodeId, MemberStatusReport> {
    const all = new Map<NodeId, MemberStatusReport>();
    for (const node of listMemberIds(this.#options.membership())) {
      const report = this.get(node);
      if (report !== undefined) all.set(node, report);
    }
    return all;
  }

  #buildMessage(): PeerMessage {
    const { id, own, checkpoint, run } = this.#options;
    this.#sequence++;
    return {
      kind: 'report',
      from: id,
      report: { ...own(), checkpoint: checkpoint?.(), run, sequence: this.#sequence },
    };
  }
}
