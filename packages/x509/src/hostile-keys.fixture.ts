// Well-formed keys that an attacker would send.
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { bitString, type Der, encode, integer, integerFromBytes, octetString, oid, sequence } from './der.ts';
import { pem } from './pem.ts';

export const oddNumber = (bytes: number): Der => integerFromBytes(Buffer.alloc(bytes, 0x7f));

/** Builds a DSA private key that is slow to parse: OpenSSL computes g^x mod p, in time cubic in `bytes`. */
export function dsaPrivateKey(bytes: number): string {
  const algorithm = sequence(oid('1.2.840.10040.4.1'), sequence(oddNumber(bytes), oddNumber(32), integer(2)));
  return pem('PRIVATE KEY', encode(sequence(integer(0), algorithm, octetString(oddNumber(bytes)))));
}

/** The neutral element of Ed25519. */
export const identityPoint: Buffer = Buffer.from('01'.padEnd(64, '0'), 'hex');
export const identitySpki: Buffer = encode(sequence(sequence(oid('1.3.101.112')), bitString(identityPoint)));

/** Returns a private key in PEM that has the victim's public half and an unrelated private half. */
export function forgePrivateKey(victim: KeyObject): string {
  if (victim.asymmetricKeyType === 'rsa') {
    const n = integerFromBytes(Buffer.from(victim.export({ format: 'jwk' }).n ?? '', 'base64url'));
    return pem('RSA PRIVATE KEY', encode(sequence(integer(0), n, ...[65_537, 3, 5, 7, 3, 3, 3].map(integer))));
  }
  const point = victim.export({ format: 'raw-public' });
  const namedCurve = victim.asymmetricKeyDetails?.namedCurve;
  if (namedCurve === undefined) {
    const seed = octetString(octetString(Buffer.alloc(32, 1)));
    const publicHalf = Buffer.from([0x81, 33, 0, ...point]);
    return pem('PRIVATE KEY', encode(sequence(integer(1), sequence(oid('1.3.101.112')), seed, publicHalf)));
  }
  const own = generateKeyPairSync('ec', { namedCurve }).privateKey.export({ format: 'der', type: 'sec1' });
  return pem('EC PRIVATE KEY', Buffer.concat([own.subarray(0, -point.length), point]));
}
