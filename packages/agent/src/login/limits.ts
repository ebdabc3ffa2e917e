/** Time limit for a CI system's response with a job's ID token, so that a job fails instead of hanging. */
export const identityTokenTimeoutMs = 30_000;
