const MiB = 1024 * 1024;

/** Default free disk space below which a node warns. Leaves a day or two to react on a busy cluster. */
export const defaultLowDiskWarningBytes: number = 1024 * MiB;

/**
 * A node also warns unless this multiple of its state's size is free above the disk-full threshold. Installing a
 * snapshot needs a second copy of the state, and RocksDB needs room to compact it.
 */
export const freeSpaceToStateSizeRatioMin = 1.25;

/** Interval between measurements of the state's size. One reads the size of every file, up to 64 for each GiB. */
export const stateSizeCheckIntervalMs = 5_000;

/**
 * Default disk-full threshold: client writes are rejected if less space is free. It leaves room for the databases'
 * write buffers (96 MiB), a small compaction, and one second of writes at the peak rate.
 */
export const defaultDiskFullThresholdBytes: number = 256 * MiB;

/**
 * Share of the disk-full threshold that is meant for a compaction.
 * The threshold rises if the state's compactions need more.
 */
export const compactionShareOfThreshold = 0.5;

/**
 * Lowest allowed value of the disk-full threshold, the free space below which client writes are rejected. The node's
 * own writes stop at a quarter of the threshold, which leaves the databases room for compaction.
 */
export const diskFullThresholdBytesMin: number = 64 * MiB;

/**
 * Default size of the ballast file, which reserves disk space.
 * Deleting it frees enough for the databases to open and process deletes.
 */
export const defaultBallastFileBytes: number = 64 * MiB;

/** Maximum configurable size of the ballast file. */
export const ballastFileBytesMax: number = 64 * 1024 * MiB;

/** Bytes written to the ballast file between fsyncs. Small chunks avoid stalling Raft log writes on the same disk. */
export const ballastFileChunkBytes: number = 1 * MiB;

/**
 * The ballast file is created only if free space is at least the warning threshold plus this multiple of the file's
 * size. This keeps the file from filling the disk.
 */
export const freeSpaceToBallastSizeRatioMin = 2;

/**
 * Interval at which a node saves each peer's highest reported log position. Losing the latest positions in a crash is
 * tolerable: they serve only to detect peers whose disks were rolled back.
 */
export const peerLogPositionFlushIntervalMs = 5_000;

/** Maximum size of the file that stores each peer's highest log position. Far more than any cluster needs. */
export const peerLogPositionFileBytesMax: number = 1 * MiB;

/**
 * Interval at which a node checks whether to restart for a rebuild of its state, and whether a rebuild has caught up.
 */
export const rebuildPollIntervalMs = 250;

/** Restarts of a process for a rebuild of the state. A disk that corrupts the state more often needs an operator. */
export const rebuildRestartsMax = 3;
