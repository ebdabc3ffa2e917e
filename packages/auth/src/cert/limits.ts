/** Maximum size of a CRL: roughly ten thousand entries, and well below the log entry size limit. */
export const crlBytesMax: number = 512 * 1024;
/** Timeout for OCSP and CRL requests, so that a login does not outlast the client's own timeout. */
export const revocationFetchTimeoutMs = 5_000;
/** Maximum OCSP responders per role or certificate. */
export const ocspServersMax = 8;
/** Default number of retries of a failed OCSP request, as in Vault. They share one `revocationFetchTimeoutMs`. */
export const ocspRetriesDefault = 4;
/** Allowed difference between our clock and that of an OCSP responder or a CRL issuer. */
export const clockSkewMs = 300_000;
/** Maximum serial numbers of an imported CRL: about as many as fit in `crlBytesMax`. */
export const importedSerialsMax = 12_000;
