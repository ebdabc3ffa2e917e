import { defaultRaftLimits, type RaftLimits } from '@lockstep/core/raft/limits';
import { nodesPerRegion } from './limits.ts';
import type { SeededRandom } from './random.ts';

/**
 * Fault and load settings for one run. Each seed enables a random subset of the faults (swarm testing), because too
 * many simultaneous faults mask each other.
 */
export interface FaultAndLoadConfig {
  readonly nodes: number;
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  readonly electionTicks: number;
  /** Network latency: a minimum plus an exponentially distributed extra delay. */
  readonly delayMs: { readonly min: number; readonly meanExtra: number };
  readonly lateProbability: number;
  readonly lossProbability: number;
  readonly duplicateProbability: number;
  readonly isReordering: boolean;
  /** Mean interval between faults of each kind, in milliseconds. 0 disables the fault. */
  readonly every: {
    readonly partition: number;
    readonly disconnect: number;
    readonly crash: number;
    readonly crashInWrite: number;
    readonly crashAll: number;
    readonly pause: number;
    readonly crashAtEffect: number;
    readonly failWrite: number;
    readonly slowDisk: number;
    readonly stallDisk: number;
    readonly clockJump: number;
    readonly compact: number;
    readonly fullDisk: number;
    readonly seal: number;
    readonly transfer: number;
    readonly campaign: number;
    readonly sickness: number;
  };
  /** Mean interval between membership changes. 0 disables them. */
  readonly membershipMs: number;
  /** Mean interval between backups or restores. 0 disables them. */
  readonly restoreMs: number;
  /** Mean interval between requests for a region switch. Absent if the cluster has no regions. */
  readonly regionSwitchMs?: number;
  readonly syncMs: { readonly min: number; readonly meanExtra: number };
  readonly downMs: number;
  readonly partitionMs: number;
  readonly pauseMs: number;
  readonly stallMs: number;
  readonly compaction: { readonly everyEntries: number; readonly tailEntries: number };
  /** Raft limits, kept small to exercise flow control, split appends and log reads from disk. */
  readonly raft: {
    readonly appendBytesMax: number;
    readonly inflightMessagesMax: number;
    readonly committedBytesPerReadyMax: number;
    readonly tailBytesMax: number;
    readonly uncommittedBytesMax: number;
  };
  readonly clients: number;
  /** Probability that a client waits for a response before its next request. */
  readonly waitProbability: number;
  /** Probability that a client retries a write whose outcome is unknown. */
  readonly retryProbability: number;
  readonly thinkMs: number;
  readonly readProbability: number;
  readonly keys: number;
}

/** Returns the Raft limits for all nodes in a run. */
export function getRaftLimits({ raft }: FaultAndLoadConfig): RaftLimits {
  return { ...defaultRaftLimits, inflightBytesMax: 8_000, ...raft };
}

export function generateFaultAndLoadConfig(random: SeededRandom, nodes: number | undefined): FaultAndLoadConfig {
  const base = generateSingleRegionConfig(random, nodes);
  // This setting is generated after the others, so that recorded seeds keep them.
  const config = { ...base, every: { ...base.every, sickness: random.pick([0, 0, 0, 4_000, 10_000]) } };
  if (nodes !== 2 * nodesPerRegion) return config;
  // An election timeout must cover several round trips between the regions. Only autopilot changes the membership.
  return { ...config, tickMs: 50, membershipMs: 0, regionSwitchMs: random.pick([300, 1_500, 5_000]) };
}

