/** Maximum audiences, scopes or redirect URIs per role. */
export const roleListMax = 256;
/** Maximum length of a role's bound claims as JSON. They are compared at every login. */
export const boundClaimsLengthMax: number = 16 * 1024;
/** Maximum claim mappings per role. With the role name, they fill a token's 64 metadata entries. */
export const claimMappingsMax = 63;
/** Maximum groups per JWT. Large directories send a few hundred and link to the rest. */
export const groupsMax = 1000;
/** Maximum length of a group, user or claim name. */
export const nameLengthMax = 512;
/** Time allowed to complete an OIDC login, including multi-factor authentication. */
export const flowTimeoutMs = 300_000;
/** Default polling interval for direct and device logins, as in Vault. */
export const defaultPollSeconds = 5;
/** Random bytes in each flow's state and in the mount's flow key. */
export const flowRandomBytes = 32;
/** Maximum code exchanges cached per node (see exchange-code.ts). */
export const cachedExchangesMax = 1000;
/** Maximum length of a provider URL or redirect URI. */
export const urlLengthMax = 2048;
