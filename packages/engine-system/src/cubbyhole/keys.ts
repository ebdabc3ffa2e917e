/** Returns the storage key prefix of a token's cubbyhole. */
export function cubbyholePrefix(tokenId: string): string {
  return `${tokenId}/`;
}

/** Path of the wrapped response in a wrapping token's cubbyhole. */
export const wrappedResponsePath = 'response';
