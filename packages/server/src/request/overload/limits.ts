// Limits of load shedding. Each applies to one thread. docs/operations/overload.md describes them for operators.

/** Longest wait in a queue while the node sheds load. With `windowPeriodMs`, it keeps responses within a second. */
export const queueDelayTargetMs = 200;
/**
 * Time for which a queue must stay above the target delay before shedding starts, and below it before shedding stops.
 */
export const overloadIntervalMs = 1_000;
/** Most time that one gap in a queue's progress adds to the interval, so that a pause does not count as overload. */
export const progressGapMsMax = 200;
/** Length up to which a queue does not start shedding. A slow machine then still serves a few hundred clients. */
export const toleratedQueueLength = 256;
/** A queue that has shrunk below this fraction of its peak within an interval is draining. */
export const drainingQueueRatio = 0.9;
/** Maximum waiting requests. A longer queue sheds its oldest ones even while the node is stalled. */
export const waitingRequestsMax = 8_192;
/** Maximum waiting requests that are exempt from shedding. Other clients keep the rest of the queue. */
export const protectedRequestsMax: number = waitingRequestsMax / 2;
/** A token's request is exempt only while the token has at most this many waiting in its class. */
export const protectedRequestsPerClientMax = 16;
/**
 * Maximum waiting requests of clients that prefer waiting to shedding. Threads divide it.
 * With `requestOverheadBytes` each, they take at most half of a listener's memory.
 */
export const deferredRequestsMax = 8_192;
/** The same limit for one token. It exceeds what an agent sends to one mount at once. */
export const deferredRequestsPerTokenMax = 64;
/** Maximum requests that leave the queue by shedding in one event loop turn. */
export const shedPerTurnMax = 256;

/**
 * Longest time for which other work waits while connections are being accepted. It suffices for a full listen backlog.
 */
export const acceptOnlyMsMax = 100;
/** The most time and tasks of each kind in one event loop turn. The sum is far below Raft's election timeout. */
export const turnBudgets = {
  /** Advances the request queue, which bounds its own work. */
  admission: { ms: 0, tasks: 1 },
  /** Requests that have yielded. */
  continuation: { ms: 20, tasks: 2_048 },
  /** Handlers. Their time is long enough for writes to share log entries. */
  authenticated: { ms: 20, tasks: 2_048 },
  /** Handlers of requests without a token. Their time is short, because anyone can send a flood. */
  unauthenticated: { ms: 5, tasks: 2_048 },
  /**
   * Responses to shed requests. A response and the client's next request cost a third as much as a certificate, so
   * without the limit they would take most of an overloaded thread's time.
   */
  refusal: { ms: 5, tasks: 24 },
  /** TLS handshakes. Much of their work follows in later turns, so the time alone would not bound it. */
  handshake: { ms: 10, tasks: 8 },
} as const;
/**
 * Most elapsed time for authenticated handlers in one turn. Their budget counts CPU time, because a thread that is
 * often preempted would otherwise put few writes in each log entry, and need even more CPU time.
 */
export const preemptedHandlersMsMax = 100;
/** Time for checking tokens and policies in one turn, after which further requests yield before their checks. */
export const authorizationMsPerTurnMax = 20;
/** Handshakes per turn while refusals are waiting. More connections would then only bring more requests to refuse. */
export const overloadedHandshakeBudget = { ms: 10, tasks: 2 } as const;

/** The window holds as many requests as the node completes in this time (Little's law). */
export const windowPeriodMs = 250;
/** Smallest window: enough for requests to share fsyncs and round trips. */
export const windowSlotsMin = 128;
/** Smallest window while the thread is busy. More requests would then only lengthen its turns. */
export const busyWindowSlotsMin = 64;
/** Largest window, which bounds the work that resumes at once after a pause. */
export const windowSlotsMax = 2_048;
/**
 * Slots beyond the window, so that a modest client does not wait for another's requests to complete. Each level of the
 * shares has this many, so that one tenant's tokens cannot take those of other tenants or of priority requests.
 */
export const reservedSlots = 32;
/** A share may use the reserved slots of its level while it has fewer requests running than this. */
export const reservedSlotsPerClient = 16;
/** Time after which a request gives up its slot if the thread is not busy. It is waiting, such as for a database. */
export const slotHoldMs = 500;
/** Event loop utilization above which slow requests are waiting for the thread itself, and keep their slots. */
export const busyUtilization = 0.8;
/** Interval at which a queue without other events is checked for expired slots. */
export const queuePollIntervalMs = 50;
/** `Retry-After` of a shed request. The header has no smaller unit. */
export const shedRetryAfterSeconds = 1;

/**
 * The running deliveries of one tenant. A faster delivery than `targetMs` adds a slot, and a slower one multiplies them
 * by `decrease`.
 */
export const deliveryWindow = { min: 3, initial: 4, max: 16, targetMs: 1_500, decrease: 0.8 } as const;
/**
 * Maximum waiting and running deliveries of one host. An agent sends one, but the node may still have one that the
 * agent has given up. It is below `deliveryWindow.min`.
 */
export const deliveriesPerHostMax = 2;
/**
 * Turns of running hosts for each turn of a starting host, while both wait.
 * It does not grow with the fleet, so a new host always starts.
 */
export const runningHostTurns = 7;
/** Maximum waiting deliveries of one tenant's starting hosts, and of its running hosts. */
export const waitingDeliveriesMax = 1_024;
/** The part of its timeout for which a delivery may wait. The rest is several times `deliveryWindow.targetMs`. */
export const deliveryWaitFraction = 0.45;
/** Longest time for which a delivery runs. The rest of a longer timeout is for waiting in the queue. */
export const deliveryRunMs = 10_000;
/**
 * An unhealthy node refuses a delivery that has waited longer than this.
 * It still tries the others, which a full disk does not stop.
 */
export const drainingDeliveryWaitMsMax = 1_000;
/** The number of recent starts from which their interval is estimated. It is twice the largest window. */
export const startIntervalSamples = 32;
/** Longest `Retry-After` of a starting host. It bounds the idle time that a wrong estimate can cause. */
export const deliveryRetryAfterMsMax = 180_000;
/**
 * Refused hosts return at this fraction of the interval between starts.
 * An early host only waits, and a late one wastes capacity.
 */
export const returnIntervalFraction = 0.8;
