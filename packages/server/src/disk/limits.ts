const MiB = 1024 * 1024;

/** Default free disk space below which a node warns. Leaves a day or two to react on a busy cluster. */
export const defaultDiskWarnFreeBytes: number = 1024 * MiB;

/**
 * Default free disk space below which client writes are rejected. Covers LevelDB's write buffers for the log and the
 * state (96 MiB), one compaction, and one second of writes at the peak rate.
 */
export const defaultWriteStopFreeBytes: number = 256 * MiB;

/**
 * Lowest configurable free space threshold for rejecting client writes. Internal writes stop at a quarter of the
 * threshold, which must still leave room for LevelDB's compactions.
 */
export const writeStopFreeBytesMin: number = 64 * MiB;

/**
 * Default size of the ballast file, which reserves disk space. Deleting it frees enough for LevelDB to open and process
 * deletes.
 */
export const defaultBallastFileBytes: number = 64 * MiB;

/** Maximum configurable size of the ballast file. */
export const ballastFileBytesMax: number = 64 * 1024 * MiB;

/** Bytes written to the ballast file between fsyncs. Bounds the delay to the Raft log's fsync. */
export const ballastFileChunkBytes: number = 1 * MiB;

/**
 * Free space required above the warning threshold to create the ballast file, as a multiple of its size. Prevents the
 * ballast from filling the disk.
 */
export const ballastHeadroomFactor = 2;

/**
 * Interval between saves of the highest log position that each peer has reported. A lost update only makes a rollback
 * of a peer's disk harder to detect.
 */
export const highWaterMarkFlushIntervalMs = 5_000;

/** Maximum size of the high-water mark file, far above the needs of any cluster. */
export const highWaterMarkFileBytesMax: number = 1 * MiB;
