/** The driver's time source: system clocks in production, virtual clocks in the simulator. */
export interface Clock {
  /** Returns monotonic time in milliseconds. Only differences are meaningful. */
  readonly nowMs: () => number;
  /** Returns the local wall clock, in milliseconds since the Unix epoch. It may be inaccurate. */
  readonly wallMs: () => number;
  /** Returns the time for which the machine was suspended, which `nowMs` omits. Only differences are meaningful. */
  readonly suspendedMs?: () => number;
  /** Calls `run` once after at least `ms`. Returns a function that cancels the timer. */
  readonly setTimer: (ms: number, run: () => void) => () => void;
}

export interface RaftTimings {
  /** Duration of one Raft tick. */
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  /** Minimum election timeout. The actual timeout is randomized up to twice this value. */
  readonly electionTicks: number;
  /** Maximum wait for a leader before a request is refused with `no-leader`. */
  readonly leaderWaitMs: number;
  /** Maximum wait for the leader's response to a forwarded transaction. After that, its outcome is unknown. */
  readonly forwardTimeoutMs: number;
  /** How long a read is retried before it is refused. */
  readonly readDeadlineMs: number;
  /** Delay before an unanswered ReadIndex request is resent with a new id. */
  readonly readResendMs: number;
  /** How long the leader waits for a follower to install a snapshot before retrying. */
  readonly snapshotOfferMs: number;
  /** How long the leader postpones compaction after a snapshot has closed, while its follower catches up. */
  readonly snapshotHoldMs: number;
  /** Interval and timeout of the keepalive pings on peer connections. */
  readonly keepaliveMs: number;
}

/**
 * Default Raft timings.
 *
 * - The election timeout is 1–2 s. With a shorter timeout, one slow fsync could trigger an election.
 * - A request waits up to 5 s for a leader to be elected, which allows for split votes.
 * - A request forwarded to the leader times out after 10 s.
 */
export const defaultRaftTimings: RaftTimings = {
  tickMs: 50,
  heartbeatTicks: 2,
  electionTicks: 20,
  leaderWaitMs: 5_000,
  forwardTimeoutMs: 10_000,
  readDeadlineMs: 5_000,
  readResendMs: 1_000,
  keepaliveMs: 2_000,
  snapshotOfferMs: 10_000,
  snapshotHoldMs: 600_000,
};

/**
 * Returns the timings for an election timeout and a heartbeat interval, both multiples of the default `tickMs`. The
 * timeouts that must outlast an election grow with the election timeout, and never fall below their defaults.
 */
export function deriveRaftTimings(electionTimeoutMs: number, heartbeatIntervalMs: number): RaftTimings {
  const defaults = defaultRaftTimings;
  const electionTicks = electionTimeoutMs / defaults.tickMs;
  const scale = (ms: number): number => Math.max(ms, (ms * electionTicks) / defaults.electionTicks);
  return {
    ...defaults,
    electionTicks,
    heartbeatTicks: heartbeatIntervalMs / defaults.tickMs,
    leaderWaitMs: scale(defaults.leaderWaitMs),
    forwardTimeoutMs: scale(defaults.forwardTimeoutMs),
    readDeadlineMs: scale(defaults.readDeadlineMs),
    readResendMs: scale(defaults.readResendMs),
    snapshotOfferMs: scale(defaults.snapshotOfferMs),
    keepaliveMs: scale(defaults.keepaliveMs),
  };
}
