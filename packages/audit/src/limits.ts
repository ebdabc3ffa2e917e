const KiB = 1024;
const MiB = 1024 * KiB;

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

/** The lengths to which the texts of a shortened line are truncated, until it fits. The last one fits an HMAC. */
export const shortenedTextLengths: readonly number[] = [auditedTextLengthMax, 512, 128];

/** Maximum logged characters of an unauthenticated request's path or error. Longer than any real path. */
export const unauthenticatedAuditFieldLengthMax = 256;

/** Maximum characters per audit line. Large enough for a 1.5 MiB request after worst-case JSON escaping. */
export const auditLineCharsMax: number = 12 * MiB;

/** Maximum lists whose fingerprints are cached. Each takes up to 160 kB, for `hashedValuesPerLineMax` values. */
export const cachedAuditListsMax = 32;

/** Timeout for writing one audit line. It is well below the 30 s client timeout. */
export const deviceWriteDeadlineMs = 5_000;

/**
 * Maximum request lines that an audit log query keeps in memory while looking for their response lines. Equals a node's
 * limit on concurrent requests.
 */
export const requestLinesAwaitingResponseMax = 20_000;

/** Minimum configurable rotation size. Smaller sizes would produce too many files to list. */
export const fileRotationBytesMin: number = MiB;
/** Default size at which an audit file is rotated. Compression then reduces it to about a tenth. */
export const fileRotationBytesDefault: number = 256 * MiB;

/** Maximum characters queued for a network device or standard output: two seconds of audit lines at peak load. */
export const deviceQueueCharsMax: number = 16 * MiB;
/**
 * Maximum `write_timeout`. A longer one would have no effect, because every write fails after `deviceWriteDeadlineMs`.
 */
export const deviceWriteTimeoutSecondsMax = 5;
/** Maximum lines per socket write. */
export const socketBatchLinesMax = 1_000;
/** Maximum line size in a datagram. UDP over IPv4 carries 65,507 bytes, including the syslog header. */
export const datagramLineBytesMax = 65_000;
/** Maximum length of a line prefix. Fits any log collector tag, such as `@cee: `. */
export const linePrefixLengthMax = 64;
