const KiB = 1024;

/** Characters of a key's name. */
export const nameLengthMax = 128;
/** Characters of an input in base64: as much as a request's body may hold. */
export const inputLengthMax: number = 1024 * KiB;
/** Items of one batch: a body of small ones has room for more, and all are answered at once. */
export const batchItemsMax = 10_000;
/** For how long one batch is worked on: as long as clients wait for an answer. */
export const batchMsMax = 60_000;
/** The estimated time of one batch of SLH-DSA signatures. A third of a request's deadline leaves room for a slow or busy node. */
export const batchSigningMicrosecondsMax = 10_000_000;
/** Bytes of the post-quantum signatures of one batch. In base64 they fit in the 4 MiB that gRPC clients accept by default. */
export const batchSignatureBytesMax: number = 2048 * KiB;
/** The highest version number in a backup. Ciphertexts have room for nine digits, and rotation must be able to go on. */
export const restoredVersionMax = 100_000_000;
/** Characters of a certificate chain in PEM. Reading a key returns the chain of every version. */
export const chainLengthMax: number = 32 * KiB;
/** Versions of one key that are kept: one an hour for a year. A key is deleted, trimmed and listed in one go. */
export const keyVersionsMax = 10_000;
/** Bytes of a key of the type `hmac` (Vault's bounds). */
export const hmacKeyBytesMin = 32;
export const hmacKeyBytesMax = 512;
/** Vault's least. */
export const autoRotateSecondsMin = 3_600;
/** Random bytes of one answer (Vault's bound). */
export const randomBytesMax: number = 128 * KiB;
/** Work that takes longer goes to a thread of its own: a turn of the event loop should stay below some milliseconds. */
export const loopMicrosecondsMax = 2_000;
/** Keys of one list. More are refused with a word on paging, since a list that was cut would look like a whole one. */
export const listedMax = 20_000;
