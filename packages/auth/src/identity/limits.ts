/** Maximum length of a name, so that it fits in a state key. */
export const nameLengthMax = 512;
/** Maximum number of groups that an entity or group can directly belong to. */
export const groupsPerMemberMax = 1_024;
/**
 * Maximum number of direct and inherited groups per entity. Each of the entity's requests reads them all, and a write
 * depends on up to three keys for each, which must fit in `keysPerDecisionMax` with the policies.
 */
export const effectiveGroupsPerEntityMax = 2_048;
/** Maximum memberships of an entity and its groups. Densely nested groups could otherwise have millions. */
export const membershipsPerEntityMax = 65_536;
/** Maximum results of one list request. Larger lists require pagination. */
export const listResultsMax = 10_000;
/** Maximum length of an identity token, in characters. It fits the names of 2,048 groups. */
export const signedTokenLengthMax = 262_144;
