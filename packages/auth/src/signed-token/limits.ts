/** Maximum length of any JWT. An ID token with the distinguished names of 1,000 groups has about 100,000 characters. */
export const parsedTokenLengthMax: number = 256 * 1024;
/** Maximum length of a workload's JWT, or of a client secret. */
export const tokenLengthMax: number = 32 * 1024;
/** Maximum public keys per JWT issuer. All are tried if a token has no key ID. */
export const publicKeysPerIssuerMax = 32;
/** Maximum length of a PEM bundle: about twice the size of 32 RSA-4096 public keys. */
export const pemLengthMax: number = 64 * 1024;
/** Cache lifetime of an issuer's public keys (JWKS), which bounds how long a withdrawn key is still accepted. */
export const jwksCacheTtlMs = 300_000;
/** Maximum age of cached keys while their issuer is unreachable. */
export const staleJwksAgeMsMax = 3_600_000;
/**
 * Minimum interval between JWKS refetches. The limit is needed because any client can trigger a refetch by sending a
 * token with an unknown key ID.
 */
export const jwksRefetchIntervalMsMin = 2_000;
/** Timeout for key and token requests to an issuer, so that a login does not outlast the client's own timeout. */
export const issuerRequestTimeoutMs = 10_000;
