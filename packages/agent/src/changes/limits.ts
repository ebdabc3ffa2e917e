/**
 * A change is announced after a random delay of up to this, so that a fleet does not read the secret at the same
 * moment.
 */
export const notificationDelayMsMax = 2_000;
/**
 * A subscription that has ended resumes after a random delay of up to this, so that a node's subscribers return apart.
 * Detecting a sick node takes about 7 s, and a change must still arrive within 15 s.
 */
export const resubscribeDelayMsMax = 2_500;
/**
 * Average delay after a policy or a limit has refused a subscription.
 * Each attempt costs a TLS handshake and an audit line.
 */
export const refusedSubscriptionDelayMs: number = 15 * 60_000;
/**
 * Lifetime of a subscription in another region. The agent then resumes on the node that has its requests, without
 * missing an event.
 */
export const fallbackSubscriptionMsMax = 300_000;
/** Time for which workloads poll by themselves after the cluster has refused `sys/revalidate`. */
export const refusedRevalidationDelayMs: number = 15 * 60_000;
/**
 * Time for which a program's secrets must stay unchanged before it receives them.
 * Vault Agent waits as long before a restart.
 */
export const quietPeriodMs = 2_000;
/** Longest wait for a quiet period, so that a secret that changes constantly is still delivered. */
export const debounceMsMax = 10_000;
/** A shorter rest of a quiet period is ignored, because a timer can fire early. */
export const debounceMsMin = 20;
/**
 * Time that the start of a program waits for its secrets to be read again.
 * During an outage, it starts with the known values.
 */
export const rereadWaitMsMax = 1_000;
