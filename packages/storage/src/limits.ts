const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * Maximum size of a storage key within a mount. The key and its namespace and mount IDs are used as AEAD associated
 * data, which is limited to 4 KiB.
 */
export const storageKeyBytesMax: number = 3 * KiB;

/** Maximum size of a value. Matches the log entry limit, so that any committed value can be stored. */
export const stateValueBytesMax: number = 4 * MiB;

/**
 * Capacity of the plaintext read cache: about 32,000 values of 2 KiB. The least recently read values are evicted first.
 */
export const plaintextCacheBytesMax: number = 64 * MiB;

/** Maximum size of a key in the database, with its mount's prefix. See `storageKeyBytesMax`. */
export const databaseKeyBytesMax: number = 3.5 * KiB;

/** Maximum size of the end of a key range. The binding copies the start and the end into one buffer of 4 KiB. */
export const rangeEndBytesMax: number = 4 * KiB - databaseKeyBytesMax - 1;

/** Time after which a list or the preparation of a batch yields to the event loop. */
export const databaseSliceMs = 4;

/** Size of the blocks that a view's thread encodes. Large enough to amortize a seek and a message. */
export const viewBlockBytes: number = 1 * MiB;
export const viewBlockRecordsMax = 8192;

/** Time without progress after which a view closes. Long enough for its reader to reconnect several times. */
export const viewStallTimeoutMs = 60_000;

/** Time without data after which a partly received snapshot is deleted. By then its sender has closed the view. */
export const incomingSnapshotIdleTimeoutMs: number = 2 * viewStallTimeoutMs;

/** Maximum cached per-mount state views. The cache is cleared when full. */
export const cachedMountStatesMax = 4096;
