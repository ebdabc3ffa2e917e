// Storage keys of a transit mount. Names come last in each key, so their characters cannot make a key ambiguous.

export const mountSettingsKey = 'config';
export const wrappingKeyStateKey = 'wrapping-key';

export const namePrefix = 'key/';

/** Returns the storage key of a transit key's settings. The transit key exists as long as this record does. */
export function settingsKey(name: string): string {
  return `${namePrefix}${name}`;
}

export function versionKey(name: string, number: number): string {
  return `version/${number}/${name}`;
}
