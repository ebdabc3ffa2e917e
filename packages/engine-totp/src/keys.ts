export const keyPrefix = 'key/';

export function totpRecordKey(name: string): string {
  return `${keyPrefix}${name}`;
}

/** Returns the state key of a TOTP key's recently used time steps. */
export function usedCodesKey(name: string): string {
  return `used/${name}`;
}

export function failuresKey(name: string): string {
  return `failures/${name}`;
}
