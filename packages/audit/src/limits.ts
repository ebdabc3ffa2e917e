const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum nesting depth of audited data: the listeners' JSON limit (64) plus a few levels added by engines. */
export const auditDataDepthMax = 72;

/**
 * Maximum values hashed individually per audit line. Beyond this limit, each remaining array or object is hashed as one
 * value.
 */
export const hashedValuesPerLineMax = 2000;

/**
 * Characters of names, HMACs and plain values in the data of a request or response, after which further fields share
 * one HMAC. It fits `hashedValuesPerLineMax` values with names of ordinary length.
 */
export const auditedDataCharsMax: number = 256 * KiB;

/** Maximum logged characters of an authenticated request's path, error or warning. It fits every valid path. */
export const auditedTextLengthMax: number = 4 * KiB;
/** Maximum logged characters of a header value. It fits the User-Agent of any real client. */
export const auditedHeaderLengthMax = 512;
/** Maximum logged values of one header. Further ones share one HMAC. */
export const auditedHeaderValuesMax = 8;
/** Maximum logged warnings. Further ones share one HMAC. A combined request has fewer items. */
export const auditedWarningsMax = 64;

/** The lengths to which the texts of a shortened line are truncated, until it fits. The last one fits an HMAC. */
export const shortenedTextLengths: readonly number[] = [auditedTextLengthMax, 512, 128];
/** Size of the entry that replaces one that a server has refused. The server's limit is unknown, but rarely lower. */
export const refusedEntryReplacementBytesMax: number = 16 * KiB;

/**
 * Maximum characters for the HMACs of single fields in the line of a delivery, so that the line usually fits a
 * datagram.
 */
export const deliveredFieldCharsMax: number = 16 * KiB;
/** The HMACs of more fields than this exceed that limit. */
export const deliveredFieldsMax = 256;

/** Maximum logged characters of an unauthenticated request's path or error. Longer than any real path. */
export const unauthenticatedAuditFieldLengthMax = 256;

/** Maximum hashed fields in an unauthenticated request's data. Every login has fewer. */
export const unauthenticatedAuditFieldsMax = 8;

/** Maximum characters per audit line. Large enough for a 1.5 MiB request after worst-case JSON escaping. */
export const auditLineCharsMax: number = 12 * MiB;

/** Bytes within which a file must have an audit line to count as a log. Fits a torn line and a whole one. */
export const firstAuditLineBytesMax: number = 32 * MiB;

/**
 * Size of the cache of HMACs for repeated values, such as issuer certificates and accessors. The cache retains up to
 * twice this many entries.
 */
export const auditHmacCacheSize = 512;

/** Maximum values per request or response that enter the HMAC cache, so that a long list does not evict all entries. */
export const cachedHmacsPerAuditLineMax = 64;

/** Maximum lists whose fingerprints are cached. Each takes up to 160 kB, for `hashedValuesPerLineMax` values. */
export const cachedAuditListsMax = 32;

/** Maximum length of a value whose HMAC is cached. Large enough for a chain of two certificates. */
export const cacheableAuditValueLengthMax: number = 8 * KiB;

/**
 * Size of the set of recently computed HMACs, which is used to detect repeated values. The set can grow to twice this
 * size.
 */
export const auditHmacRepeatDetectionSetSize = 4096;

/**
 * Maximum audit lines waiting to be written to one device. Requests are rejected beyond this limit. Each request
 * produces two lines.
 */
export const pendingAuditLinesMax = 40_000;

/** Maximum characters queued for one file. Beyond this, the disk is assumed stalled and requests are rejected. */
export const fileDeviceQueueCharsMax: number = 64 * MiB;

/** Timeout for writing one audit line. It is well below the 30 s client timeout. */
export const deviceWriteDeadlineMs = 5_000;

/** Number of lines whose median wait a node reports. One stalled request does not change it, and three slow ones do. */
export const recentLatencySamples = 9;
/** Time without a line after which a node no longer reports that wait. */
export const recentLatencyAgeMsMax: number = 15 * 60_000;

