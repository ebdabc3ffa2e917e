/** Maximum length of a role's PEM bundle, enough for a few dozen certificates. */
export const certificateLengthMax: number = 64 * 1024;
/** Maximum roles tried by a login that names no role. Each costs a signature check. */
export const rolesTriedPerLoginMax = 256;
/** Maximum entries in each of a role's lists of allowed names. */
export const allowedNamesMax = 256;
/** Maximum CRLs per mount. Every login checks all of them. */
export const crlsPerMountMax = 64;
/** Maximum size of a CRL: roughly ten thousand entries, and well below the log entry size limit. */
export const crlBytesMax: number = 512 * 1024;
/** Minimum delay before a CRL is downloaded again, even if its next update is overdue. */
export const crlRefreshMsMin = 60_000;
export const crlRefreshMsMax = 86_400_000;
/** Timeout for OCSP and CRL requests, so that a login does not outlast the client's own timeout. */
export const revocationFetchTimeoutMs = 5_000;
/** Maximum size of an OCSP response, which may include a few certificates. */
export const ocspResponseBytesMax: number = 64 * 1024;
/** Maximum OCSP responders per role or certificate. */
export const ocspServersMax = 8;
/** Default number of retries of a failed OCSP request, as in Vault. They share one `revocationFetchTimeoutMs`. */
export const ocspRetriesDefault = 4;
/** Pause before the first retry of an OCSP request. It doubles with each retry. */
export const ocspRetryDelayMs = 20;
/** Default number of OCSP results cached per node, as in Vault. */
export const defaultOcspCacheSize = 100;
/** Allowed difference between our clock and that of an OCSP responder or a CRL issuer. */
export const clockSkewMs = 300_000;
/** Lifetime of an OCSP response without `nextUpdate`, which could otherwise be replayed forever. */
export const ocspResponseAgeMsMax = 86_400_000;
/** Maximum extensions that a role can require or copy to metadata. */
export const extensionsPerRoleMax = 64;
/** Maximum serial numbers of an imported CRL: about as many as fit in `crlBytesMax`. */
export const importedSerialsMax = 12_000;
