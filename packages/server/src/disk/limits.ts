const MiB = 1024 * 1024;

/** Default free disk space below which a node warns. Leaves a day or two to react on a busy cluster. */
export const defaultLowDiskWarningBytes: number = 1024 * MiB;

/**
 * Default free disk space below which client writes are rejected. Covers LevelDB's write buffers for the log and the
 * state (96 MiB), one compaction, and one second of writes at the peak rate.
 */
export const defaultDiskFullThresholdBytes: number = 256 * MiB;

/**
 * Lowest allowed setting for the free disk space below which client writes are rejected. Internal writes continue until
 * a quarter of that space remains. LevelDB needs the remainder for compaction.
 */
export const diskFullThresholdBytesMin: number = 64 * MiB;

/**
 * Default size of the ballast file, which reserves disk space. Deleting it frees enough for LevelDB to open and process
 * deletes.
 */
export const defaultBallastFileBytes: number = 64 * MiB;

/** Maximum configurable size of the ballast file. */
export const ballastFileBytesMax: number = 64 * 1024 * MiB;

/** Bytes written to the ballast file between fsyncs. Small chunks avoid stalling Raft log writes on the same disk. */
export const ballastFileChunkBytes: number = 1 * MiB;

/**
 * Safety margin that keeps the ballast file from filling the disk. To create the file, free space must exceed the
 * warning threshold by this factor times the file size.
 */
export const ballastHeadroomFactor = 2;

/**
 * Interval at which a node saves each peer's highest reported log position. Losing the latest positions in a crash is
 * tolerable: they serve only to detect peers whose disks were rolled back.
 */
export const highWaterMarkFlushIntervalMs = 5_000;

/** Maximum size of the high-water mark file, far above the needs of any cluster. */
export const highWaterMarkFileBytesMax: number = 1 * MiB;
