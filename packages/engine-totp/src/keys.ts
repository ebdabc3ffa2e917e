export const totpRecordPrefix = 'key/';

export function totpRecordStorageKey(name: string): string {
  return `${totpRecordPrefix}${name}`;
}

/** Returns the storage key that records which codes of a TOTP key were recently used. */
export function usedCodesStorageKey(name: string): string {
  return `used/${name}`;
}

export function failedAttemptsStorageKey(name: string): string {
  return `failures/${name}`;
}
