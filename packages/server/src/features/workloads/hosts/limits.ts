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
