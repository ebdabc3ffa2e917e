const MiB = 1024 * 1024;

/**
 * A response takes no further service once it has this many reads, or bytes of JSON.
 * Both bound the time to audit and encode it.
 */
export const fullResponse = { reads: 128, bytes: MiB } as const;
/** Maximum size of the secrets that a response has for one service, as JSON. An agent accepts no more. */
export const serviceSecretsBytesMax: number = 4 * MiB;
/** A secret counts as at least this size for each of its values, which take most of the time to encode the response. */
export const valueBytesMin = 64;
/** Maximum length of `held`. It fits the tags of three revisions with 64 secrets each. */
export const heldLengthMax = 8_192;
/** Characters of a tag's MAC, which make 96 bits. */
export const tagMacLength = 16;
/** Attempts to read a service in one request. The first may create its entity, and the second may meet a change. */
export const readAttemptsMax = 3;
/**
 * The part of a request's remaining time that a write may take, so that the other services still get their response.
 */
export const writeTimeFraction = 0.6;
/**
 * Maximum size of several services' entries in the audit line.
 * With the HMACs of their fields, the line then fits a datagram.
 */
export const auditedCharsMax: number = 32 * 1024;
/** Maximum size of the values that a request reads and then drops, because their service has changed. */
export const droppedBytesMax: number = 16 * MiB;
/** Results in each cache of a node: the logins of 1,500 hosts with ten services each, in about 40 MB. */
export const cachedResultsMax = 15_000;
/** A result that depends on more keys, such as the login of an entity in hundreds of groups, is not kept. */
export const dependenciesPerResultMax = 200;
/** Keys that the results in one cache can share as their dependencies. */
export const cachedDependenciesMax = 20_000;
