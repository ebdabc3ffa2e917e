/**
 * Maximum size of the recovery command line recorded in the log. Fits two paths and the names of nine surviving nodes.
 */
export const recoveryCommandBytesMax = 2048;

/** Timeout of a probe of one member. A node without a leader delays its health check for less than half of this. */
export const memberProbeTimeoutMs = 5_000;

/** Maximum size of a member's response to a probe. A health response has about 500 bytes. */
export const memberProbeResponseBytesMax = 16_384;

/** Size of an epoch's random ID. It has to differ only among the recoveries of one cluster. */
export const epochIdBytes = 8;
