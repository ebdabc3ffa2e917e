/** Time after which a slot without a result halts its revision. */
export const slotTimeoutMs: number = 5 * 60_000;
/** The default of `rollout.max_parallel`, as for a Kubernetes deployment. */
export const maxParallelDefault = '25%';
/** Maximum slots of a service, whatever its `max_parallel`. Each change of a slot stores all of them. */
export const slotsMax = 100;
/** Revisions that a service keeps. A host that runs an earlier one is treated as a starting host. */
export const revisionsMax = 8;
/**
 * Maximum rounds of slots for which events wake the hosts. In a longer rollout, they find free slots by revalidation.
 */
export const announcedRoundsMax = 10;
