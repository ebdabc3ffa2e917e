/** Maximum bound service account names or namespaces per role. */
export const boundNamesPerRoleMax = 256;
/** Maximum length of a label selector, enough for a few dozen expressions. */
export const labelSelectorLengthMax = 8192;
/**
 * Maximum lexemes (YAML tokens, including whitespace) in a label selector. This bounds parsing time: the parser spends
 * about 25 µs on each malformed lexeme.
 */
export const labelSelectorLexemesMax = 2048;
/** Maximum nesting depth of a label selector. Valid selectors need at most 6 levels. */
export const labelSelectorDepthMax = 16;
/**
 * Maximum concurrent and queued TokenReviews per mount and node. Each concurrent one needs a TLS connection to the API
 * server; 128 allow 500 logins a second at a latency of 250 ms. The queue absorbs the logins of a rollout. Further
 * logins fail with a retryable error.
 */
export const tokenReviewLimits = { inFlightMax: 128, queuedMax: 1024, queueTimeoutMs: 10_000 } as const;
/** Maximum size of an API server response. A TokenReview includes the token and the account's groups. */
export const apiServerResponseBytesMax: number = 256 * 1024;
/** Tolerance for a token's `nbf` claim, as in the API server. Clients use a token as soon as it is issued. */
export const clockSkewMsMax = 60_000;
