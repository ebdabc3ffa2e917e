/** Maximum number of roles in a mount. A login without a role name examines all of them. */
export const rolesPerMountMax = 1_000;
/** Maximum number of patterns in a role. */
export const patternsPerRoleMax = 64;
/** Maximum length of a pattern. An alias, and so a SPIFFE ID that logs in, has at most 512 characters. */
export const patternLengthMax = 512;
/** Maximum number of accepted audiences. */
export const audiencesMax = 64;
/** Time by which a JWT-SVID's `nbf` may be in the future, for issuers whose clocks are ahead. */
export const notBeforeLeewaySeconds = 60;
