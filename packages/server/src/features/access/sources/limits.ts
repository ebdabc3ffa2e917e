/** Maximum tokens or leases that one transaction revokes. */
export const revocationsPerBatchMax = 256;
/** A scan is followed by a pause of this many times its duration, so scans take a tenth of the leader's time. */
export const scanPauseFactor = 9;
/** Like `scanPauseFactor`, for a round of a continuous check. That of a certificate login verifies signatures. */
export const sweepPauseFactor = 49;
