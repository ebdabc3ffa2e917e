// Limits of the HTTP and gRPC listeners. Error messages name the limit that was exceeded.

const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum HTTP or gRPC request body size: a 1 MiB KV value plus 50% for escapes and whitespace. */
export const requestBodyBytesMax: number = 1.5 * MiB;
/** Maximum body size without a valid token: twice what a login, unseal or join request needs. */
export const unauthenticatedBodyBytesMax: number = 64 * KiB;
/** Estimated memory of a request in flight besides its body: headers and objects in Node and grpc-js. */
export const requestOverheadBytes: number = 16 * KiB;
/**
 * Number of HTTP chunks or frames that any request body may have. Larger bodies may have more (see
 * `averageBodyChunkBytesMin`). The limit bounds the CPU time spent on tiny chunks. HTTP/1.1 chunks that Node.js has
 * joined count as one, because no JavaScript runs for each of them.
 */
export const bodyChunksMax: number = 2 * KiB;
/** A request body may have `bodyChunksMax` chunks, plus one chunk for every this many bytes of its size. */
export const averageBodyChunkBytesMin = 64;
/** Maximum total header size. Service meshes send 20 KiB or more, which exceeds Node's default of 16 KiB. */
export const headerBytesMax: number = 64 * KiB;

/** Maximum token size. Matches `batchTokenLengthMax`, since a batch token contains its policies and metadata. */
export const tokenBytesMax = 8_192;
/** Maximum size of an idempotency key, which is retained for each idempotent request. A UUID needs 36 bytes. */
export const idempotencyKeyBytesMax = 128;
/** Maximum size of the namespace and wrap TTL headers. */
export const headerValueBytesMax = 512;

/** Maximum requests in a batch. They all run at once, so the limit is that of concurrent calls on a gRPC connection. */
export const batchItemsMax = 128;
/** Maximum size of a batch. The envelope has no token, and its items are parsed in one event loop turn. */
export const batchBytesMax: number = unauthenticatedBodyBytesMax;

/** Maximum number of times the JSON scan reads each byte, which keeps its cost linear. Enforced by tests. */
export const jsonScanPassesMax = 3;

/**
 * Longest timeout that a client may request. It is below the socket's idle timeout, so that the response can still be
 * sent.
 */
export const clientRequestedTimeoutMsMax = 90_000;

/** Timeout for receiving a whole request. */
export const requestTimeoutMs = 30_000;
/** Timeout for a socket without traffic, whether or not a request is in flight. */
export const socketIdleTimeoutMs = 120_000;
/**
 * Timeout for responding to an upload. A snapshot of tens of gigabytes must first be verified, replicated and
 * installed.
 */
export const uploadResponseTimeoutMs: number = 30 * 60_000;
export const tlsHandshakeTimeoutMs = 5_000;
/**
 * Maximum authenticated connections per listener. Additional connections count toward the limit for unauthenticated
 * connections.
 */
export const connectionsMax = 4_096;
/**
 * Maximum unauthenticated connections per listener (health checks, logins, CRL downloads). Beyond it, the longest idle
 * one is closed.
 */
export const unauthenticatedConnectionsMax = 1_024;
/** Time that a listener waits for requests in flight during shutdown before it closes their connections. */
export const listenerShutdownGraceMs = 4_000;

/** Maximum number of CA certificates read from a client's chain. Real chains are shorter. */
export const clientIntermediateCertificatesMax = 8;

/** Time after which a subscriber that does not read is disconnected. It can resume from its last position. */
export const slowSubscriberTimeoutMs = 30_000;
/** Interval between pings to subscribers. A WebSocket that has not responded by the next ping is closed. */
export const subscriberPingIntervalMs = 30_000;
/**
 * Maximum form of a POST to the OIDC authorization page. As a query it can grow threefold, and must fit in
 * `headerBytesMax`.
 */
export const authorizationFormBytesMax: number = 16 * KiB;
