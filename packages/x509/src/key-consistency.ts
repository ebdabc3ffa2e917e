// OpenSSL parses a key without checking that its components are consistent. Without these checks, a bad key would fail
// only on use.
import { createECDH, type KeyObject } from 'node:crypto';
import { extractPublicKey } from './stored-key.ts';

/**
 * Reports whether the components of a private key match each other. Does not test whether the two factors of an RSA key
 * are prime.
 */
export function isPrivateKeyConsistent(key: KeyObject): boolean {
  try {
    if (key.asymmetricKeyType === 'rsa') return isConsistentRsaKey(key);
    return key.asymmetricKeyType !== 'ec' || isConsistentEcKey(key);
  } catch {
    // OpenSSL fails to export a key with a point at infinity or a scalar outside the group.
    return false;
  }
}

const decodeBase64Url = (text = ''): Buffer => Buffer.from(text, 'base64url');
const toBigInt = (text?: string): bigint => BigInt(`0x0${decodeBase64Url(text).toString('hex')}`);

function isConsistentRsaKey(key: KeyObject): boolean {
  const jwk = key.export({ format: 'jwk' });
  const [n, e] = [toBigInt(jwk.n), toBigInt(jwk.e)];
  const [p, q] = [toBigInt(jwk.p), toBigInt(jwk.q)];
  const invertsE = (exponent: string | undefined, prime: bigint): boolean =>
    (e * toBigInt(exponent)) % (prime - 1n) === 1n;
  if (p * q !== n || (q * toBigInt(jwk.qi)) % p !== 1n) return false;
  return invertsE(jwk.dp, p) && invertsE(jwk.dq, q) && invertsE(jwk.d, p) && invertsE(jwk.d, q);
}

function isConsistentEcKey(key: KeyObject): boolean {
  key.export({ format: 'der', type: 'pkcs8' });
  const pair = createECDH(key.asymmetricKeyDetails?.namedCurve ?? '');
  pair.setPrivateKey(key.export({ format: 'raw-private' }));
  return pair.getPublicKey().equals(extractPublicKey(key).export({ format: 'raw-public' }));
}
