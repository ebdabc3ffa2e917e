const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * Maximum size of a frame, which is one gRPC message that carries a batch of peer messages. It must fit two
 * maximum-size Raft append messages.
 */
export const frameBytesMax: number = 8 * MiB;

/**
 * Maximum size of the reusable encoding buffer. Typical frames under full load fit; larger ones are allocated
 * separately.
 */
export const frameEncodeBufferBytesMax: number = 1 * MiB;

/** Maximum messages per frame. Typical frames hold only a few, because proposals are already batched. */
export const frameMessagesMax = 4096;

/** Maximum log entries in one Raft append message. In practice, the limit on message size allows only half as many. */
export const entriesPerAppendMax = 65_536;

/** Maximum transactions per `propose` message, far above a follower's largest batch. */
export const transactionsPerProposalMax = 16_384;

/** Maximum node ids per membership list. Exceeds any realistic cluster, but rejects malformed input early. */
export const nodeIdsPerMemberListMax = 256;

/** Maximum length of a snapshot id. */
export const encodedSnapshotIdBytesMax = 256;

/** Maximum length of a leader's refusal message. */
export const leaderErrorMessageBytesMax = 512;

/** Maximum length of a cluster id. */
export const encodedClusterIdBytesMax = 64;

/**
 * Log entries are copied out of a received buffer if they occupy less than this fraction of it. Otherwise a few small
 * cached entries would keep a large buffer in memory.
 */
export const smallEntryCopyThresholdRatio = 0.25;

/** Oldest supported peer protocol version. */
export const peerProtocolVersionMin = 4;
export const peerProtocolVersionMax = 4;

/** Maximum size of a snapshot chunk. Amortizes per-message overhead without stalling the event loop. */
export const snapshotChunkBytesMax: number = 256 * KiB;

/**
 * Send queue size per peer above which new entries are dropped. Raft retransmits them, so queueing would only add
 * latency.
 */
export const appendQueueBytesMax: number = 16 * MiB;

/** Maximum size of a peer's send queue. On overflow, the stream is closed rather than silently losing messages. */
export const peerQueueBytesMax: number = 32 * MiB;

/** Maximum size of a client-to-server message, which is always a handshake message or a snapshot request. */
export const peerRequestBytesMax = 1024;

/** Maximum streams per connection. Covers the message stream, snapshot transfers and streams that are still closing. */
export const streamsPerConnectionMax = 8;

/** Maximum memory per HTTP/2 server session: twice the send queue limit. grpc-js has no default limit. */
export const http2SessionMemoryMegabytesMax = 64;

/** Maximum authenticated connections on the peer port. Each peer needs two. */
export const peerConnectionsMax = 256;

/** Maximum unauthenticated connections on the peer port. A member uses one only during its handshake. */
export const unauthenticatedPeerConnectionsMax = 128;

/** Period over which TLS handshakes are counted and load is measured. It is much shorter than an election timeout. */
export const handshakeRateLimitWindowMs = 250;

/** Event loop utilization above which a node is considered busy. */
export const eventLoopBusyThreshold = 0.9;

/**
 * Maximum TLS handshakes per source network in one rate-limit window. At 1.6 ms each, they take less than half an
 * election timeout in total.
 */
export const handshakesPerWindowMax = 300;

/**
 * Maximum TLS handshakes per source network in one rate-limit window while the node is busy. This many handshakes take
 * about a third of the window's CPU time.
 */
export const handshakesPerWindowWhenBusyMax = 50;

/** How long a source network is exempt from the TLS handshake rate limit after one of its clients authenticates. */
export const handshakeLimitExemptionTtlMs = 120_000;

/** Maximum networks exempt from the handshake limit. Each uses about 100 bytes. */
export const rateLimitExemptNetworksMax = 10_000;

/** Timeout for the TLS handshake, and for the peer's first message after it. */
export const handshakeTimeoutMs = 3000;

/** Delay before a removed node's connections are closed, so that its final response is delivered. */
export const removedPeerDisconnectDelayMs = 1000;

/**
 * HTTP/2 flow-control window of the gRPC client, which is the side that receives peer messages. The server's window is
 * fixed at 64 KiB.
 */
export const flowControlWindowBytes: number = 8 * MiB;

/** Bounds of the exponential reconnect backoff. Jitter shortens each delay by up to half. */
export const reconnectDelayMsMin = 50;
export const reconnectDelayMsMax = 2000;

/** Maximum number of refused connections logged per second, so that unauthenticated clients cannot flood the log. */
export const refusedConnectionLogsPerSecondMax = 10;

/**
 * Maximum size of a state digest. A digest holds a 256-bit hash and a key version, which need about half of this limit.
 */
export const stateDigestBytesMax = 80;

/** Maximum length of a build's version string, including suffixes. */
export const versionStringBytesMax = 64;

/** Maximum size of an epoch proof on the wire: an epoch and an HMAC-SHA256, as text. */
export const epochProofBytesMax = 128;