function generateSingleRegionConfig(random: SeededRandom, nodes: number | undefined): FaultAndLoadConfig {
  const maybe = (probability: number, from: number, to: number): number =>
    random.chance(probability) ? random.between(from, to) : 0;
  // Always consume this random value, so that an explicit node count does not change the other settings.
  const randomNodeCount = random.chance(0.7) ? 3 : 5;
  return {
    nodes: nodes ?? randomNodeCount,
    tickMs: random.pick([10, 20, 50]),
    heartbeatTicks: random.pick([1, 2, 3]),
    electionTicks: random.pick([10, 15, 20]),
    delayMs: { min: random.between(0.05, 2), meanExtra: random.pick([0.2, 1, 5, 20]) },
    lateProbability: maybe(0.4, 0.001, 0.05),
    lossProbability: maybe(0.6, 0.001, 0.3),
    duplicateProbability: maybe(0.5, 0.01, 0.3),
    isReordering: random.chance(0.5),
    every: {
      partition: maybe(0.7, 500, 8_000),
      disconnect: maybe(0.4, 500, 5_000),
      crash: maybe(0.7, 500, 10_000),
      crashInWrite: maybe(0.6, 500, 8_000),
      crashAll: maybe(0.3, 5_000, 20_000),
      pause: maybe(0.4, 1_000, 10_000),
      crashAtEffect: maybe(0.5, 300, 5_000),
      failWrite: maybe(0.3, 1_000, 10_000),
      slowDisk: maybe(0.4, 1_000, 10_000),
      stallDisk: maybe(0.3, 2_000, 15_000),
      clockJump: maybe(0.4, 1_000, 10_000),
      compact: maybe(0.5, 300, 5_000),
      fullDisk: maybe(0.3, 2_000, 15_000),
      seal: maybe(0.25, 1_000, 10_000),
      transfer: maybe(0.3, 500, 5_000),
      campaign: maybe(0.3, 500, 5_000),
      sickness: 0,
    },
    membershipMs: maybe(0.5, 400, 5_000),
    ...skipRetiredSetting(random),
    syncMs: { min: random.between(0.1, 2), meanExtra: random.pick([0.2, 2, 10]) },
    downMs: random.pick([20, 300, 3_000]),
    partitionMs: random.pick([100, 1_000, 4_000]),
    pauseMs: random.pick([200, 1_000, 3_000]),
    stallMs: random.pick([300, 2_000, 10_000]),
    compaction: { everyEntries: random.pick([10, 50, 200, 5_000]), tailEntries: random.pick([0, 5, 30]) },
    raft: {
      appendBytesMax: random.pick([100, 600, 4_000]),
      inflightMessagesMax: random.pick([1, 2, 8, 64]),
      committedBytesPerReadyMax: random.pick([300, 4_000]),
      tailBytesMax: random.pick([300, 4_000, 100_000]),
      uncommittedBytesMax: random.pick([2_000, 20_000, 200_000]),
    },
    clients: 2 + random.below(7),
    waitProbability: random.pick([1, 0.9, 0.5]),
    retryProbability: random.pick([0, 0.5, 1]),
    thinkMs: random.pick([10, 40, 150]),
    readProbability: random.between(0.1, 0.6),
    keys: 1 + random.below(6),
    // Generate this setting last. Moving it earlier would change the other random settings for existing seeds.
    restoreMs: maybe(0.25, 1_000, 8_000),
  };
}

/** Returns the configuration with all faults disabled. */
export function withoutFaults(swarm: FaultAndLoadConfig): FaultAndLoadConfig {
  const never: FaultAndLoadConfig['every'] = {
    partition: 0,
    disconnect: 0,
    crash: 0,
    crashInWrite: 0,
    crashAll: 0,
    pause: 0,
    crashAtEffect: 0,
    failWrite: 0,
    slowDisk: 0,
    stallDisk: 0,
    clockJump: 0,
    compact: 0,
    fullDisk: 0,
    seal: 0,
    transfer: 0,
    campaign: 0,
    sickness: 0,
  };
  return {
    ...swarm,
    every: never,
    membershipMs: 0,
    restoreMs: 0,
    delayMs: { min: 0.1, meanExtra: 0.5 },
    lateProbability: 0,
    lossProbability: 0,
    duplicateProbability: 0,
    isReordering: false,
    syncMs: { min: 0.1, meanExtra: 0.5 },
  };
}

/** Consumes the random number of a setting that no longer exists, so that recorded seeds keep their other settings. */
function skipRetiredSetting(random: SeededRandom): object {
  random.chance(0.3);
  return {};
}
