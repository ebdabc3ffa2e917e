// State keys of a KV mount. The secret's path always comes last, so it cannot be confused with other parts of the key.

/** Key of the mount's configuration. */
export const configKey = 'config';

export const metadataPrefix = 'meta/';

/** Returns the key of a secret's version metadata. The secret exists as long as this key does. */
export function metadataKey(path: string): string {
  return `${metadataPrefix}${path}`;
}

/**
 * Returns the key of a secret's settings. They are stored separately from its versions, so that a write can depend on
 * them without conflicting with other writes.
 */
export function settingsKey(path: string): string {
  return `settings/${path}`;
}

/** Returns the key of one version's data. */
export function versionKey(path: string, version: number): string {
  return `data/${version}/${path}`;
}
