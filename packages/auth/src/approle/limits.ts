/** Bytes of the secret salt: the key of HMAC-SHA256, as long as its output. */
export const saltBytes = 32;
/** Random bytes of a role's or secret id, as in Vault: 128 bits can't be guessed. */
export const idBytes = 16;
/** Characters of an id that somebody chose: what is longer than a key of 4096 bits in hex is none. */
export const idLengthMax = 1024;
/** Uses that may be counted: 2^31-1, as in Vault. */
export const usesMax: number = 2 ** 31 - 1;
/** Pairs of a secret id's metadata: they go into each of its tokens, which take as many. */
export const metadataPairsMax = 64;
/** Characters of such a key. */
export const metadataKeyLengthMax = 128;
/** Characters of such a value. */
export const metadataValueLengthMax = 512;
/** Secret ids that one transaction forgets once their role is gone: a few kilobytes of log. */
export const forgottenAtOnceMax = 100;
/** How long after its first retry a login can be retried with a spent secret ID: the lifetime of an idempotency key. */
export const spentRetryMsMax = 600_000;
