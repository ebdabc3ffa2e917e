// Apply uses these limits, so changing one needs a new fact version.

/** Maximum versions of one object. */
export const versionsMax = 20;
/** Maximum size of one object's versions. It fits 20 definitions of the largest size. */
export const objectHistoryBytesMax: number = 384 * 1024;
/** Versions that are kept whatever their size, so that the last change of a large policy can be shown. */
export const versionsMin = 2;
/** Bytes that a version counts as besides its value and path. This also bounds the number of deleted objects. */
export const versionOverheadBytes = 512;
/** Maximum size of the histories of a namespace's deleted objects. */
export const deletedHistoryBytesMax: number = 8 * 1024 * 1024;
/** Their maximum share of a storage quota, so that deleting objects frees space. */
export const deletedHistoryQuotaShare = 0.1;
/** Time for which a deleted object's history is kept. */
export const deletedHistoryRetentionMs: number = 90 * 86_400_000;
/** Minimum time between two expiries in a namespace, unless the first left work. */
export const expiryIntervalMs = 86_400_000;
/** Maximum histories that one change or expiry removes. That many of the smallest make room for the largest. */
export const removedHistoriesMax = 1_024;
