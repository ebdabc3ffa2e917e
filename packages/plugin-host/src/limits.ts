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
/** Upper bound of the restart delay, which doubles after each consecutive crash. */
export const pluginRestartDelayMsMax = 60_000;
/** Uptime after which a plugin is considered stable and its restart backoff is reset. */
export const pluginStableUptimeMs = 60_000;
/**
 * Maximum bytes that a plugin may print per `pluginOutputWindowMs`. A plugin that prints more is killed, because
 * reading its output wastes the node's CPU.
 */
export const pluginOutputBytesPerWindowMax: number = 16 * 1024 * 1024;
/** Length of the time window over which a plugin's stdout and stderr output is limited. */
export const pluginOutputWindowMs = 10_000;

/** Maximum values in the JSON of a response, which limits parsing time. Fits a list of `storageListKeysMax` keys. */
export const responseJsonValuesMax = 128_000;
/** Maximum size of a storage key. */
export const storageKeyBytesMax = 1_024;
/** Maximum size of a storage value. Vault has the same limit on Consul. */
export const storageValueBytesMax: number = 512 * 1024;
/** Maximum keys in one storage listing. A longer listing fails, because a truncated one would mislead the plugin. */
export const storageListKeysMax = 100_000;
/** Maximum size of the keys in one storage listing. The node holds `concurrentStorageCallsMax` listings in memory. */
export const storageListBytesMax: number = 8 * 1024 * 1024;
/** Maximum calls of one backend that its storage and system view serve at a time. Further calls wait. */
export const concurrentStorageCallsMax = 16;
