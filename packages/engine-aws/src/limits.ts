/** Maximum length of a role's name. It also names the inline policy of the role's users, which IAM limits alike. */
export const nameLengthMax = 128;
/** Maximum length of a policy document, including white space, as in IAM's API. */
export const policyDocumentLengthMax = 131_072;
/** Maximum length of an ARN, as in IAM. */
export const arnLengthMax = 2_048;
/** Maximum length of a user's name, a session's name and a source identity, as in IAM. */
export const usernameLengthMax = 64;
/** Longest lifetime and name of a federation token, as in STS. */
export const federationToken = { secondsMax: 129_600, nameLengthMax: 32 } as const;
/** Time after which a request can no longer take effect, because AWS refuses older signatures. */
export const signatureLifetimeMs: number = 15 * 60_000;
