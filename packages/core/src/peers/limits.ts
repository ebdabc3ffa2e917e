const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * Maximum size of a frame, which is one gRPC message that carries a batch of peer messages. It must fit two
 * maximum-size Raft append messages.
 */
export const frameBytesMax: number = 8 * MiB;

/** Maximum messages per frame. Typical frames hold only a few, because proposals are already batched. */
export const frameMessagesMax = 4096;

/** Maximum log entries in one Raft append message. In practice, the limit on message size allows only half as many. */
export const entriesPerAppendMax = 65_536;

/** Maximum node ids per membership list. Exceeds any realistic cluster, but rejects malformed input early. */
export const nodeIdsPerMemberListMax = 256;

/** Maximum length of a snapshot id. */
export const encodedSnapshotIdBytesMax = 256;

/** Maximum length of a leader's refusal message. */
export const leaderErrorMessageBytesMax = 512;

/** Maximum size of a snapshot chunk. Amortizes per-message overhead without stalling the event loop. */
export const snapshotChunkBytesMax: number = 256 * KiB;

/** Maximum size of a peer's send queue. On overflow, the stream is closed rather than silently losing messages. */
export const peerQueueBytesMax: number = 32 * MiB;

/** Maximum size of a client-to-server message, which is always a handshake message or a snapshot request. */
export const peerRequestBytesMax = 1024;

/** Maximum memory per HTTP/2 server session: twice the send queue limit. grpc-js has no default limit. */
export const http2SessionMemoryMegabytesMax = 64;

/** Timeout for the TLS handshake, and for the peer's first message after it. */
export const handshakeTimeoutMs = 3000;
