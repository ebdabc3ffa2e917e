/** Maximum size of an IAM or AssumeRole response. A role includes its trust policy and tags. */
export const apiResponseBytesMax: number = 256 * 1024;
/** Timeout of one request to AWS. It leaves time to report the failure before the client's deadline. */
export const awsRequestTimeoutMs = 8_000;
/** Attempts of each AWS API call unless `max_retries` is set, as in the AWS SDK. */
export const defaultAttemptsMax = 3;
/** Maximum `max_retries`. The deadline of the request also ends the retries. */
export const retriesMax = 100;
/** Maximum ampersands in a response. The SDK's parser takes 2 µs for each one. AWS percent-encodes policies. */
export const entityReferencesMax = 10_000;
/** Maximum length of the part of an error message that comes from AWS. */
export const awsMessageLengthMax = 500;
