import type { NodeId, Term } from '@lockstep/contract/ids';
import type { NodeProblemTracker } from '../members/problem-tracker.ts';
import { clockStepMsMin } from '../limits.ts';
import type { PeerMessage } from '../peers/peers.ts';
import { isVoter, tallyVotes, type Voters } from '../raft/quorum.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership } from '../raft/types.ts';
import type { Clock } from './timings.ts';
import { WallClockFilter, type WallClockFilterOptions } from './wall-clock-filter.ts';
import { buildStepField } from './log-time.ts';

/**
 * Interval between the leader's polls of the voters' clocks. Synchronized clocks drift far less than 1 ms in this time.
 */
const clockPollIntervalMs = 1_000;
/** Maximum round-trip time when polling a peer's clock. Slower responses are discarded as too imprecise. */
const clockPollRoundTripMsMax = 2_000;
/**
 * Longest wait for the remaining voters' clocks if those of a quorum disagree.
 * Requests wait too, and a voter may be down.
 */
const voterClockWaitMsMax = 1_000;
/** Age after which a voter's clock reading is excluded from the median. */
export const voterClockReadingTtlMs = 60_000;
/** Maximum offset of the leader's clock from the voters' median before it transfers leadership. */
export const leaderClockSkewMsMax = 60_000;

/** A voter's wall clock, stored as an offset from this node's monotonic clock. */
interface Reading {
  readonly aheadMs: number;
  /** The forward step that the voter delays, which `aheadMs` omits. */
  readonly stepMs: number;
  readonly readMs: number;
}

export interface MemberClockTrackerOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly clock: Clock;
  readonly machine: WallClockFilterOptions['machine'];
  readonly membership: () => Membership;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly problems: Pick<NodeProblemTracker, 'findSuccessor'>;
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
}

/**
 * Tracks the voters' wall clocks on the leader. Log entries are timestamped with their median, so a single wrong clock
 * has no effect, even the leader's. Each reading is stored as an offset from the local monotonic clock, and is
 * discarded if its round trip took too long.
 */
export class MemberClockTracker {
  readonly #options: MemberClockTrackerOptions;
  readonly #wallClock: WallClockFilter;
  readonly #readings = new Map<NodeId, Reading>();
  /** Send time of each recent request for the voters' clocks, by request ID. */
  readonly #pollSentMs = new Map<number, number>();
  #lastId = 0;
  #lastPollMs = Number.NEGATIVE_INFINITY;
  #term: Term | undefined;
  #timeOffsetMs: number | undefined;
  /** This node's own reading when it last discarded the others. */
  #own: Reading = { aheadMs: 0, stepMs: 0, readMs: 0 };
  #isKnown = false;
  #isSkewed = false;
  #wasSkewed = false;

  constructor(options: MemberClockTrackerOptions) {
    this.#options = options;
    this.#wallClock = new WallClockFilter(options);
  }

  /** Looks for a step of the local wall clock. Call once per tick, in every role. */
  tick(): void {
    this.#wallClock.read();
  }

