const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * Maximum bytes of recent entries kept in memory when the log opens. Enough to serve most followers without disk reads.
 */
export const cachedLogTailBytesMax: number = 8 * MiB;

/**
 * Maximum queued calls in a log store. The driver has one write and a few reads in flight, so exceeding this is a bug.
 */
export const logStoreQueueLengthMax = 1024;

/** Maximum size of one entry. It must fit in a peer frame together with its header. */
export const storedEntryBytesMax: number = 4 * MiB;

/**
 * Maximum number of Raft log entries, and of bytes, packed into one LevelDB record. Packing reduces LevelDB's per-key
 * overhead. A full record takes about 1 ms to read.
 */
export const entriesPerLogRecordMax = 4096;
export const logRecordBytesMax: number = MiB;

/**
 * Size of LevelDB's in-memory write buffer. LevelDB holds up to two such buffers. A large buffer reduces the number of
 * table files written.
 */
export const levelDbWriteBufferBytes: number = 32 * MiB;

/**
 * Size of LevelDB's block cache. It is small because recent entries are kept in memory, and other reads are rare and
 * sequential.
 */
export const levelDbBlockCacheBytes: number = 4 * MiB;

/**
 * Size of a LevelDB table block, the unit of reading. LevelDB's default suffices because the log is read sequentially.
 */
export const levelDbBlockBytes = 4096;

/**
 * Maximum records deleted per batch after a compaction. A batch takes about 2 ms, so writes are not delayed for long.
 */
export const logRecordsDeletedPerBatchMax = 512;

/** Disk space is reclaimed once deleted log records occupy this many bytes. */
export const diskReclaimThresholdBytes: number = 32 * MiB;

/** The log's size is sampled after this many entries or bytes, whichever comes first. */
export const logSizeSampleIntervalEntries = 256;
export const logSizeSampleIntervalBytes: number = 256 * KiB;

/** Estimated disk space of an entry beyond its data: the record's header, its key and LevelDB's index. */
export const storedEntryOverheadBytes = 48;

/** Records read per LevelDB iterator call. Balances the cost of thread switches against reading too far ahead. */
export const logRecordsPerRead = 64;
export const logBytesPerRead: number = MiB;

/**
 * Interval at which the last synced log index is saved to the MARKER file. At startup, lost entries can be detected
 * only up to the saved index.
 */
export const syncedIndexSaveIntervalMs = 100;

/** Maximum size of a LevelDB write-ahead log file that the integrity check loads into memory. */
export const writeAheadLogBytesMax: number = 256 * MiB;

/** Maximum size of a LevelDB table file that the integrity check loads into memory. Valid tables are much smaller. */
export const levelDbTableBytesMax: number = 256 * MiB;

/**
 * Maximum length of each node list (such as the voters) in a stored membership. A longer list is treated as corrupt.
 */
export const nodesPerStoredMemberListMax = 256;

/** Maximum length of a stored snapshot ID. */
export const snapshotIdBytesMax = 256;

/** Maximum length of a cluster ID. */
export const clusterIdBytesMax = 64;

/** Records read per iterator call while the log is validated on open. */
export const logRecoveryRecordsPerRead = 1024;
