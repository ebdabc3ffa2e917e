// Generates, parses and formats certificate serial numbers.
import { fieldError } from '@lockstep/contract/errors';
import { serialNumberTextLengthMax } from './limits.ts';

const colon = 0x3a;

/** Size of a serial number, the maximum in RFC 5280 §4.1.2.2. The top two bits are fixed, leaving 158 random bits. */
const serialNumberBytes = 20;

/**
 * Parses a serial number, with optional colon or hyphen separators, into lowercase hex. Throws `invalid-input` if it is
 * malformed.
 */
export function parseSerial(field: string, text: string): string {
  const hex = normalizeSerial(text);
  if (text.length > serialNumberTextLengthMax || !/^([0-9a-f]{2})+$/.test(hex))
    throw fieldError(field, 'must be hexadecimal bytes, such as 17:6f:03');
  return hex;
}

/** Removes a serial number's separators and converts it to lowercase, without validating it. */
export function normalizeSerial(text: string): string {
  return text.replaceAll(/[:-]/g, '').toLowerCase();
}

/** Formats a hex serial number with colons (`01:ab:…`), as in API responses. */
export function formatSerial(hex: string): string {
  // A list formats thousands of serial numbers, and a regular expression takes twice as long.
  const text = Buffer.allocUnsafe(2 * hex.length);
  let length = 0;
  for (let at = 0; at < hex.length; at++) {
    if (at > 0 && at % 2 === 0) text[length++] = colon;
    text[length++] = hex.charCodeAt(at);
  }
  return text.toString('latin1', 0, length);
}

/**
 * Generates a positive 20-byte serial number (the maximum in RFC 5280 §4.1.2.2) with 158 random bits and no leading
 * zero byte.
 */
export function generateSerial(random: (size: number) => Buffer): Buffer {
  const serial = Buffer.from(random(serialNumberBytes));
  serial[0] = ((serial[0] ?? 0) & 0x3f) | 0x40;
  return serial;
}
