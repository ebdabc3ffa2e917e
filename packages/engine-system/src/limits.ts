import { defaultTtlSeconds } from '@lockstep/contract/ttl';

/**
 * Maximum number of mounts. The table is one value (300 KB at this limit), read on every request and rewritten on every
 * change.
 */
export const mountsMax = 1_000;
/**
 * Size at which the mount table of a namespace other than root stops growing. Every node rewrites it for each change,
 * and it must stay far below the size limit of a value, or its mounts could not be marked as closing.
 */
export const tenantMountTableBytesMax: number = 1024 * 1024;
/** Maximum length of a mount path. Together with a secret's path, it stays below the state key limit. */
export const mountPathLengthMax = 256;
/** Maximum length of a mount's description. */
export const mountDescriptionLengthMax = 1_024;
/** System default and maximum lease TTL: 768 hours, as in Vault. */
export const systemLeaseTtlSeconds: number = defaultTtlSeconds;
