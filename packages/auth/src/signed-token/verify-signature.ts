import type { KeyObject } from 'node:crypto';
import { fieldError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { parseUntrustedPublicKey } from '@lockstep/x509/untrusted-key';
import { compactVerify } from 'jose';
import type { ParsedToken, TokenHeader } from './parse-token.ts';

/** Maximum public keys per JWT issuer. All are tried if a token has no key ID. */
const publicKeysPerIssuerMax = 32;
/** Maximum length of a PEM bundle: about twice the size of 32 RSA-4096 public keys. */
const pemLengthMax = 64 * 1024;

/** Supported signature algorithms. All are asymmetric, so a public key can never be misused as an HMAC secret. */
export const supportedAlgorithms: readonly string[] = [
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
  /** Key ID. A key without one is tried for every token. */
  readonly id: string | undefined;
  readonly algorithm: string | undefined;
  readonly key: KeyObject;
}

/** Reports whether one of the keys signed the token with an allowed algorithm. */
export async function isSignedBy(
  keys: readonly VerificationKey[],
  token: ParsedToken,
  allowed: readonly string[] = supportedAlgorithms,
): Promise<boolean> {
  return (await findSigningKey(keys, token, allowed)) !== undefined;
}

/** Returns the key that signed the token with an allowed algorithm, if it is one of `keys`. */
export async function findSigningKey(
  keys: readonly VerificationKey[],
  token: ParsedToken,
  allowed: readonly string[],
): Promise<KeyObject | undefined> {
  if (!allowed.includes(token.algorithm)) return undefined;
  for (const { key } of selectPublicKeysForJwt(keys, token)) {
    const verified = await compactVerify(token.text, key, { algorithms: [token.algorithm] }).catch(() => undefined);
    if (verified !== undefined) return key;
  }
  return undefined;
}

export function selectPublicKeysForJwt(
  keys: readonly VerificationKey[],
  token: TokenHeader,
): readonly VerificationKey[] {
  return keys.filter(
    ({ id, algorithm }) =>
      (id === undefined || token.keyId === undefined || id === token.keyId) &&
      (algorithm === undefined || algorithm === token.algorithm),
  );
}

/** Parses PEM public keys or certificates. Throws an error that names `field` for any other input. */
export function parsePemKeys(field: string, pems: readonly string[]): readonly VerificationKey[] {
  if (pems.length > publicKeysPerIssuerMax)
    throw fieldError(field, `must have at most ${publicKeysPerIssuerMax} elements`);
  return pems.map((pem) => {
    // Reject private keys, which would otherwise be accepted and stored.
    if (pem.length > pemLengthMax || pem.includes('PRIVATE KEY')) throw fieldError(field, 'must hold public keys only');
    return { id: undefined, algorithm: undefined, key: parseUntrustedPublicKey(pem, field) };
  });
}

/** Returns the signature keys of a JWKS, ignoring unsupported key types as RFC 7517 specifies. */
export function parseJwks(jwks: unknown): readonly VerificationKey[] {
  const listed = isObject(jwks) && Array.isArray(jwks['keys']) ? jwks['keys'] : [];
  return listed.slice(0, publicKeysPerIssuerMax).flatMap((jwk: unknown) => {
    if (!isObject(jwk) || jwk['use'] === 'enc' || jwk['kty'] === 'oct') return [];
    try {
      const key = parseUntrustedPublicKey({ jwk }, 'jwks');
      return [{ id: asString(jwk['kid']), algorithm: asString(jwk['alg']), key }];
    } catch {
      return [];
    }
  });
}

function asString(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
