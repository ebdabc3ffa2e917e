const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * Maximum number of Raft log entries, and of bytes, packed into one LevelDB record. Packing reduces LevelDB's per-key
 * overhead. A full record takes about 1 ms to read.
 */
export const entriesPerLogRecordMax = 4096;
export const logRecordBytesMax: number = MiB;
