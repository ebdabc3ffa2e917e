/** Lifetime of an invitation's wrapping token. */
export const invitationTtlSeconds = 900;
/** Time after that in which a host that has just used the token can still send its first report. */
export const enrollmentGraceMs = 60_000;
/** Maximum length of a host's name, which may be a fully qualified domain name. An alias allows no more. */
export const hostNameLengthMax = 128;
/** Maximum hosts in one page. Each can have a report of 100 KB. */
export const hostsPerPageMax = 250;

/** The time of an unchanged report is stored only if the stored one is this old. A host reports every minute. */
export const contactResolutionMs = 45_000;
/** Interval at which a node stores the times of unchanged reports. */
export const contactWriteIntervalMs = 5_000;
/** A host whose stored contact is older has missed a report, so its next one does not wait for that interval. */
export const deferredContactAgeMsMax = 90_000;
/** Maximum contacts in one transaction, and in a node's queue. */
export const contactsPerWriteMax = 200;
export const waitingContactsMax = 10_000;
/** Time without a stored report after which a host is silent: it has missed two. */
export const hostSilenceMs: number = 3 * 60_000;
/** Time after an outage of the cluster in which a running agent reports: its interval, and a backoff of 30 seconds. */
export const reconnectionMs = 90_000;
/** Interval between a node's checks for such an outage. A shorter outage makes no host silent. */
export const outageCheckIntervalMs = 5_000;
/** A host may store `burst` changed reports at once, and then one for each interval. */
export const reportRate = { intervalMs: 30_000, burst: 10 } as const;
/** Maximum services in a report. A host group has no more. */
export const servicesPerReportMax = 256;
/**
 * Maximum KV versions of a service in a report, and their total length in it.
 * Those beyond that length count as unknown.
 */
export const retainedVersionsMax = { count: 1_024, length: 65_536 } as const;
/** A report keeps this many errors, each shortened to `length` characters. Later ones are replaced by a fixed text. */
export const reportedErrorsMax = { count: 16, length: 400 } as const;

/** The fact version that introduced enrollment rules. */
export const enrollmentFactVersion = 14;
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
/** Maximum reports of a trust bundle that a host's removal deletes in each mount. An agent has one. Others expire. */
export const bundleReportsPerHostMax = 4;

/**
 * A removal for silence follows `streak` checks at this interval, of which none was over `latenessMs` late. A fleet of
 * 1,000 hosts reconnects to a busy cluster within that time.
 */
export const silenceChecks = { intervalMs: 60_000, latenessMs: 120_000, streak: 10 } as const;
/** Bounds of a rule's `remove_after`. The minimum covers those checks, and the time until a host counts as silent. */
export const removeAfterSeconds = { min: 15 * 60, max: 365 * 86_400 } as const;
/** Minimum silence before a removal while no host of the namespace reports. Its tokens have ended by then. */
export const generalSilenceMs: number = 24 * 3_600_000;
/** Maximum silent hosts that one transaction removes. */
export const removalsPerCheckMax = 32;
