/** Maximum length of a secret's path. Keeps the full storage key within the key length limit. */
export const secretPathLengthMax = 512;
/** Maximum nesting depth of secret data. Matches the listeners' limit for request bodies. */
export const secretDepthMax = 64;
/** Upper limit of `max_versions`. It bounds the cost of a write, which rewrites the secret's whole version list. */
export const retainedVersionsMax = 1000;
/** Maximum number of versions that one request can delete, undelete or destroy. */
export const versionsPerRequestMax: number = retainedVersionsMax;
/** Number of storage keys fetched per range read while listing secrets. */
export const listReadBatchSize = 256;
