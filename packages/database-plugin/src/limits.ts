/** Maximum characters per plugin message. Fits 100,000 usernames, yet parses without stalling other requests. */
export const pluginMessageLengthMax: number = 8 * 1024 * 1024;
/** Maximum size of a script plugin, including bundled drivers. */
export const scriptPluginBytesMax: number = 4 * 1024 * 1024;
/** Maximum characters in a plugin's error message. */
export const errorMessageLengthMax = 1_000;
/** Heap limit of a script plugin's process. */
export const pluginHeapMebibytesMax = 256;
/** Maximum size of a gRPC response from a Vault plugin. */
export const pluginResponseBytesMax: number = 1024 * 1024;
/** Minimum interval between reports of the same failure of a plugin. Each call can repeat a failed start. */
export const pluginFailureReportIntervalMs = 60_000;