  /**
   * Polls the voters' clocks after an election, a rewind or a step, and every `clockPollIntervalMs`.
   * Call once per loop iteration.
   */
  maybePoll(): void {
    const { core, clock } = this.#options;
    if (core.role !== 'leader') {
      this.#term = undefined;
      return;
    }
    const nowMs = clock.nowMs();
    if (this.#hasOutdatedReadings()) this.#begin(core.term);
    else if (nowMs - this.#lastPollMs < clockPollIntervalMs) return;
    this.#checkSkew();
    for (const [id, sentMs] of this.#pollSentMs)
      if (nowMs - sentMs > clockPollRoundTripMsMax) this.#pollSentMs.delete(id);
    const id = this.#lastId + 1;
    this.#lastId = id;
    this.#lastPollMs = nowMs;
    this.#pollSentMs.set(id, nowMs);
    for (const node of this.#otherVoters())
      this.#options.send(node, { kind: 'clock-request', from: this.#options.id, id });
  }

  /** Responds to the leader's poll with the local wall clock. */
  handleRequest(from: NodeId, id: number): void {
    const wallMs = Math.max(0, this.#wallMs());
    const step = buildStepField(this.#wallClock.delayedMs);
    this.#options.send(from, { kind: 'clock', from: this.#options.id, id, wallMs, ...step });
  }

  handleResponse(from: NodeId, { id, wallMs, stepMs = 0 }: Extract<PeerMessage, { kind: 'clock' }>): void {
    const { clock } = this.#options;
    const nowMs = clock.nowMs();
    const sentMs = this.#pollSentMs.get(id);
    if (this.#term === undefined || sentMs === undefined || nowMs - sentMs > clockPollRoundTripMsMax) return;
    const tripMs = nowMs - sentMs;
    this.#readings.set(from, { aheadMs: wallMs - (nowMs - tripMs / 2), stepMs, readMs: nowMs });
  }

  /**
   * Returns whether the leader has enough current readings of the voters' clocks. Until then, the leader must not
   * timestamp log entries or reads.
   */
  isKnown(): boolean {
    if (this.#hasOutdatedReadings()) return false;
    this.#isKnown ||= this.#hasEnoughReadings();
    return this.#isKnown;
  }

  /**
   * Returns the median of the voters' clocks, in milliseconds since the Unix epoch: the latest time that a majority of
   * all voters has reached. A voter without a reading counts as the earliest clock, because only a rewind undoes a step
   * forward.
   */
  nowMs(): number {
    const nowMs = this.#options.clock.nowMs();
    const ahead = this.#listReadings(nowMs).map(({ aheadMs }) => aheadMs);
    ahead.sort((a, b) => b - a);
    const { incoming, outgoing } = this.#voters();
    const voterCount = incoming.length + outgoing.filter((node) => !incoming.includes(node)).length;
    return nowMs + (ahead[voterCount >> 1] ?? ahead.at(-1) ?? this.#wallMs() - nowMs);
  }

  /**
   * Returns the latest time that a majority of the voters' unfiltered clocks has reached, or 0 if no voter delays a
   * step.
   */
  steppedNowMs(): number {
    const nowMs = this.#options.clock.nowMs();
    const readings = this.#listReadings(nowMs);
    if (readings.every(({ stepMs }) => stepMs === 0)) return 0;
    const times = readings.map(({ aheadMs, stepMs }) => nowMs + aheadMs + stepMs).sort((a, b) => b - a);
    return times[this.#voters().incoming.length >> 1] ?? 0;
  }

  /** See `Consensus.acceptClockStep`. */
  acceptStep(untilMs: number): void {
    this.#wallClock.accept(untilMs);
  }

  /** Offset of the leader's clock from the median. Positive if it is ahead. */
  get offsetMs(): number {
    return this.#term === undefined ? 0 : Math.round(this.#wallMs() - this.nowMs());
  }

  #readOwnClock(nowMs = this.#options.clock.nowMs()): Reading {
    return { aheadMs: this.#wallMs() - nowMs, stepMs: this.#wallClock.delayedMs, readMs: nowMs };
  }

  #listReadings(nowMs: number): readonly Reading[] {
    const own = this.#readOwnClock(nowMs);
    const readings = isVoter(this.#voters(), this.#options.id) ? [own] : [];
    for (const node of this.#otherVoters()) {
      const reading = this.#readings.get(node);
      if (reading !== undefined && nowMs - reading.readMs <= voterClockReadingTtlMs) readings.push(reading);
    }
    return readings;
  }

  /**
   * A reading from before a rewind may still have the error, to which the new offset would then be added. One from
   * before this node's step does not show whether the other machines were paused too.
   * One from before a suspend omits it.
   */
  #hasOutdatedReadings(): boolean {
    const { core, machine } = this.#options;
    const hasStepped = !this.#agreesWithOwn(this.#readOwnClock());
    return hasStepped || this.#term !== core.term || this.#timeOffsetMs !== machine.timeOffsetMs?.();
  }

  /**
   * A quorum suffices at once only if it agrees. Otherwise one slow clock among the first responses would set the time.
   */
  #hasEnoughReadings(): boolean {
    const { id, clock } = this.#options;
    const hasWaited = clock.nowMs() - this.#own.readMs >= voterClockWaitMsMax;
    const isComplete = hasWaited || this.#otherVoters().every((node) => this.#readings.has(node));
    const counts = (node: NodeId): boolean => {
      const reading = node === id ? this.#own : this.#readings.get(node);
      return reading !== undefined && (isComplete || this.#agreesWithOwn(reading));
    };
    return tallyVotes(this.#voters(), counts) === 'won';
  }

  #agreesWithOwn({ aheadMs, stepMs }: Reading): boolean {
    return Math.max(Math.abs(aheadMs - this.#own.aheadMs), Math.abs(stepMs - this.#own.stepMs)) <= clockStepMsMin;
  }

  #begin(term: Term): void {
    this.#term = term;
    this.#timeOffsetMs = this.#options.machine.timeOffsetMs?.();
    this.#own = this.#readOwnClock();
    this.#isKnown = false;
    this.#wasSkewed = false;
    this.#readings.clear();
    this.#pollSentMs.clear();
  }

  /** If the leader's clock is skewed, transfers leadership to the most up-to-date voter with an accurate clock. */
  #checkSkew(): void {
    if (!this.isKnown()) return;
    const { core, problems, log, clock } = this.#options;
    const { offsetMs } = this;
    // Treat the leader's clock as skewed only after two consecutive polls show it. If all nodes' clocks are adjusted
    // together, outdated readings can cause one false alarm.
    const isSkewed = Math.abs(offsetMs) > leaderClockSkewMsMax && this.#wasSkewed;
    this.#wasSkewed = Math.abs(offsetMs) > leaderClockSkewMsMax;
    if (isSkewed !== this.#isSkewed) log(isSkewed ? 'clock-skewed' : 'clock-recovered', { offsetMs });
    this.#isSkewed = isSkewed;
    if (!isSkewed) return;
    const medianAheadMs = this.nowMs() - clock.nowMs();
    const isAccurate = (node: NodeId): boolean => {
      const reading = this.#readings.get(node);
      return reading !== undefined && Math.abs(reading.aheadMs - medianAheadMs) <= leaderClockSkewMsMax;
    };
    const target = problems.findSuccessor(isAccurate);
    if (target !== undefined) core.transferLeader(target);
  }

  #wallMs(): number {
    return Math.floor(this.#wallClock.read());
  }

  #voters(): Voters {
    const { voters, votersOutgoing } = this.#options.membership();
    return { incoming: voters, outgoing: votersOutgoing };
  }

  #otherVoters(): readonly NodeId[] {
    const { incoming, outgoing } = this.#voters();
    return [...new Set([...incoming, ...outgoing])].filter((node) => node !== this.#options.id);
  }
}
