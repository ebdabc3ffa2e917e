import { defaultDiskFullThresholdBytes } from '@lockstep/server/disk/limits';

const MiB = 1024 * 1024;

/** Bytes of a backup file between checks of the free space. */
export const backupSpaceCheckIntervalBytes: number = 4 * MiB;

/** Space that a backup file must leave free, so that a node on the same volume keeps accepting writes. */
export const backupFreeBytesMin: number = defaultDiskFullThresholdBytes + 64 * MiB;

/**
 * Size of one multipart upload part, which is buffered in memory. S3 allows 10,000 parts, each at least 5 MiB except
 * the last.
 */
export const uploadPartBytes: number = 16 * MiB;
export const uploadPartsMax = 10_000;

/**
 * Maximum number of files listed from a backup store. Each backup has at most two: the snapshot and its verification
 * marker.
 */
export const backupFilesMax = 20_000;

/** Age at which an incomplete upload is considered abandoned. A save takes hours at most. */
export const abandonedUploadAgeMs: number = 24 * 60 * 60_000;

/** Timeout for connecting to an S3 server. */
export const s3ConnectTimeoutMs = 10_000;
/** Timeout for an idle S3 connection. */
export const s3IdleTimeoutMs = 120_000;
/** Maximum size of an S3 response other than an object. A page of a listing has 1,000 keys of up to 1 KiB. */
export const s3ResponseBytesMax: number = 4 * MiB;