/** Maximum characters per write call, so that a backlog is not copied into one buffer. */
export const fileWriteBatchCharsMax: number = 4 * MiB;

/** Maximum problems listed in a verification report. The rest are only counted. */
export const problemsPerAuditTrailReportMax = 100;

/**
 * Time from a write to the check that its file is still in place. The writes in this time share the check, and their
 * lines stay in memory until then.
 */
export const auditFileCheckDelayMs = 20;
/** Time for another program to create a new audit file after it has renamed the old one. logrotate needs far less. */
export const auditFileReplacementWaitMs = 1_000;
/**
 * Characters at the end of an audit file that a reader recognizes if the next file repeats them.
 * Fits four full batches.
 */
export const repeatedAuditCharsMax: number = 16 * MiB;

/** Burst size of the rate limit on audit lines for rejected unauthenticated requests. */
export const unauthenticatedAuditLineBurstMax = 500;
/** Rate limit on audit lines for rejected unauthenticated requests. It caps their volume at about 1 GiB per day. */
export const unauthenticatedAuditLinesPerSecond = 10;
/** Interval between summary lines for unauthenticated requests that were not logged individually. */
export const droppedAuditLineSummaryIntervalMs = 1_000;
/**
 * Maximum client addresses listed in one summary of unauthenticated requests. Further addresses are counted together.
 */
export const clientAddressesPerAuditSummaryMax = 20;

/**
 * Maximum request lines that an audit log query keeps in memory while looking for their response lines. Equals a node's
 * limit on concurrent requests.
 */
export const requestLinesAwaitingResponseMax = 20_000;

/** Size of the blocks in which an audit file is searched, newest first. One block holds about 10,000 lines. */
export const auditSearchBlockBytes: number = 8 * MiB;
/** Maximum bytes searched per page, about one second of work. A compressed file is always searched in full. */
export const searchBytesPerPageMax: number = 64 * MiB;
/**
 * Maximum extra lines that an audit search reads to find the response to a request. Covers a few seconds of logging at
 * peak load.
 */
export const linesScannedForAuditResponseMax = 20_000;

/** Delay before a failed rotation is retried. */
export const fileRotationRetryDelayMs = 10_000;

/** Minimum configurable rotation size. Smaller sizes would produce too many files to list. */
export const fileRotationBytesMin: number = MiB;
/** Default size at which an audit file is rotated. Compression then reduces it to about a tenth. */
export const fileRotationBytesDefault: number = 256 * MiB;
/** Default limit on the total size of a device's files. It fits the Helm chart's 10 GiB volume with room to spare. */
export const auditFilesTotalBytesDefault: number = 4096 * MiB;
/** Minimum configurable rotation age. Hourly files are granular enough for searches. */
export const fileRotationAgeMsMin = 3_600_000;

/** Maximum characters queued for a network device or standard output: two seconds of audit lines at peak load. */
export const deviceQueueCharsMax: number = 16 * MiB;
/** Delay before a failed network device is retried, because each attempt can take the full timeout. */
export const failedDeviceBackoffMs = 1_000;
/** Vault's default for `write_timeout`. */
export const deviceWriteTimeoutSecondsDefault = 2;
/**
 * Maximum `write_timeout`. A longer one would have no effect, because every write fails after `deviceWriteDeadlineMs`.
 */
export const deviceWriteTimeoutSecondsMax = 5;
/** Maximum lines per socket write. */
export const socketBatchLinesMax = 1_000;
/** Maximum concurrent requests to one HTTP audit server, with one line each. */
export const httpDeviceConcurrentRequestsMax = 16;
/** Maximum line size in a datagram. UDP over IPv4 carries 65,507 bytes, including the syslog header. */
export const datagramLineBytesMax = 65_000;
/** Maximum size of the header that `logger` puts before a line. It splits a message that exceeds the size of both. */
export const syslogHeaderBytesMax = 507;
/** Maximum audit devices per cluster. Every line is written to all of them. */
export const devicesMax = 16;
/** Maximum length of a line prefix. Fits any log collector tag, such as `@cee: `. */
export const linePrefixLengthMax = 64;
