/** Maximum length of a role's name, which is part of its storage key. */
export const roleNameLengthMax = 128;
/** Maximum number of names in a list response without `limit`. A longer list is refused, not truncated. */
export const listedMax = 10_000;
/** Maximum number of role names in a warning. */
export const rolesPerWarningMax = 10;
/** Maximum length of a template. With its values, a JWT must still fit into an HTTP header. */
export const templateLengthMax = 8_192;
/** Maximum length of a JWT's claims. Placeholders for groups and metadata can expand to megabytes. */
export const claimsLengthMax: number = 16 * 1024;
/** Maximum number of DNS names in a role. */
export const dnsNamesMax = 32;
/** Maximum number of patterns in `allowed_workloads`. Each request of a batch is matched against all of them. */
export const allowedWorkloadsMax = 256;
/** Maximum number of X.509-SVIDs in one request. The audit line must have room for the ID and serial of each. */
export const batchSizeMax = 100;
/** Maximum number of audiences of a JWT-SVID. */
export const audiencesMax = 16;
/** Maximum length of the `sub` claim in OpenID Connect (Core 1.0 §2). */
export const oidcSubjectLengthMax = 255;
/** Minimum `key_lifetime`: ten times the shortest refresh hint. */
export const keyLifetimeSecondsMin = 10;
/** Maximum `key_lifetime`, ten years. */
export const keyLifetimeSecondsMax: number = 10 * 366 * 86_400;
/** Number of refresh intervals for which an issuer is published before it signs. */
export const refreshIntervalsBeforeUse = 3;
/** Number of retired issuers at which changes of the key settings are refused. Rotation alone leaves at most one. */
export const retiredIssuersMax = 8;
/** Time by which certificates are backdated, for verifiers whose clocks are behind. It is the default of a PKI role. */
export const backdateMs = 30_000;
/** Maximum number of federated trust domains. One response holds all their bundles. */
export const federationsMax = 64;
/**
 * Maximum interval between checks of the parent, which bounds how late the mount learns that the parent's key is
 * compromised.
 */
export const parentCheckSecondsMax = 60;
/**
 * Maximum number of the parent's roots. With the JWT keys, they must fit into a bundle that Lockstep itself accepts.
 */
export const parentRootsMax = 32;
/** Maximum length of one of the parent's certificates in base64. */
export const parentCertificateLengthMax: number = 96 * 1024;
