/** Timeout of one request to AWS. It leaves time to report the failure before the client's deadline. */
export const awsRequestTimeoutMs = 8_000;
/** Maximum `max_retries`. The deadline of the request also ends the retries. */
export const retriesMax = 100;
