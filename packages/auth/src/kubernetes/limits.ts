/** Maximum bound service account names or namespaces per role. */
export const boundNamesMax = 256;
/** Maximum length of a label selector, enough for a few dozen expressions. */
export const selectorLengthMax = 8192;
/**
 * Maximum concurrent TokenReviews per mount and node. Further logins fail with a retryable error, so a slow API server
 * cannot starve other requests.
 */
export const concurrentReviewsMax = 128;
/** Maximum size of an API server response. A TokenReview includes the token and the account's groups. */
export const responseBytesMax: number = 256 * 1024;
