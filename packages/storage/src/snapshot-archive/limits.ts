const KiB = 1024;

/** Maximum size of a snapshot file's header. It includes the keyring, which takes 180 KiB with 4,096 key versions. */
export const savedSnapshotHeaderBytesMax: number = 512 * KiB;

/** Plaintext bytes per encrypted chunk. One chunk blocks the event loop for about a millisecond. */
export const savedSnapshotChunkBytes: number = 256 * KiB;

/** Maximum concurrent snapshot saves per node, because each reads the disk at full speed. */
export const concurrentSnapshotSavesMax = 2;

/** Size at which a tar entry of an archive ends. A save buffers one entry. */
export const archiveEntryBytes: number = 1024 * KiB;

/**
 * Bytes that a decompressed archive may have beyond `decompressionRatioMax` times its compressed size. This allows for
 * the header and tar padding, which compress well.
 */
export const decompressionOverheadBytesMax: number = 2048 * KiB;
/** Maximum ratio of an archive's decompressed size to its compressed size. */
export const decompressionRatioMax = 2;
