// Limits of one workload's socket. All sockets share an event loop, so each has its own share.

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
