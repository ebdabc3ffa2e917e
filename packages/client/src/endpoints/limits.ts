/** Time limit of a probe, including its connection. */
export const probeTimeoutMs = 3_000;
/**
 * Minimum time between two probes of an endpoint, and between two drops of its connections.
 * Each can cost a TLS handshake.
 */
export const probeIntervalMsMin = 1_000;
/**
 * Time without a response after which the endpoint of an attempt is probed, and the time limit for an HTTP connection.
 */
export const silenceMsMax = 5_000;
/**
 * Longest time between two probes for a return to a preferred address, and between two resolutions of the name in use.
 */
export const returnDelayMsMax = 30_000;
/**
 * Time for which a heartbeat replaces a probe. It lies between `eventPingIntervalMs` and `silenceMsMax`.
 */
export const heartbeatLifetimeMs = 4_800;
