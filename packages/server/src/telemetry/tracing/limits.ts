/** Requests that wait to be told of, each of some hundred bytes. Beyond it they are dropped, and counted. */
export const tracesWaitingMax = 4_096;
/** Requests in one message: a fraction of a millisecond to write, so that no heartbeat waits for it. */
export const tracesAtOnceMax = 128;
/** How long a first one waits for company. */
export const traceDelayMs = 1_000;
/** A collector that takes longer is down. OpenTelemetry's own default. */
export const traceSendMs = 10_000;
/** What a collector answers is not looked at. */
export const traceAnswerBytesMax: number = 64 * 1024;
/** A collector that is down is told of in the log this often. */
export const traceFailureLogMs = 60_000;
/** Steps of one request that are told: one that is decided anew several times has some twenty. */
export const traceStepsMax = 32;
