const alphanumeric = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/**
 * Generates a random alphanumeric string with 5.95 bits of entropy per character. Punctuation is excluded because
 * command lines treat a leading dash as an option and databases require it to be quoted.
 *
 * @param random - Source of cryptographically secure bytes, such as `call.random`.
 * @param length - Number of characters. The default of 24 is unguessable (142 bits).
 */
export function generateAlphanumeric(random: (size: number) => Buffer, length = 24): string {
  let name = '';
  while (name.length < length) {
    for (const byte of random(length)) {
      // Discard byte values of 248 (4 × 62) and above, to avoid modulo bias.
      if (byte < 248 && name.length < length) name += alphanumeric[byte % 62];
    }
  }
  return name;
}
