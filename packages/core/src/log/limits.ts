const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * Maximum bytes of recent entries kept in memory when the log opens. Enough to serve most followers without disk reads.
 */
export const cachedLogTailBytesMax: number = 8 * MiB;

/**
 * Maximum queued calls in a log store. The driver has one write and a few reads in flight, so exceeding this is a bug.
 */
export const queuedStoreCallsMax = 1024;

/** Maximum size of one entry. It must fit in a peer frame together with its header. */
export const storedEntryBytesMax: number = 4 * MiB;

/**
 * Maximum entries and bytes per record: enough to amortize LevelDB's per-key cost, while reading or truncating a record
 * takes about 1 ms.
 */
export const entriesPerLogRecordMax = 4096;
export const logRecordBytesMax: number = MiB;

/**
 * Size of LevelDB's write buffer, of which up to two are in memory. A large buffer writes fewer tables for entries that
 * are soon compacted.
 */
export const levelDbWriteBufferBytes: number = 32 * MiB;

/** Size of LevelDB's block cache. It is small because reads outside the in-memory tail are rare and sequential. */
export const levelDbBlockCacheBytes: number = 4 * MiB;

/**
 * Size of a LevelDB table block, the unit of reading. LevelDB's default suffices because the log is read sequentially.
 */
export const levelDbBlockBytes = 4096;

/**
 * Maximum records deleted per batch after a compaction. A batch takes about 2 ms, so writes are not delayed for long.
 */
export const deletesPerBatchMax = 512;

/**
 * Size of deleted records at which their disk space is reclaimed: four times the log's growth between two compactions.
 */
export const diskReclaimThresholdBytes: number = 256 * MiB;

/** Records read per LevelDB iterator call. Balances the cost of thread switches against reading too far ahead. */
export const logRecordsPerRead = 64;
export const logBytesPerRead: number = MiB;

/**
 * Interval at which the last synced log index is saved to the MARKER file. At startup, lost entries can be detected
 * only up to the saved index.
 */
export const syncedIndexSaveIntervalMs = 100;

/**
 * Maximum size of a LevelDB write-ahead log, which is scanned in memory. It is several times the size of the write
 * buffer.
 */
export const writeAheadLogBytesMax: number = 256 * MiB;

/**
 * Maximum size of a LevelDB table, which is verified in memory. Valid tables are at most about the size of the write
 * buffer.
 */
export const levelDbTableBytesMax: number = 256 * MiB;

/**
 * Maximum node IDs per list in a stored membership. Far above any practical cluster, but low enough to reject corrupt
 * data early.
 */
export const storedMembersMax = 256;

/** Maximum length of a stored snapshot ID. */
export const snapshotIdBytesMax = 256;

/** Maximum length of a cluster ID. */
export const clusterIdBytesMax = 64;

/** Records and bytes read per iterator call while the log is validated on open. */
export const logRecoveryRecordsPerRead = 1024;
export const logRecoveryBytesPerRead: number = MiB;
