import { createHmac, timingSafeEqual } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { symmetricKeyBytes } from '../keyring.ts';

/** Maximum length of an encoded share. Longer input is rejected without being decoded. */
const encodedShareLengthMax = 128;

// A Shamir share consists of y (32 bytes) and x (1 byte), as in Vault, followed by a checksum (4 bytes). The checksum
// detects typos and shares from another set. It is a truncated HMAC-SHA256 of y and x, keyed with the public ID of the
// share set. The checksum alone reveals nothing about the key.

const checksumBytes = 4;
export const shareBytes: number = symmetricKeyBytes + 1 + checksumBytes;
const hexPattern: RegExp = new RegExp(`^[0-9a-fA-F]{${shareBytes * 2}}$`);
/** Base64 pattern for a 37-byte share: 50 characters and optional padding. */
const base64Pattern: RegExp = new RegExp(`^[A-Za-z0-9+/]{${Math.ceil((shareBytes * 4) / 3)}}(==)?$`);

export interface Share {
  /** The x coordinate, from 1 to 255 and unique within a set. */
  readonly coordinate: number;
  /** The 32 y bytes followed by the x byte. */
  readonly point: Secret;
}

/** Builds a share from a point and its checksum. Zeroes `point`. */
export function encodeShare(point: Uint8Array, setId: Uint8Array): Secret {
  const share = Buffer.allocUnsafeSlow(shareBytes);
  share.set(point);
  share.set(computeChecksum(point, setId), point.length);
  point.fill(0);
  return new Secret(share);
}

/** Formats a share as hex and base64. Strings cannot be wiped, so call this only to build the operator's response. */
export function formatShare(share: Secret): { readonly hex: string; readonly base64: string } {
  return { hex: share.reveal().toString('hex'), base64: share.reveal().toString('base64') };
}

/** Parses a share in hex or base64. Throws `invalid-input` if it is malformed or belongs to another set. */
export function parseShare(text: string, setId: Uint8Array): Share {
  const bytes = decodeText(text.length > encodedShareLengthMax ? '' : text);
  const pointLength = shareBytes - checksumBytes;
  const point = Buffer.allocUnsafeSlow(pointLength);
  bytes.copy(point, 0, 0, pointLength);
  const hasValidChecksum = timingSafeEqual(bytes.subarray(pointLength), computeChecksum(point, setId));
  bytes.fill(0);
  const coordinate = point[pointLength - 1];
  // Also reject x = 0. The polynomial's value there is the key itself, so no real share has that coordinate.
  if (!hasValidChecksum || coordinate === undefined || coordinate === 0) {
    point.fill(0);
    throw new LockstepError('invalid-input', 'unseal key is not part of the current share set');
  }
  return { coordinate, point: new Secret(point) };
}

function decodeText(text: string): Buffer {
  const encoding = hexPattern.test(text) ? 'hex' : base64Pattern.test(text) ? 'base64' : undefined;
  const bytes = encoding === undefined ? undefined : Buffer.from(text, encoding);
  // Reject base64 with nonzero padding bits, which is a non-canonical encoding of the same share.
  const isCanonical = encoding === 'hex' || bytes?.toString('base64').startsWith(text);
  if (bytes === undefined || bytes.length !== shareBytes || !isCanonical)
    throw new LockstepError('invalid-input', `unseal key must be ${shareBytes} bytes in hex or base64`);
  return bytes;
}

function computeChecksum(point: Uint8Array, setId: Uint8Array): Buffer {
  return createHmac('sha256', setId).update('lockstep share 1').update(point).digest().subarray(0, checksumBytes);
}
