import { base32nopad } from '@scure/base';

/** Encodes base32 (RFC 4648 §6) without padding, as authenticator apps expect. */
export function encodeBase32(bytes: Uint8Array): string {
  return base32nopad.encode(bytes);
}

/**
 * Decodes base32, tolerating lower case, spaces, dashes and padding in hand-typed keys. Returns undefined if invalid.
 * Bits after the last whole byte are ignored, because a key may be a random string of any length (RFC 4648 §3.5).
 */
export function decodeBase32(text: string): Buffer | undefined {
  const letters = text
    .toUpperCase()
    .replaceAll(/[\s-]/g, '')
    .replace(/(?<!=)=+$/, '');
  if (/[^A-Z2-7]/.test(letters)) return undefined;
  // The library refuses unused bits that are not zero. A whole group of eight letters has no unused bits.
  const wholeGroups = letters.padEnd(Math.ceil(letters.length / 8) * 8, 'A');
  const byteCount = Math.floor((letters.length * 5) / 8);
  return Buffer.from(base32nopad.decode(wholeGroups).subarray(0, byteCount));
}
