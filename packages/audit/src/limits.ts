const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum nesting depth of audited data: the listeners' JSON limit (64) plus a few levels added by engines. */
export const auditDataDepthMax = 72;

/**
 * Maximum values per audit line that get their own HMAC (about 2 µs each). Further arrays and objects are hashed whole.
 */
export const hashedValuesPerLineMax = 2000;

/** Maximum logged characters of an unauthenticated request's path or error. Longer than any real path. */
export const unauthenticatedTextLengthMax = 256;

/** Maximum characters per audit line. Fits a 1.5 MiB request in which every JSON property name needs escaping. */
export const auditLineCharsMax: number = 12 * MiB;

/**
 * Size of the cache of HMACs for repeated values, such as issuer certificates and accessors. The cache retains up to
 * twice this many entries.
 */
export const fingerprintCacheSize = 512;

/** Maximum length of a value in the fingerprint cache. Fits a chain of two certificates. */
export const fingerprintCacheValueCharsMax: number = 8 * KiB;

/**
 * Size of the set of HMACs seen only once, which is used to detect repeated values worth caching. The set retains up to
 * twice this many entries, of 80 bytes each.
 */
export const fingerprintCandidateCacheSize = 4096;

/** Maximum audit lines waiting to be written to one device. Each request needs two. Further requests are rejected. */
export const pendingAuditLinesMax = 40_000;

/** Maximum characters queued for one file. Beyond this, the disk is assumed stalled and requests are rejected. */
export const fileSinkQueueCharsMax: number = 64 * MiB;

/** Timeout for a sink to accept a line. Well below the 30 s that clients wait. */
export const sinkWriteDeadlineMs = 5_000;

/** Maximum characters per write call, so that a backlog is not copied into one buffer. */
export const fileWriteBatchCharsMax: number = 4 * MiB;

/** Maximum problems listed in a verification report. The rest are only counted. */
export const verificationProblemsListedMax = 100;

/** Interval between checks for a deleted audit file. Lines written between deletion and detection are lost. */
export const deletedFileCheckIntervalMs = 1_000;

/**
 * Maximum burst of rejected unauthenticated requests logged individually (a few hundred bytes each). Covers a broken
 * client or casual probing.
 */
export const unauthenticatedLineBurstMax = 500;
/** Sustained rate of rejected unauthenticated requests logged individually: at most 1 GiB per day. */
export const unauthenticatedLinesPerSecond = 10;
/** Interval between summary lines for unauthenticated requests that were not logged individually. */
export const unauthenticatedSummaryIntervalMs = 1_000;
/** Maximum client addresses listed in a summary line. Further addresses share one counter. */
export const summaryClientAddressesMax = 20;

/**
 * Maximum request lines that an audit log query keeps in memory while looking for their response lines. Equals a node's
 * limit on concurrent requests.
 */
export const queryUnansweredRequestsMax = 20_000;

/** Size of the blocks in which an audit file is searched, newest first. One block holds about 10,000 lines. */
export const auditSearchBlockBytes: number = 8 * MiB;
/** Maximum bytes searched per page, about one second of work. A compressed file is always searched in full. */
export const searchBytesPerPageMax: number = 64 * MiB;
/**
 * Maximum lines that a search reads past the end of a block to find a request's response line. Covers a few seconds of
 * logging at peak load.
 */
export const responseLookaheadLines = 20_000;

/** Delay before a failed rotation is retried. */
export const fileRotationRetryDelayMs = 10_000;

/** Minimum configurable rotation size. Smaller sizes would produce too many files to list. */
export const fileRotationBytesMin: number = MiB;
/** Default size at which an audit file is rotated. Compression then reduces it to about a tenth. */
export const fileRotationBytesDefault: number = 256 * MiB;
/** Minimum configurable rotation age. Hourly files are granular enough for searches. */
export const fileRotationAgeMsMin = 3_600_000;

/** Maximum characters queued for a network device or standard output: two seconds of audit lines at peak load. */
export const sinkQueueCharsMax: number = 16 * MiB;
/** Delay before a failed network device is retried, because each attempt can take the full timeout. */
export const failedDeviceBackoffMs = 1_000;
/** Vault's default for `write_timeout`. */
export const deviceWriteTimeoutSecondsDefault = 2;
/**
 * Maximum `write_timeout`. A longer one would have no effect, because every write fails after `sinkWriteDeadlineMs`.
 */
export const deviceWriteTimeoutSecondsMax = 5;
/** Maximum lines per socket write. */
export const socketBatchLinesMax = 1_000;
/** Maximum concurrent requests to one HTTP audit server, with one line each. */
export const httpDeviceConcurrentRequestsMax = 16;
/** Maximum line size in a datagram. UDP over IPv4 carries 65,507 bytes, including the syslog header. */
export const datagramLineBytesMax = 65_000;
/** Maximum audit devices per cluster. Every line is written to all of them. */
export const devicesMax = 16;
/** Maximum length of a line prefix. Fits any log collector tag, such as `@cee: `. */
export const linePrefixLengthMax = 64;
