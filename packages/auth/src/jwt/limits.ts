/** Maximum length of a group, user or claim name. */
export const nameLengthMax = 512;
/** Time allowed to complete an OIDC login, including multi-factor authentication. */
export const oidcLoginTimeoutMs = 300_000;
/** Number of random bytes in an OIDC login's `state` parameter, and in the HMAC key that authenticates it. */
export const oidcFlowRandomBytes = 32;
/** Maximum length of a provider URL or redirect URI. */
export const urlLengthMax = 2048;
