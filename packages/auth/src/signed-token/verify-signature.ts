import type { KeyObject } from 'node:crypto';
import { fieldError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { parseUntrustedPublicKey } from '@lockstep/x509/untrusted-key';
import { compactVerify } from 'jose';
import { keysMax, pemLengthMax } from './limits.ts';
import type { ParsedToken } from './parse-token.ts';

/** What a token may be signed by. None of them has a secret in common with its verifier, so a public key is never taken for one. */
export const algorithms: readonly string[] = [
  'RS256',
  'RS384',
  'RS512',
  'ES256',
  'ES384',
  'ES512',
  'PS256',
  'PS384',
  'PS512',
  'EdDSA',
];

export interface VerificationKey {
  /** Undefined where it has no name: then it is tried for every token. */
  readonly id: string | undefined;
  readonly algorithm: string | undefined;
  readonly key: KeyObject;
}

/** Whether one of the keys has signed the token, by one of the algorithms. */
export async function isSignedBy(
  keys: readonly VerificationKey[],
  token: ParsedToken,
  allowed: readonly string[] = algorithms,
): Promise<boolean> {
  if (!allowed.includes(token.algorithm)) return false;
  for (const { key } of keysFor(keys, token)) {
    const verified = await compactVerify(token.text, key, { algorithms: [token.algorithm] }).catch(() => undefined);
    if (verified !== undefined) return true;
  }
  return false;
}

export function keysFor(keys: readonly VerificationKey[], token: ParsedToken): readonly VerificationKey[] {
  return keys.filter(
    ({ id, algorithm }) =>
      (id === undefined || token.keyId === undefined || id === token.keyId) &&
      (algorithm === undefined || algorithm === token.algorithm),
  );
}

/** Public keys or certificates in PEM. Refuses others, naming the field. */
export function pemKeys(field: string, pems: readonly string[]): readonly VerificationKey[] {
  if (pems.length > keysMax) throw fieldError(field, `must have at most ${keysMax} elements`);
  return pems.map((pem) => {
    // A private key would do too, and be stored.
    if (pem.length > pemLengthMax || pem.includes('PRIVATE KEY')) throw fieldError(field, 'must hold public keys only');
    return { id: undefined, algorithm: undefined, key: parseUntrustedPublicKey(pem, field) };
  });
}

/** The keys of a JWKS (RFC 7517) that may sign; those of a kind that we don't know are left out, as it asks for. */
export function jwksKeys(jwks: unknown): readonly VerificationKey[] {
  const listed = isObject(jwks) && Array.isArray(jwks['keys']) ? jwks['keys'] : [];
  return listed.slice(0, keysMax).flatMap((jwk: unknown) => {
    if (!isObject(jwk) || jwk['use'] === 'enc' || jwk['kty'] === 'oct') return [];
    try {
      const key = parseUntrustedPublicKey({ jwk }, 'jwks');
      return [{ id: textOf(jwk['kid']), algorithm: textOf(jwk['alg']), key }];
    } catch {
      return [];
    }
  });
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
