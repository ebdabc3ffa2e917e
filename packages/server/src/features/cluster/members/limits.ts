/** Maximum number of unused, unexpired invitations. Enough for every node of a large cluster. */
export const unusedInvitesMax = 64;

/** Maximum number of stored invitations, including used and expired ones retained for inspection. */
export const storedInvitesMax: number = 2 * unusedInvitesMax;

/** Size of a join token's secret. Matches the strength of the state encryption keys. */
export const joinSecretBytes = 32;

/** Maximum number of member addresses in a join token. One reachable member is enough to join. */
export const joinTokenAddressesMax = 9;

/** How long clients accept a node's certificate after its last renewal, and so at most after the node's removal. */
export const nodeCertificateValidityMs: number = 30 * 86_400_000;

/** Interval between checks of whether the node's certificate needs renewal. */
export const certificateRenewalIntervalMs = 60_000;

/** Time for which an issuer waits for the leader. A shutdown waits for it too. */
export const renewalReadTimeoutMs = 2_000;

/** Lifetime of an invitation created by auto-join. Long enough for the node to join or retry. */
export const autoJoinInviteTtlMs: number = 10 * 60_000;

/** Minimum silence before a member is replaced. It is twice the lifetime of a status report. */
export const replaceAfterMsMin = 10_000;

/** Maximum failed join attempts per address within `failedJoinsWindowMs`. Allows a few manual retries. */
export const failedJoinsPerAddressMax = 10;
export const failedJoinsWindowMs = 60_000;
