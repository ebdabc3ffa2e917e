// OpenSSL parses a key without checking that its components are consistent. Without these checks, a bad key would fail
// only on use.
import { createECDH, type KeyObject } from 'node:crypto';
import { extractPublicKey } from './stored-key.ts';

/** Whether the parts of a private key are consistent. An RSA key must have two factors; their primality is not tested. */
export function isSoundKey(key: KeyObject): boolean {
  try {
    if (key.asymmetricKeyType === 'rsa') return isSoundRsaKey(key);
    return key.asymmetricKeyType !== 'ec' || isSoundEcKey(key);
  } catch {
    // OpenSSL fails to export a key with a point at infinity or a scalar outside the group.
    return false;
  }
}

const bytesOf = (text = ''): Buffer => Buffer.from(text, 'base64url');
const numberOf = (text?: string): bigint => BigInt(`0x0${bytesOf(text).toString('hex')}`);

function isSoundRsaKey(key: KeyObject): boolean {
  const jwk = key.export({ format: 'jwk' });
  const [n, e] = [numberOf(jwk.n), numberOf(jwk.e)];
  const [p, q] = [numberOf(jwk.p), numberOf(jwk.q)];
  const invertsE = (exponent: string | undefined, prime: bigint): boolean =>
    (e * numberOf(exponent)) % (prime - 1n) === 1n;
  if (p * q !== n || (q * numberOf(jwk.qi)) % p !== 1n) return false;
  return invertsE(jwk.dp, p) && invertsE(jwk.dq, q) && invertsE(jwk.d, p) && invertsE(jwk.d, q);
}

function isSoundEcKey(key: KeyObject): boolean {
  key.export({ format: 'der', type: 'pkcs8' });
  const pair = createECDH(key.asymmetricKeyDetails?.namedCurve ?? '');
  pair.setPrivateKey(key.export({ format: 'raw-private' }));
  return pair.getPublicKey().equals(extractPublicKey(key).export({ format: 'raw-public' }));
}
