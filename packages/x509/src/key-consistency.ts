// OpenSSL parses a key without checking that its components are consistent. Without these checks, a bad key would fail
// only on use.
import { createECDH, ECDH, type KeyObject } from 'node:crypto';
import { DerReader } from './der-reader.ts';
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
  const n = toBigInt(jwk.n);
  const e = toBigInt(jwk.e);
  const p = toBigInt(jwk.p);
  const q = toBigInt(jwk.q);
  const invertsE = (exponent: string | undefined, prime: bigint): boolean =>
    (e * toBigInt(exponent)) % (prime - 1n) === 1n;
  if (p * q !== n || (q * toBigInt(jwk.qi)) % p !== 1n) return false;
  return invertsE(jwk.dp, p) && invertsE(jwk.dq, q) && invertsE(jwk.d, p) && invertsE(jwk.d, q);
}

/** Reads the numbers from DER, because the agent also runs on Node.js 20, which cannot export raw keys. */
function isConsistentEcKey(key: KeyObject): boolean {
  key.export({ format: 'der', type: 'pkcs8' });
  const sec1 = new DerReader(key.export({ format: 'der', type: 'sec1' }), 'key').enter(0x30);
  const spki = new DerReader(extractPublicKey(key).export({ format: 'der', type: 'spki' }), 'key').enter(0x30);
  // Skip the version and the algorithm.
  sec1.next(0x02);
  spki.next(0x30);
  const curve = key.asymmetricKeyDetails?.namedCurve ?? '';
  const pair = createECDH(curve);
  pair.setPrivateKey(sec1.next(0x04).content);
  return pair.getPublicKey('hex') === ECDH.convertKey(spki.bitString(), curve, undefined, 'hex');
}
