/** Timeout for one plugin call, including calls from background jobs. */
export const pluginCallTimeoutMs = 30_000;
/** Time for a plugin to acknowledge a cancellation, health check or shutdown before it is killed as hung. */
export const unresponsivePluginTimeoutMs = 5_000;
/** Maximum concurrent calls per plugin process. Further calls are rejected immediately. */
export const concurrentPluginCallsMax = 256;
/** Delay before restarting a crashed plugin, so that a crash loop does not saturate a CPU core. */
export const pluginRestartDelayMs = 1_000;
/** Maximum characters per plugin message. Fits 100,000 usernames, yet parses without stalling other requests. */
export const pluginMessageLengthMax: number = 8 * 1024 * 1024;
/** Maximum size of a script plugin, including bundled drivers. */
export const scriptPluginBytesMax: number = 4 * 1024 * 1024;
/** Maximum characters in a plugin's error message. */
export const errorMessageLengthMax = 1_000;
/** Heap limit of a script plugin's process. */
export const pluginHeapMebibytesMax = 256;
/** Maximum size of a plugin executable. Vault's plugins are 30 to 200 MB. */
export const pluginExecutableBytesMax: number = 512 * 1024 * 1024;
/** Time for a plugin executable to print its handshake line after starting. */
export const pluginStartTimeoutMs = 20_000;
/** Maximum characters in the handshake line, including the certificate. */
export const handshakeLineLengthMax: number = 16 * 1024;
/** Upper bound of the restart delay, which doubles after each consecutive crash. */
export const pluginRestartDelayMsMax = 60_000;
/** Uptime after which a plugin is considered stable and its restart backoff is reset. */
export const pluginStableUptimeMs = 60_000;
/** Maximum processes for a plugin that needs one per connection. */
export const processesPerPluginMax = 16;
/** Maximum size of a gRPC response from a Vault plugin. */
export const pluginResponseBytesMax: number = 1024 * 1024;
/**
 * Maximum bytes that a plugin may print per `pluginOutputWindowMs`. A plugin that prints more is killed, because
 * reading its output wastes the node's CPU.
 */
export const pluginOutputBytesPerWindowMax: number = 16 * 1024 * 1024;
/** Length of the time window over which a plugin's stdout and stderr output is limited. */
export const pluginOutputWindowMs = 10_000;
/** Maximum stderr lines retained to explain why a plugin exited. */
export const stderrLinesMax = 20;
/** Maximum characters retained per stderr line. */
export const stderrLineLengthMax = 500;
/** Time to wait for a plugin's exit status after its connection breaks, which usually means that it exited. */
export const pluginExitStatusTimeoutMs = 1_000;
