/** Lifetime of an invitation's wrapping token. */
export const invitationTtlSeconds = 900;
/** Time after that in which a host that has just used the token can still send its first report. */
export const enrollmentGraceMs = 60_000;
/** Maximum length of a host's name, which may be a fully qualified domain name. An alias allows no more. */
export const hostNameLengthMax = 128;
/** Maximum hosts in one page. Each can have a report of 30 KB. */
export const hostsPerPageMax = 250;
/** Maximum addresses in an invitation, which a user copies. */
export const invitationMembersMax = 16;

/** An unchanged report is stored only after this time. 10,000 hosts, which report every 5 minutes, cause 33 writes a second. */
export const contactResolutionMs: number = 4 * 60_000;
/** Time without a stored report after which a host is silent: it has missed two. */
export const hostSilenceMs: number = 12 * 60_000;
/** A host may store `burst` changed reports at once, and then one for each interval. */
export const reportRate = { intervalMs: 30_000, burst: 10 } as const;
/** Maximum services in a report. A host group has no more. */
export const servicesPerReportMax = 256;
/** Maximum retained versions of a service in a report, and their total length in it. Beyond that length, all count as retained. */
export const retainedVersionsMax = { count: 1_024, length: 4_096 } as const;
/** A report keeps this many errors, each shortened to `length` characters. Later ones are replaced by a fixed text. */
export const reportedErrorsMax = { count: 16, length: 400 } as const;
