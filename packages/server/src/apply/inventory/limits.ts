import type { UseLimits } from './facts.generated.ts';

/**
 * The pools among which a caller's uses are divided, so that one kind cannot displace another. The numbers are stored.
 */
export const usePools = { mounted: 0, builtIn: 1, missing: 2, event: 3, login: 4, folder: 5, mount: 6 } as const;

export const useLimits: UseLimits = {
  // Maximum uses of one caller in each of `usePools`. Machines that share an AppRole are one caller, with a login
  // per secret ID.
  poolSizes: [1_000, 1_000, 200, 200, 20_000, 200, 100_000],
  // A share is the storage budget of the root namespace, or of all others together. A unit is about 400 bytes on disk.
  shareUnits: 1_000_000,
  // A host's record is rewritten with each of its uses. It has room for about 50 services with three secrets each.
  hostUnits: 400,
};

/** Fraction of a share above which a new use records only its mount, and not its path. Apply depends on it. */
export const crowdedShareFraction = 0.9;

/** Precision of a use's recorded time. The actual last use can be later, by less than this interval. */
export const useResolutionMs: number = 60 * 60_000;
/** How long a thread ignores repetitions of a use. The state's copy may be older by the rest of `useResolutionMs`. */
export const useRepeatWindowMs: number = 10 * 60_000;
/** Retention of a use. It exceeds a year, so that the uses of annual jobs are kept. */
export const useRetentionMs: number = 400 * 86_400_000;
/**
 * Retention in a nearly full share, which could otherwise record nothing new for a year. Reports default to 90 days.
 */
export const crowdedUseRetentionMs: number = 100 * 86_400_000;
/** Fraction of a share above which `crowdedUseRetentionMs` applies. It frees space before uses have to be merged. */
export const sweptShareFraction = 0.8;

/** Maximum units in one transaction, and keys in one page of a sweep. Applying them takes tens of milliseconds. */
export const useBatchUnitsMax = 200;

/**
 * How long a report waits for a member's flush. It allows for a flush in progress and the one that the report requests.
 */
export const useFlushTimeoutMs = 5_000;
/** How long sealing or stopping waits for the last flush. */
export const lastUseFlushTimeoutMs = 1_500;
