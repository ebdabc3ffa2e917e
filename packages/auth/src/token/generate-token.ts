import { hash } from 'node:crypto';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { Secret } from '@lockstep/contract/secret';
import { accessorLength, tokenRandomBytes } from './limits.ts';

type Random = (size: number) => Buffer;

/** Generates a service token with the `hvs.` prefix that Vault clients and secret scanners recognize. */
export function generateToken(random: Random): Secret {
  return Secret.fromText(`hvs.${random(tokenRandomBytes).toString('base64url')}`);
}

export function generateAccessor(random: Random): string {
  return generateAlphanumeric(random, accessorLength);
}

/**
 * Returns the accessor of a token from {@link generateToken}. Links name a token by its accessor, so a leaked token leads
 * to what derives from it even after its revocation. A custom token could be guessed from its hash, and gets a random one.
 */
export function deriveAccessor(token: Secret): string {
  return generateAccessor(() => hash('sha512', `accessor ${token.revealText()}`, 'buffer'));
}
