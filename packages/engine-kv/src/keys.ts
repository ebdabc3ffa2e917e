// Storage keys of a KV mount. The secret's path always comes last, so it cannot be confused with other parts of the
// key.

/** Storage key of the mount's configuration. */
export const configKey = 'config';

export const metadataPrefix = 'meta/';

/** Returns the storage key of a secret's version metadata. The secret exists as long as this key does. */
export function metadataKey(path: string): string {
  return `${metadataPrefix}${path}`;
}

/**
 * Returns the storage key of a secret's settings. Settings are stored apart from versions, so that a write can require
 * unchanged settings without conflicting with concurrent writes of new versions.
 */
export function settingsKey(path: string): string {
  return `settings/${path}`;
}

/** Returns the storage key of one secret version's data. */
export function versionKey(path: string, version: number): string {
  return `data/${version}/${path}`;
}
