/** Maximum length of a host's name, which may be a fully qualified domain name. An alias allows no more. */
export const hostNameLengthMax = 128;

/** Interval at which a node stores the times of unchanged reports. */
export const contactWriteIntervalMs = 5_000;
/** A host whose stored contact is older has missed a report, so its next one does not wait for that interval. */
export const deferredContactAgeMsMax = 90_000;
/** Time after an outage of the cluster in which a running agent reports: its interval, and a backoff of 30 seconds. */
export const reconnectionMs = 90_000;
/** Interval between a node's checks for such an outage. A shorter outage makes no host silent. */
export const outageCheckIntervalMs = 5_000;

/** Default and maximum of a rule's `max_hosts`. A PKI or SPIFFE mount keeps the reports of no more than the maximum. */
export const hostsPerRule = { default: 2_000, max: 20_000 } as const;
/** Maximum rules or barred hosts in a list without a limit. */
export const listedNamesMax = 20_000;
/**
 * A machine may enroll `burst` times at once, and then once in each interval. Each repetition stores a retirement for
 * 32 days, and one machine must not use up the room of its group.
 */
export const enrollmentRate = { intervalMs: 600_000, burst: 10 } as const;
/** A host enrolls often once it has used more than this many of that burst. A few reboots stay below it. */
export const usualEnrollmentsMax = 5;
