/** Maximum bytes buffered per direction of a proxied connection, about one TCP window. */
export const queuedBytesMax: number = 1024 * 1024;
/** Timeout for a proxy's connection to its node. */
export const connectWithinMs = 2_000;
/** Number of registers in use at a time. Small, so that operations on a register overlap. */
export const registersAtOnce = 4;
/**
 * Maximum operations per register. Operations with unknown outcomes accumulate and enlarge the linearizability search.
 */
export const operationsPerKeyMax = 150;
/**
 * Maximum linearizability search steps per register. A history of 200 operations with few unknown outcomes needs a few
 * hundred.
 */
export const checkStepsMax = 2_000_000;
/** Workers per workload, sized for two cores shared by the cluster and the clients. */
export const registerWorkers = 8;
export const certificateWorkers = 3;
/** Pause between a worker's operations. */
export const restMs = 40;
/** Request deadlines for single-attempt clients and for retrying clients. */
export const singleDeadlineMs = 3_000;
export const patientDeadlineMs = 15_000;
/** Delay before restarting a node that exited on its own. */
export const restartAfterMs = 300;
/** Maximum time from the end of a fault until every node accepts a write. */
export const recoveredWithinMs = 30_000;
/** Ranges for the duration of a fault and for the interval between faults. */
export const faultMs = { least: 1_000, span: 3_000 };
export const restBetweenMs = { least: 500, span: 1_500 };
/** Probability that a disruptive fault is combined with a mild one. */
export const mildShare = 0.3;
/** Maximum injections of a fault with no observed effect. A link may simply have been idle during an attempt. */
export const triesUntilShown = 3;
/** Time allowed for a node to start and unseal, even on a busy machine. */
export const readyWithinMs = 60_000;
