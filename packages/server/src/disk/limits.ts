const MiB = 1024 * 1024;

/**
 * Default disk-full threshold: client writes are rejected if less space is free. It leaves room for the databases'
 * write buffers (96 MiB), a small compaction, and one second of writes at the peak rate.
 */
export const defaultDiskFullThresholdBytes: number = 256 * MiB;

/**
 * Interval at which a node checks whether to restart for a rebuild of its state, and whether a rebuild has caught up.
 */
export const rebuildPollIntervalMs = 250;
