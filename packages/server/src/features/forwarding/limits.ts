/** Mounts that are forwarded: as many as a large Vault has, in one value that every request looks at. */
export const forwardedMountsMax = 1_000;
/** Requests that wait for the old Vault on one node. More are refused at once: a slow one holds up nobody else. */
export const forwardedUnderWayMax = 512;
/** Beside them, of those who have shown no token that lives: a few, and a line in which each network has its turn. */
export const strangersForwardedMax = 128;
export const strangersWaitingMax = 256;
/** Questions about tokens, which are asked anew every few seconds; those of strangers are beside them. */
export const lookupsUnderWayMax = 64;
export const lookupsWaitingMax = 2_048;
export const strangersLookupsMax = 32;
/** An answer of the old Vault: a list or a CRL has megabytes. */
export const forwardedAnswerBytesMax: number = 16 * 1024 * 1024;
/** How long a token of the old Vault is taken as it was: then a revocation there holds here. */
export const lookupLastsMs = 3_000;
/** Whoever showed a living one is no stranger to the doors for so long. */
export const familiarMs: number = 10 * 60_000;
/** Tokens that are remembered, living or not; the oldest go. */
export const tokensRememberedMax = 20_000;
/** Writes to a mount that is on its way wait so long; then their clients are told to come again. */
export const heldWritesWaitMs = 20_000;
/** Whoever moves a mount may be killed on the way: then the old Vault goes on by itself. */
export const holdSeconds = 60;
export const holdSecondsMax = 600;
export const heldWritesMax = 512;
export const heldAskEveryMs = 50;
/** Before an answer is given up, unless the operator says otherwise. */
export const forwardTimeoutSeconds = 30;
export const forwardTimeoutSecondsMax = 90;
/** Lifetime of a cached CIDR binding. A binding never changes, but a custom token id can be issued again. */
export const bindingCacheMs = 60_000;
