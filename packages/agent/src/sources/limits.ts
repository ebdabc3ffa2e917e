/** Default interval between reads of a secret that has no lease, and between lookups of a lease. */
export const pollIntervalMsDefault = 60_000;
/** A poll interval varies by up to this fraction, so that processes that started together do not read together. */
export const pollJitterFraction = 0.2;
/** Delay between the scheduled rotation of a static credential and the next read, which lets the rotation finish. */
export const staticRotationDelayMs = 1_000;
