/** Time limit of a probe, including its connection. */
export const probeTimeoutMs = 3_000;
/**
 * Minimum time between two probes of an endpoint, and between two drops of its connections.
 * Each can cost a TLS handshake.
 */
export const probeIntervalMsMin = 1_000;
/** Time that a probe runs alone before the next endpoint is also probed, as for connections in RFC 8305. */
export const probeStaggerMs = 250;
/** Time for which a failover waits for the probes of one region. */
export const failoverWaitMs = 2_000;
/** The same time for DNS, or if all candidates are learned. A firewall may drop the packets to those. */
export const optionalWaitMs = 1_000;
/**
 * Time without a response after which the endpoint of an attempt is probed, and the time limit for an HTTP connection.
 */
export const silenceMsMax = 5_000;
/**
 * Longest time between two probes for a return to a preferred address, and between two resolutions of the name in use.
 */
export const returnDelayMsMax = 30_000;
/** Maximum IP addresses that are used of one name. */
export const addressesPerNameMax = 16;
/** Maximum learned addresses. It fits two regions of five nodes while all of them are being replaced. */
export const learnedAddressesMax = 32;
/** Time from a successful request to the next read of the members. A client that closes sooner never reads them. */
export const memberRefreshDelayMs = 2_000;
/** Interval between an idle client's reads of the members. */
export const idleMemberRefreshIntervalMs = 30_000;
/**
 * Time for which a heartbeat replaces a probe. It lies between `eventPingIntervalMs` and `silenceMsMax`.
 */
export const heartbeatLifetimeMs = 4_800;
/** Time without a response after which a timeout moves requests away from an endpoint, even if it has a heartbeat. */
export const slowEndpointMsMax = 60_000;
