export const keyPrefix = 'key/';

export function totpKeyKey(name: string): string {
  return `${keyPrefix}${name}`;
}

/** Which of a key's latest codes were accepted. */
export function usedKey(name: string): string {
  return `used/${name}`;
}

export function failuresKey(name: string): string {
  return `failures/${name}`;
}
