export const totpRecordPrefix = 'key/';

export function totpRecordKey(name: string): string {
  return `${totpRecordPrefix}${name}`;
}

/** Returns the storage key that records which codes of a TOTP key were recently used. */
export function usedCodesKey(name: string): string {
  return `used/${name}`;
}

export function failedAttemptsKey(name: string): string {
  return `failures/${name}`;
}
