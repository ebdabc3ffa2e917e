const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

/** Encodes base32 (RFC 4648 §6) without padding, as authenticator apps expect. */
export function encodeBase32(bytes: Uint8Array): string {
  let text = '';
  let bits = 0;
  let accumulator = 0;
  for (const byte of bytes) {
    accumulator = ((accumulator << 8) | byte) & 0xffff;
    bits += 8;
    for (; bits >= 5; bits -= 5) text += alphabet[(accumulator >> (bits - 5)) & 31];
  }
  return bits === 0 ? text : text + alphabet[(accumulator << (5 - bits)) & 31];
}

/**
 * Decodes base32, tolerating lower case, spaces, dashes and padding in hand-typed keys. Returns undefined if invalid.
 */
export function decodeBase32(text: string): Buffer | undefined {
  const normalized = text
    .toUpperCase()
    .replaceAll(/[\s-]/g, '')
    .replace(/(?<!=)=+$/, '');
  const bytes: number[] = [];
  let bits = 0;
  let accumulator = 0;
  for (const letter of normalized) {
    const value = alphabet.indexOf(letter);
    if (value < 0) return undefined;
    accumulator = ((accumulator << 5) | value) & 0xfff;
    bits += 5;
    if (bits >= 8) {
      bits -= 8;
      bytes.push((accumulator >> bits) & 0xff);
    }
  }
  return Buffer.from(bytes);
}
