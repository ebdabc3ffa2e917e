// Limits of one workload's socket. All sockets share an event loop, so each has its own share.

/** Maximum connections. Each process of a workload may have one, and some servers fork a process for each core. */
export const connectionsMax = 128;
/** Maximum open calls on all connections. An ended call counts until the client closes its stream. */
export const callsMax = 256;
/** Maximum size of a request. Envoy's requests list its extensions, in about 60 KiB. */
export const requestBytesMax: number = 256 * 1024;
/**
 * Maximum payload of an HTTP/2 frame, which is the protocol's default, and size of a header block. gRPC's default
 * allows 8 KiB of headers.
 */
export const frameBytesMax: number = 16 * 1024;
/** Maximum CONTINUATION frames of a header block, as in nghttp2. Each one copies the block. */
export const continuationFramesMax = 8;
/** Maximum fields of a request. Decoding the 131,072 empty strings that fit in one would block the event loop. */
export const requestFieldsMax = 256;

/** Sustained rate of input. Work other than reading is charged as the numbers of bytes below. */
export const inputBytesPerSecond: number = 1024 * 1024;
/** Input that is not slowed down after an idle period. */
export const inputBurstBytes: number = 1024 * 1024;
/** Input that is processed in one turn of the event loop. It holds at most about 100 HTTP/2 frames. */
export const inputSliceBytes = 1024;
/** Charge for a call, and for each of its messages: fewer than 1,000 calls each second. */
export const messageChargeBytes = 512;
/** Charge for each byte of a stream's response, whether or not it is sent: at most 16 MiB each second. */
export const responseChargePerByte: number = 1 / 16;
/** Charge for a connection: at most 128 each second. */
export const connectionChargeBytes: number = 8 * 1024;
/** Charge for a request to Lockstep: at most 16 each second. */
export const mintChargeBytes: number = 64 * 1024;

/** Maximum sets of audiences whose JWT-SVID is cached, and separately whose minting is pending. */
export const jwtAudienceSetsMax = 64;
/** Maximum size of one request's audiences, as JSON. */
export const jwtAudienceBytesMax = 4096;
/** Time that a request waits for a new JWT-SVID before it gets the previous one, if that is still valid. */
export const jwtRenewalWaitMs = 1_000;
/** Maximum size of a JWT-SVID to validate. HTTP servers refuse larger headers. */
export const jwtBytesMax: number = 16 * 1024;
