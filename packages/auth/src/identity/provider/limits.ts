/** Maximum providers, clients, scopes or assignments of a namespace. One record lists the names of each kind. */
export const resourcesPerKindMax = 1_000;
/** Maximum length of a resource's name, or of a client ID. */
export const resourceNameLengthMax = 128;
/** Maximum redirect URIs or assignments of a client, and scopes of a provider. Each login reads them all. */
export const referencesPerResourceMax = 100;
/** Maximum length of a redirect URI, state, nonce or list of scopes. */
export const parameterLengthMax = 4_096;
/** Minimum length of a client secret that an operator chooses. No lockout limits guesses. */
export const clientSecretLengthMin = 32;
/** Lifetime of an authorization code, as in Vault. RFC 6749, section 4.1.2, recommends at most ten minutes. */
export const codeTtlSeconds = 300;
/** Maximum age of a login for `prompt=login` and `max_age=0`. It allows for the time to enter a second factor. */
export const recentLoginSeconds = 300;
/**
 * Maximum `refresh_token_ttl`. A refresh does not consult the auth method, so every user must log in again eventually.
 */
export const refreshTtlSecondsMax: number = 90 * 86_400;
/** Time for which a client may repeat a refresh. It covers concurrent requests, and a retry after an election. */
export const refreshGraceMs = 10_000;
/** Maximum unredeemed codes of one entity for one client. A further one replaces the oldest. */
export const codesPerEntityMax = 16;
/** Maximum redeemed grants of one entity for one client. A further one replaces the least recently refreshed. */
export const grantsPerEntityMax = 64;
