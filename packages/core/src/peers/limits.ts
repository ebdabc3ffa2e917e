const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum size of a frame (one gRPC message). Fits two of the largest appends, because appends are batched. */
export const frameBytesMax: number = 8 * MiB;

/**
 * Maximum size of the reusable encoding buffer. Typical frames under full load fit; larger ones are allocated
 * separately.
 */
export const frameEncodeBufferBytesMax: number = 1 * MiB;

/** Maximum messages per frame. Typical frames hold only a few, because proposals are already batched. */
export const frameMessagesMax = 4096;

/** Maximum entries per append: twice the number of empty entries (32 bytes each) that fit the largest append. */
export const appendEntriesMax = 65_536;

/** Maximum transactions per `propose` message, far above a follower's largest batch. */
export const transactionsPerProposalMax = 16_384;

/** Maximum node ids per membership list. Exceeds any realistic cluster, but rejects malformed input early. */
export const nodeIdsPerMemberListMax = 256;

/** Maximum length of a snapshot id. */
export const frameSnapshotIdBytesMax = 256;

/** Maximum length of a leader's refusal message. */
export const refusalTextBytesMax = 512;

/** Maximum length of a cluster id. */
export const frameClusterIdBytesMax = 64;

/**
 * Minimum fraction of a frame's buffer that entries must fill to share it. Smaller entries are copied, so that the log
 * cache does not retain large frames.
 */
export const sharedFrameFillRatioMin = 0.25;

/**
 * Range of supported peer protocol versions. Versions before 3 are rejected because they allowed writes with only a
 * member's TLS key.
 */
export const peerProtocolVersionMin = 3;
export const peerProtocolVersionMax = 3;

/** Maximum size of a snapshot chunk. Amortizes per-message overhead without stalling the event loop. */
export const snapshotChunkBytesMax: number = 256 * KiB;

/**
 * Send queue size per peer above which new entries are dropped. Raft retransmits them, so queueing would only add
 * latency.
 */
export const appendQueueBytesMax: number = 16 * MiB;

/**
 * Send queue size per peer above which the stream is closed, because messages other than appends must not be dropped
 * silently.
 */
export const peerQueueBytesMax: number = 32 * MiB;

/** Maximum size of a client-to-server message, which is always a handshake message or a snapshot request. */
export const peerRequestBytesMax = 1024;

/** Maximum streams per connection. Covers the message stream, snapshot transfers and streams that are still closing. */
export const connectionStreamsMax = 8;

/** Maximum memory per HTTP/2 server session: twice the send queue limit. grpc-js has no default limit. */
export const http2SessionMemoryMegabytesMax = 64;

/** Maximum authenticated connections on the peer port. Each peer needs two. */
export const peerConnectionsMax = 256;

/** Maximum unauthenticated connections on the peer port. A member uses one only during its handshake. */
export const unauthenticatedPeerConnectionsMax = 128;

/** Window for counting handshakes and measuring load. It is much shorter than an election timeout. */
export const handshakeRateLimitWindowMs = 250;

/** Event loop utilization above which a node is considered busy. */
export const busyEventLoopUtilization = 0.9;

/**
 * Maximum TLS handshakes per network and window. At 1.6 ms each, a burst blocks the node for less than half an election
 * timeout.
 */
export const handshakesPerWindowMax = 300;

/**
 * Maximum TLS handshakes per source network in one rate-limit window while the node is busy. This many handshakes take
 * about a third of the window's CPU time.
 */
export const handshakesWhenBusyMax = 50;

/**
 * Time for which a successful authentication exempts a network from the handshake limit. Covers clients that reconnect
 * every minute.
 */
export const handshakeRateLimitExemptionMs = 120_000;

/** Maximum networks exempt from the handshake limit. Each uses about 100 bytes. */
export const rateLimitExemptNetworksMax = 10_000;

/** Timeout for the TLS handshake, and for the peer's first message after it. */
export const handshakeTimeoutMs = 3000;

/** Delay before a removed node's connections are closed, so that its final response is delivered. */
export const removedPeerGraceMs = 1000;

/**
 * Client HTTP/2 flow-control window. Frames flow from server to client because the server's window is fixed at 64 KiB.
 */
export const flowControlWindowBytes: number = 8 * MiB;

/** Keepalive ping interval and timeout. A dead peer is detected within one or two election timeouts. */
export const keepaliveTimeMs = 2000;
export const keepaliveTimeoutMs = 2000;

/** Bounds of the exponential reconnect backoff. Jitter shortens each delay by up to half. */
export const reconnectDelayMsMin = 50;
export const reconnectDelayMsMax = 2000;

/** Maximum number of refused connections logged per second, so that unauthenticated clients cannot flood the log. */
export const refusalsLoggedPerSecondMax = 10;

/** Maximum size of a state digest: twice the size of a 256-bit hash and its key version. */
export const stateDigestBytesMax = 80;

/** Maximum length of a build's version string, including suffixes. */
export const versionStringBytesMax = 64;
