/** Maximum length of a presented service token. Generated tokens have 36 characters. */
export const tokenLengthMax = 256;
/** Maximum ancestors per token. Every request checks all of them. */
export const tokenAncestorsMax = 16;
/**
 * Maximum policies per token. All of them are loaded to authorize each request.
 * An LDAP or GitHub login can have one for each group.
 */
export const policiesPerTokenMax = 1_024;
/** Maximum length of a display name, which appears in every audit record. */
export const displayNameLengthMax = 128;
/** Maximum length of a batch token, which embeds its encrypted record, including policies and metadata. */
export const batchTokenLengthMax: number = 8 * 1024;

/** Minimum time for which a retirement is kept. It equals the default maximum TTL, and covers a month of snapshots. */
export const retirementRetentionDays = 32;
