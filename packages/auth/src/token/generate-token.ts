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
