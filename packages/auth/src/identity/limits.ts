/** Maximum metadata entries, as in Vault. Metadata is read on every request. */
export const metadataKeysMax = 64;
/** Maximum length of a metadata key, in characters. */
export const metadataKeyLengthMax = 128;
/** Maximum length of a metadata value, in characters. */
export const metadataValueLengthMax = 512;
/** Maximum length of a name, so that it fits in a state key. */
export const nameLengthMax = 512;
/** Maximum policies per entity or group. */
export const policiesPerEntityOrGroupMax = 64;
/** Maximum number of groups that an entity or group can directly belong to. */
export const groupsPerMemberMax = 128;
/** Maximum number of direct and inherited groups per entity. Each of the entity's requests reads them all. */
export const effectiveGroupsPerEntityMax = 512;
/** Maximum members added or removed by one request. */
export const memberChangesPerRequestMax = 1_000;
/** Maximum aliases per entity. */
export const aliasesPerEntityMax = 64;
/** Maximum entities that were merged into one. Its containment needs a block for each. */
export const mergedIdsPerEntityMax = 128;
/** Maximum results of one list request. Larger lists require pagination. */
export const listResultsMax = 10_000;
/** Maximum number of OIDC signing keys or roles. Token verification reads all keys. */
export const oidcKeysOrRolesMax = 1_000;
/** Maximum allowed client IDs per signing key. */
export const clientIdsPerSigningKeyMax = 1_000;
/** Maximum published versions of an OIDC signing key. Automatic rotation keeps at most about ten versions published. */
export const signingKeyVersionsMax = 32;
/**
 * How long clients may cache the JWKS. Caching is safe because each signing key is published well before its first use.
 */
export const jwksCacheSeconds = 30;
/** Maximum length of an identity token, in characters. */
export const signedTokenLengthMax = 65_536;
