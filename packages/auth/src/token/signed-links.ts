// Links in a credential that only its holder stores. The MAC lets any auth method trust them, whichever issuers it
// accepts.
import { createHmac, timingSafeEqual } from 'node:crypto';
import { isObject } from '@lockstep/contract/fields';
import { type ProvenanceBinding, provenanceClaim } from '@lockstep/contract/provenance';
import { type Link, provenanceCodec } from '@lockstep/contract/provenance.generated';
import type { ReadableState } from '@lockstep/contract/state';
import { loadSymmetricKey } from '@lockstep/contract/symmetric-key';
import { readSalt } from './token-id.ts';

const macBytes = 16;

/** Returns a MAC and the links, in base64. `tokens` is the state of the token store. */
export function signLinks(tokens: ReadableState, links: readonly Link[], binding: ProvenanceBinding): string {
  const encoded = provenanceCodec.encode({ links });
  return Buffer.concat([computeMac(tokens, encoded, binding), encoded]).toString('base64');
}

/** Returns the links that {@link signLinks} signed for this binding, or none. */
export function verifyLinks(tokens: ReadableState, signed: string, binding: ProvenanceBinding): readonly Link[] {
  const bytes = Buffer.from(signed, 'base64');
  const encoded = bytes.subarray(macBytes);
  if (encoded.length === 0) return [];
  const isAuthentic = timingSafeEqual(bytes.subarray(0, macBytes), computeMac(tokens, encoded, binding));
  return isAuthentic ? provenanceCodec.decode(encoded).links : [];
}

/** Like {@link verifyLinks}, for the claims of a JWT. */
export function verifyClaimLinks(tokens: ReadableState, claims: unknown): readonly Link[] {
  if (!isObject(claims)) return [];
  const { sub, exp, [provenanceClaim]: signed } = claims;
  if (typeof sub !== 'string' || typeof exp !== 'number' || typeof signed !== 'string') return [];
  return verifyLinks(tokens, signed, { sub, exp });
}

/** The salt also derives token IDs. No token contains a space, so no ID is a valid MAC. */
function computeMac(tokens: ReadableState, encoded: Uint8Array, binding: ProvenanceBinding): Buffer {
  return createHmac('sha256', loadSymmetricKey(readSalt(tokens)))
    .update(`links ${encoded.length} `)
    .update(encoded)
    .update('spki' in binding ? binding.spki : `jwt ${binding.exp} ${binding.sub}`)
    .digest()
    .subarray(0, macBytes);
}
