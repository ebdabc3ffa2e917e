const KiB = 1024;

/** Plaintext bytes per encrypted chunk. One chunk blocks the event loop for about a millisecond. */
export const savedSnapshotChunkBytes: number = 256 * KiB;

/**
 * Bytes that a decompressed archive may have beyond `decompressionRatioMax` times its compressed size. This allows for
 * the header and tar padding, which compress well.
 */
export const decompressionOverheadBytesMax: number = 2048 * KiB;
/** Maximum ratio of an archive's decompressed size to its compressed size. */
export const decompressionRatioMax = 2;
