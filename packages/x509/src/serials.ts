// A certificate's serial: drawn, read and written.
import { fieldError } from '@lockstep/contract/errors';
import { serialBytes, serialTextMax } from './limits.ts';

/** Lower-case hex of a serial as callers write it: with colons, hyphens or nothing between the bytes. */
export function parseSerial(field: string, text: string): string {
  const hex = canonicalSerial(text);
  if (text.length > serialTextMax || !/^([0-9a-f]{2})+$/.test(hex))
    throw fieldError(field, 'must be hexadecimal bytes, such as 17:6f:03');
  return hex;
}

/** Removes a serial's separators and lowers its case, without validating it. */
export function canonicalSerial(text: string): string {
  return text.replaceAll(/[:-]/g, '').toLowerCase();
}

/** `01:ab:…`, as replies have serials. */
export function colonSerial(hex: string): string {
  return hex.replace(/..(?=.)/g, '$&:');
}

/** Twenty bytes, positive and without a leading zero byte, of which 158 bits are random (RFC 5280 §4.1.2.2 asks for at most 20 bytes). */
export function drawSerial(random: (size: number) => Buffer): Buffer {
  const serial = Buffer.from(random(serialBytes));
  serial[0] = ((serial[0] ?? 0) & 0x3f) | 0x40;
  return serial;
}
