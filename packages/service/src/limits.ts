/** Maximum length of the name of a service or host group. It fits a DNS label. */
export const nameLengthMax = 63;
/** Maximum size of a definition in JSON. It equals the limit on the files of a CSI volume. */
export const definitionBytesMax: number = 16 * 1024;
/** Maximum length of a `.env` file, and of the text that its references insert. A secret cannot be larger. */
export const envFileLengthMax: number = 1024 * 1024;
/** Maximum peers of a service. */
export const peersMax = 256;
/** Maximum entries of an owner record's `runs_on`. Each write and check of a service compares its place with all. */
export const ownerPlacesMax = 256;
/** Maximum size of those entries in JSON, which bounds the time to parse them. */
export const ownerPlacesBytesMax: number = 32 * 1024;
/** Maximum services of a host group, which is the size of `allowed_workloads` in a SPIFFE role. */
export const servicesPerHostGroupMax = 256;
/** Maximum services in a namespace. Each has a policy, and a namespace has at most 10,000 of those. */
export const servicesPerNamespaceMax = 5_000;
/**
 * Maximum size of a host group's rules for the events of secrets and for reports.
 * Its policy then stays within the limits on bytes and on words. Agents poll the secrets whose rules do not fit.
 */
export const optionalHostRulesBytesMax: number = 256 * 1024;

/** TTL of a service's tokens, and period of a host's. */
export const tokenTtlSeconds = 3_600;
/** Maximum lifetime of a service's tokens, and so of their leases. */
export const tokenMaxTtlSeconds: number = 24 * 3_600;
