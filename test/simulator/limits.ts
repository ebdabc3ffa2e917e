/** Size of a simulated snapshot chunk. Small, so that transfers span several chunks and can be interrupted. */
export const snapshotChunkBytes = 200;

/** Time without progress after which a simulated snapshot closes. Longer than a download's idle timeout. */
export const snapshotStallTimeoutMs = 10_000;

/** Maximum events per run, about 100 times a typical simulated minute. Exceeding it indicates a livelock. */
export const eventsPerSimulationMax = 20_000_000;

/** Simulated time within which the cluster must converge after faults stop. */
export const convergenceTimeoutSeconds = 120;

/** Time allowed for electing a leader after faults stop, as a number of election timeouts. */
export const electionTimeoutsToRecoverMax = 20;

/** Number of writes, and of reads, that must succeed after faults stop. */
export const operationsPerLivenessCheck = 10;

/** Time after which a client stops waiting and treats the outcome as unknown. */
export const clientTimeoutMs = 1_000;

/** Maximum backups that the simulated operator retains for restores. */
export const retainedBackupsMax = 3;

/** Maximum retries of a write with an unknown outcome. */
export const clientWriteRetriesMax = 8;

/**
 * Maximum random seeds simulated to detect one mutant (a deliberately injected bug).
 * The rarest mutants show in about one seed of 300.
 */
export const seedsPerMutantMax = 2_000;

/**
 * Minimum number of mutants (deliberately injected bugs) that the simulator must detect, out of the 28 that count
 * toward its score.
 */
export const detectedMutantsMin = 26;

/**
 * Simulated seconds per seed in mutation tests. Most injected bugs show up early, so many short runs work better than a
 * few long ones.
 */
export const mutantSimulationSeconds = 20;

/** Interval between progress reports. */
export const progressReportIntervalMs = 5_000;

/** Maximum value of `--seed`. */
export const seedMax: number = 2 ** 32;

/** Upper bound for generated seeds, to keep them easy to type. */
export const generatedSeedMax = 1_000_000_000;

/** Maximum simulations used to minimize one failure. */
export const failureMinimizationRunsMax = 300;

/** Default number of trailing trace lines to print. */
export const printedTraceLinesDefault = 60;

/** Maximum linearizability search steps per key. A valid history needs about one per operation. */
export const linearizabilityStepsMax = 1_000_000;

/** Maximum nodes created per run, including removed ones. Enough to replace a five-node cluster. */
export const simulatedNodesMax = 12;

/** A run with twice this many nodes has two regions. */
export const nodesPerRegion = 3;

/** One-way latency between the regions. */
export const regionLinkDelayMs = 40;
