/** Lifetime of an invitation's wrapping token. */
export const invitationTtlSeconds = 900;
/** Time after that in which a host that has just used the token can still send its first report. */
export const enrollmentGraceMs = 60_000;
/** Maximum length of a host's name, which may be a fully qualified domain name. An alias allows no more. */
export const hostNameLengthMax = 128;
/** Maximum hosts in one page. Each can have a report of 100 KB. */
export const hostsPerPageMax = 250;

/**
 * An unchanged report is stored only after this time. 1,000 hosts, which report every minute, cause 17 writes a second.
 */
export const contactResolutionMs = 45_000;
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
