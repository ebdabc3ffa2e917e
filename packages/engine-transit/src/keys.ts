// Storage keys of a transit mount. The user-chosen name always comes last, which keeps the storage keys unambiguous.

export const mountSettingsStorageKey = 'config';
export const wrappingKeyStorageKey = 'wrapping-key';

export const keySettingsPrefix = 'key/';

/** Returns the storage key of a transit key's settings. The transit key exists as long as this record does. */
export function keySettingsStorageKey(name: string): string {
  return `${keySettingsPrefix}${name}`;
}

export function keyVersionStorageKey(name: string, number: number): string {
  return `version/${number}/${name}`;
}
