/** Maximum length of a SPIFFE ID, in bytes (SPIFFE-ID §2.3). */
export const spiffeIdLengthMax = 2_048;
/** Maximum length of a trust domain's name, in bytes (SPIFFE-ID §2.3). */
export const trustDomainLengthMax = 255;
/** Maximum size of a trust bundle. It holds about fifty RSA roots, and each change writes it to the log. */
export const bundleBytesMax: number = 128 * 1024;
/** Maximum number of keys in a trust bundle. A login may try each of them. */
export const bundleKeysMax = 64;
/** Maximum number of certificates in an X.509-SVID's chain that are read from a bundle endpoint. */
export const chainLengthMax = 8;
/** Deadline for fetching a bundle, including redirects. It leaves time within a request's 30 seconds. */
export const fetchTimeoutMs = 10_000;
/** Maximum number of redirects of one fetch. */
export const redirectsMax = 3;
/** Interval between fetches of a bundle without a refresh hint (SPIFFE Trust Domain and Bundle §4.1.2). */
export const refreshSecondsDefault = 300;
/** Minimum interval between fetches, so that an endpoint's hint cannot fill the log. */
export const refreshSecondsMin = 5;
/** Maximum interval between fetches, which bounds how long a withdrawn key is still trusted. */
export const refreshSecondsMax = 3_600;
/** Maximum interval between fetches after the first failure. */
export const firstRetrySecondsMax = 60;
/** Maximum interval between fetches after repeated failures. */
export const retrySecondsMax = 300;
