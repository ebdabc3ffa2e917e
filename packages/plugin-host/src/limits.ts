/** Timeout for one plugin call, including calls from background jobs. */
export const pluginCallTimeoutMs = 30_000;
/** Time for a plugin to acknowledge a cancellation, health check or shutdown before it is killed as hung. */
export const unresponsivePluginTimeoutMs = 5_000;
/** Maximum concurrent calls per plugin process. Further calls are rejected immediately. */
export const concurrentPluginCallsMax = 256;
/** Delay before restarting a crashed plugin, so that a crash loop does not saturate a CPU core. */
export const pluginRestartDelayMs = 1_000;
/** Maximum size of a plugin executable. Vault's plugins are 30 to 200 MB. */
export const pluginExecutableBytesMax: number = 512 * 1024 * 1024;
/** Time for an executable to print its handshake line, or for a script to load. No caller's deadline shortens it. */
export const pluginStartTimeoutMs = 20_000;
/** Maximum characters in the handshake line, including the certificate. */
export const handshakeLineLengthMax: number = 16 * 1024;
/** Upper bound of the restart delay, which doubles after each consecutive crash. */
export const pluginRestartDelayMsMax = 60_000;
/** Uptime after which a plugin is considered stable and its restart backoff is reset. */
export const pluginStableUptimeMs = 60_000;
/** Maximum processes for a plugin that needs one per database connection or mount. */
export const processesPerPluginMax = 16;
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

/** Maximum size of a response from a secret or auth plugin. Fits the OpenAPI document of the largest known plugin. */
export const backendResponseBytesMax: number = 4 * 1024 * 1024;
/**
 * Maximum concurrent calls per backend, so that a mount whose server hangs leaves calls for the process's other mounts.
 */
export const concurrentBackendCallsMax = 64;
/** Maximum nesting depth of the JSON in a response. V8 can parse deeper than it can stringify. */
export const responseJsonDepthMax = 64;
/** Maximum values in the JSON of a response, which limits parsing time. Fits a list of `storageListKeysMax` keys. */
export const responseJsonValuesMax = 128_000;
/** Maximum size of a lease's or login's internal data, which the log stores. */
export const internalDataBytesMax: number = 64 * 1024;
/** Maximum items in a list or map of a response outside its data, such as policies, group aliases or special paths. */
export const responseItemsMax = 2_048;
/** Maximum characters in such an item, or in a name. */
export const responseItemLengthMax = 4_096;
/** Maximum size of a response apart from its data. The log stores most of a login's result. */
export const responseFieldBytesMax: number = 256 * 1024;
/** Maximum characters of an error message from a secret or auth plugin. Longer ones are truncated. */
export const backendErrorLengthMax = 4_096;
/** Maximum size of a storage key. */
export const storageKeyBytesMax = 1_024;
/** Maximum size of a storage value. Vault has the same limit on Consul. */
export const storageValueBytesMax: number = 512 * 1024;
/** Maximum keys in one storage listing. A longer listing fails, because a truncated one would mislead the plugin. */
export const storageListKeysMax = 100_000;
/** Maximum size of the keys in one storage listing. The node holds `concurrentStorageCallsMax` listings in memory. */
export const storageListBytesMax: number = 8 * 1024 * 1024;
/** Number of keys that a listing reads before it checks its limits again. */
export const storageListPageKeys = 5_000;
/** Maximum calls of one backend that its storage and system view serve at a time. Further calls wait. */
export const concurrentStorageCallsMax = 16;
/** Maximum calls of one backend that wait for their turn. Further calls fail. */
export const waitingStorageCallsMax = 128;
/** Sustained rate of one backend's storage and system view calls. Faster calls wait, so they cannot occupy the node. */
export const storageCallsPerSecondMax = 2_000;
