const MiB = 1024 * 1024;

/** One part of an upload, which is held in memory: S3 takes 10,000 of them, and none but the last below 5 MiB. */
export const uploadPartBytes: number = 16 * MiB;
export const uploadPartsMax = 10_000;

/** Names that are read of one place. Each snapshot has two at most. */
export const keptNamesMax = 20_000;

/** What was begun and not ended for so long is nobody's any more: a save ends in hours. */
export const abandonedMs: number = 24 * 60 * 60_000;

/** An S3 server that doesn't answer. */
export const s3ConnectMs = 10_000;
/** A connection to it on which nothing moves. */
export const s3IdleMs = 120_000;
