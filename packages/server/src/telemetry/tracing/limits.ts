/** Maximum traces queued for export, at a few hundred bytes each. Further traces are dropped and counted. */
export const queuedTracesMax = 4_096;
/** Maximum traces per batch. Encoding takes under a millisecond, so it does not delay heartbeats. */
export const traceBatchSizeMax = 128;
/** Time to wait for more traces before sending a partial batch. */
export const traceBatchDelayMs = 1_000;
/** Timeout of an export request. This is OpenTelemetry's default. */
export const traceExportTimeoutMs = 10_000;
/** Maximum size of a collector's response. The body is ignored. */
export const traceCollectorResponseBytesMax: number = 64 * 1024;
/** Minimum interval between log lines about failed exports. */
export const traceFailureLogIntervalMs = 60_000;
/** Maximum steps recorded per request. A request whose handler is retried several times has about twenty. */
export const traceStepsMax = 32;
