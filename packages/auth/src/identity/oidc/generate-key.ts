// Runs in a worker thread, because RSA key generation can take 100 ms or more.
import { generateKeyPairSync } from 'node:crypto';

/** Curve for each ECDSA algorithm (RFC 7518 §3.1). */
const curves: { readonly [algorithm: string]: string } = { ES256: 'P-256', ES384: 'P-384', ES512: 'P-521' };

/** Generates a key pair. Returns the private key as PKCS #8 and the public key as a JWK (RFC 7518, RFC 8037). */
export function generateSigningKeyPair({ algorithm }: { readonly algorithm: string }): {
  readonly pkcs8: Uint8Array;
  readonly jwk: string;
} {
  const { privateKey, publicKey } =
    algorithm === 'EdDSA'
      ? generateKeyPairSync('ed25519')
      : algorithm.startsWith('RS')
        ? generateKeyPairSync('rsa', { modulusLength: 2048 })
        : generateKeyPairSync('ec', { namedCurve: curves[algorithm] ?? 'P-256' });
  return {
    pkcs8: privateKey.export({ type: 'pkcs8', format: 'der' }),
    jwk: JSON.stringify(publicKey.export({ format: 'jwk' })),
  };
}
