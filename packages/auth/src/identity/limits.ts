/** As Vault: metadata is for people, and is read with each request. */
export const metadataKeysMax = 64;
/** Characters of a metadata key. */
export const metadataKeyLengthMax = 128;
/** Characters of a metadata value. */
export const metadataValueLengthMax = 512;
/** Characters of a name; a state key has room for it. */
export const nameLengthMax = 512;
/** Policies of one entity or group. */
export const policiesMax = 64;
/** Direct memberships of one member. */
export const groupsOfMemberMax = 128;
/** Direct and inherited groups of one entity. Every request reads them all. */
export const effectiveGroupsMax = 512;
/** Members that one request adds or removes. */
export const membersAtOnceMax = 1_000;
/** Mounts that know one entity. */
export const aliasesMax = 64;
/** What one list answers; more is had in pages. */
export const listedMax = 10_000;
/** Signing keys, and roles of signed tokens: whoever verifies a token reads all keys. */
export const oidcNamesMax = 1_000;
/** Client ids that one signing key lists. */
export const clientIdsMax = 1_000;
/** Versions of a key that something may be verified by: ten are usual at most, since none is needed for longer than ten periods. */
export const keyVersionsMax = 32;
/** How long others may keep the public keys: the next one is among them long before it signs. */
export const jwksSeconds = 30;
/** Characters of a signed token. */
export const signedTokenLengthMax = 65_536;
