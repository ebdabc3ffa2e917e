// Every bound of ACME, with its reason.

/** From a nonce's issue to its end: clients use one within seconds. */
export const nonceLifeMs: number = 3600_000;
/** Nonces that one transaction forgets. */
export const forgottenNoncesMax = 2_000;

/** Names in one order: Let's Encrypt has 100 too. */
export const identifiersMax = 100;
export const contactsMax = 10;
export const contactLengthMax = 320;

/** Orders that a mount keeps, with a thousand bytes for each name; and accounts, where one more comes without a binding. Anybody may make them. */
export const ordersMax = 10_000;
export const accountsMax = 10_000;
/** Orders of one account. A cluster's certificate manager may order thousands at once. */
export const accountOrdersMax = 5_000;
/** Accounts that one registration reads while it searches a full mount for an unused one. */
export const evictionCandidatesMax = 64;

/** An order has a day to be finalized, as Vault's. */
export const orderLifeMs: number = 24 * 3600_000;
export const orderKeptMs: number = 48 * 3600_000;
/** Clients fetch their certificate at once. Kept for longer, the orders of a thousand nodes that renew every few hours would be too many. */
export const finishedOrderKeptMs = 3600_000;

/** Tries at one challenge, and the first pause between them, which doubles: clients look themselves whether a name has spread in the DNS. */
export const challengeTriesMax = 5;
export const challengePauseMs = 1_000;
/** One answer: longer than any DNS client waits by itself. */
export const challengeTimeoutMs = 10_000;
/** One try with all its redirects: well within what a node gives to a piece of work, a minute. */
export const challengeLookMs = 20_000;
/** An answer to http-01: a token, a dot and a thumbprint, with some room. */
export const challengeAnswerMax = 1_024;
export const redirectsMax = 5;

/** RFC 8555 has short-lived certificates in mind; 90 days are Vault's limit as well. */
export const acmeTtlSecondsMax: number = 90 * 24 * 3600;
/** Orders in one list. */
export const listedOrdersMax = 1_000;
/** Parts of a JWS, in characters: a CSR with a hundred names in base64url. */
export const jwsTextMax = 65_536;
/** Bindings that are not used yet. */
export const bindingsMax = 10_000;
/** How often clients ask whether to renew (RFC 9773 §4.3). */
export const renewalAskedSeconds: number = 6 * 3600;
