// Validates encoded keys before OpenSSL parses them. Every check runs in linear time. A failed check throws
// `invalid-input`; the message never includes key material.
import { fieldError } from '@lockstep/contract/errors';
import { decodeOid } from './der.ts';
import { DerReader } from './der-reader.ts';
import { rsaBitsMax } from './limits.ts';

/** Maximum public exponent of an RSA key. A larger exponent would slow down signature verification. */
const rsaExponentMax = 2 ** 32 - 1;
/** Maximum size of a DER key. The largest supported one, an expanded ML-DSA-87 private key, has about 5,000 bytes. */
const derKeyBytesMax = 8192;

const rsa = '1.2.840.113549.1.1.1';
const rsaPss = '1.2.840.113549.1.1.10';
const ec = '1.2.840.10045.2.1';
const ed25519 = '1.3.101.112';
const ed448 = '1.3.101.113';
/** Matches the OIDs of algorithms with a fixed key size: X25519, X448, Ed25519, Ed448, ML-DSA and SLH-DSA. */
const fixedSize = /^(1\.3\.101\.11[0-3]|2\.16\.840\.1\.101\.3\.4\.3\.(1[7-9]|2\d|3[01]))$/;

const coordinateBytes: ReadonlyMap<string, number> = new Map([
  ['1.3.132.0.33', 28], // P-224
  ['1.2.840.10045.3.1.7', 32], // P-256
  ['1.3.132.0.34', 48], // P-384
  ['1.3.132.0.35', 66], // P-521
  ['1.3.132.0.10', 32], // secp256k1
  ['1.3.36.3.3.2.8.1.1.7', 32], // brainpoolP256r1
  ['1.3.36.3.3.2.8.1.1.11', 48], // brainpoolP384r1
  ['1.3.36.3.3.2.8.1.1.13', 64], // brainpoolP512r1
]);

export const unsupportedAlgorithmMessage = 'has a key of an unsupported algorithm; use RSA, ECDSA or EdDSA';

/** Checks a SubjectPublicKeyInfo (RFC 5280, section 4.1.2.7). */
export function checkSpki(der: Uint8Array, field: string): void {
  const spki = enterKey(der, field);
  const parameters = spki.enter(0x30);
  const algorithm = readOid(parameters);
  const key = spki.bitString();
  spki.finish();
  if (algorithm === rsa || algorithm === rsaPss) return checkPkcs1PublicKey(key, field);
  if (algorithm === ec) return checkEcPoint(key, readCurve(parameters, field), field);
  if (!fixedSize.test(algorithm)) throw fieldError(field, unsupportedAlgorithmMessage);
  parameters.finish();
  if (algorithm === ed25519) checkEdwardsPoint('Ed25519', key, field);
  if (algorithm === ed448) checkEdwardsPoint('Ed448', key, field);
}

/** Checks an RSAPublicKey (RFC 8017, appendix A.1.1). */
export function checkPkcs1PublicKey(der: Uint8Array, field: string): void {
  const key = enterKey(der, field);
  checkRsaKeyComponents({ n: key.positiveInteger(), e: key.positiveInteger() }, field);
  key.finish();
}

/** Checks a private key and returns its format. The structure decides the format, because PEM labels can be wrong. */
export function checkPrivateKey(der: Uint8Array, field: string): 'pkcs1' | 'sec1' | 'pkcs8' {
  const key = enterKey(der, field);
  // A leading SEQUENCE instead of a version number indicates an encrypted key. Reject it, because the sender could make
  // its key derivation arbitrarily expensive.
  if (key.peek === 0x30) throw fieldError(field, 'must not be encrypted');
  key.next(0x02);
  if (key.peek === 0x02) {
    checkPkcs1PrivateKey(der, field);
    return 'pkcs1';
  }
  if (key.peek === 0x04) {
    checkSec1(der, undefined, field);
    return 'sec1';
  }
  const parameters = key.enter(0x30);
  const algorithm = readOid(parameters);
  const inner = key.next(0x04).content;
  if (algorithm === rsa) checkPkcs1PrivateKey(inner, field);
  else if (algorithm === ec) checkSec1(inner, readCurve(parameters, field), field);
  else if (fixedSize.test(algorithm)) parameters.finish();
  else throw fieldError(field, unsupportedAlgorithmMessage);
  return 'pkcs8';
}

function checkPkcs1PrivateKey(der: Uint8Array, field: string): void {
  const key = enterKey(der, field);
  key.next(0x02);
  const next = (): Uint8Array => key.positiveInteger();
  checkRsaKeyComponents({ n: next(), e: next(), d: next(), crt: Array.from({ length: 5 }, next) }, field);
  if (!key.isAtEnd) throw fieldError(field, 'must be an RSA key with two primes');
}

/**
 * Checks an ECPrivateKey (RFC 5915). Its curve must match `outer`, the curve named in the PKCS #8 wrapper. OpenSSL does
 * not detect a mismatch, and would use the inner curve.
 */
function checkSec1(der: Uint8Array, outer: NamedCurve | undefined, field: string): void {
  const key = enterKey(der, field);
  key.next(0x02);
  const scalar = key.next(0x04).content;
  const curve = key.peek === 0xa0 ? readCurve(key.enter(0xa0), field) : outer;
  if (curve === undefined || curve.oid !== (outer ?? curve).oid) throw fieldError(field, 'must name exactly one curve');
  if (bitLength(scalar) > 8 * curve.bytes) throw fieldError(field, 'is not a valid key: its scalar is too large');
  if (key.peek === 0xa1) checkEcPoint(key.enter(0xa1).bitString(), curve, field);
  key.finish();
}

/** Checks a public or private JWK (RFC 7518, section 6; RFC 8037). */
export function checkJwk(jwk: { readonly [name: string]: unknown }, field: string): void {
  const member = (name: string): Buffer => {
    const text = jwk[name] ?? '';
    if (typeof text === 'string' && text.length <= derKeyBytesMax) return Buffer.from(text, 'base64url');
    throw fieldError(field, `is not a valid key: "${name}" must be a string of at most ${derKeyBytesMax} characters`);
  };
  const { kty, crv } = jwk;
  if (kty === 'RSA') {
    const crt = ['p', 'q', 'dp', 'dq', 'qi'].map(member);
    return checkRsaKeyComponents({ n: member('n'), e: member('e'), d: member('d'), crt }, field);
  }
  if (kty === 'OKP' && (crv === 'Ed25519' || crv === 'Ed448')) return checkEdwardsPoint(crv, member('x'), field);
  if (kty !== 'EC' || (crv !== 'P-256' && crv !== 'P-384' && crv !== 'P-521'))
    throw fieldError(field, unsupportedAlgorithmMessage);
  if (['x', 'y', 'd'].some((name) => bitLength(member(name)) > Number(crv.slice('P-'.length))))
    throw fieldError(field, 'is not a valid key: a number is too large for its curve');
}

/** The components of an RSA key, as unsigned big-endian integers. `crt` holds p, q, dP, dQ and qInv. */
export interface RsaKeyComponents {
  readonly n: Uint8Array;
  readonly e: Uint8Array;
  readonly d?: Uint8Array;
  readonly crt?: readonly Uint8Array[];
}

/**
 * Rejects an RSA key whose components are invalid or large enough to make operations slow. The caller enforces the
 * minimum key size.
 */
export function checkRsaKeyComponents(
  { n, e, d, crt = [] }: RsaKeyComponents,
  field: string,
  bitsMax: number = rsaBitsMax,
): void {
  const bits = bitLength(n);
  if (bits > bitsMax) throw fieldError(field, `must have at most ${bitsMax} bits`);
  if ((n.at(-1) ?? 0) % 2 === 0) throw fieldError(field, 'is not a valid key: an RSA modulus must be odd');
  const exponent = e.reduce((sum, byte) => sum * 256 + byte, 0);
  if (exponent < 3 || exponent > rsaExponentMax || exponent % 2 === 0)
    throw fieldError(field, 'is not a valid key: an RSA exponent must be odd, from 3 to 2^32-1');
  // Real RSA keys have two primes of about half the modulus size. Reject unbalanced primes, which make signing up to
  // four times slower.
  if ((d !== undefined && bitLength(d) > bits) || crt.some((part) => bitLength(part) > bits / 2 + 128))
    throw fieldError(field, 'is not a valid key: a private number is too large for its modulus');
}

/**
 * Parameters of the Edwards curves. `smallOrderY` lists the y coordinates of the insecure low-order points, ignoring
 * sign.
 */
const edwardsCurves = {
  Ed25519: {
    bytes: 32,
    p: 2n ** 255n - 19n,
    smallOrderY: [0n, 1n, 0x05fc536d880238b13933c6d305acdfd5f098eff289f4c345b027b2c28f95e826n],
  },
  Ed448: { bytes: 57, p: 2n ** 448n - 2n ** 224n - 1n, smallOrderY: [0n, 1n] },
};

/**
 * Rejects an EdDSA public key that is not canonically encoded (RFC 8032, section 5.1.3) or has low order. Anyone can
 * forge signatures for a low-order key.
 */
export function checkEdwardsPoint(curve: 'Ed25519' | 'Ed448', point: Uint8Array, field: string): void {
  const { bytes, p, smallOrderY } = edwardsCurves[curve];
  if (point.length !== bytes) throw fieldError(field, `must be ${bytes} bytes long`);
  const y = BigInt.asUintN(8 * bytes - 1, BigInt(`0x${Buffer.from(point.toReversed()).toString('hex')}`));
  if (y >= p || smallOrderY.includes(y) || smallOrderY.includes(p - y))
    throw fieldError(field, `is not a valid key: its ${curve} point has low order or is not canonical`);
}

interface NamedCurve {
  readonly oid: string;
  readonly bytes: number;
}

/**
 * Reads a named curve. Rejects custom curve parameters, which would let an attacker forge a private key for any public
 * key (CVE-2020-0601).
 */
function readCurve(parameters: DerReader, field: string): NamedCurve {
  const oid = parameters.peek === 0x06 ? readOid(parameters) : '';
  const bytes = coordinateBytes.get(oid);
  if (bytes === undefined) throw fieldError(field, 'must use a supported named curve, such as P-256');
  parameters.finish();
  return { oid, bytes };
}

function checkEcPoint(point: Uint8Array, { bytes }: NamedCurve, field: string): void {
  if (point.length !== 1 + bytes && point.length !== 1 + 2 * bytes)
    throw fieldError(field, 'is not a valid key: its point has the wrong length');
}

function enterKey(der: Uint8Array, field: string): DerReader {
  if (der.length > derKeyBytesMax) throw fieldError(field, `must have a key of at most ${derKeyBytesMax} bytes`);
  const outer = new DerReader(der, field);
  const key = outer.enter(0x30);
  outer.finish();
  return key;
}

function readOid(reader: DerReader): string {
  const { whole } = reader.next(0x06);
  // Skip OIDs over 16 bytes. No supported OID is that long, and decoding a long one is slow.
  return whole.length > 16 ? '' : (decodeOid(whole) ?? '');
}

function bitLength(number: Uint8Array): number {
  const first = number.findIndex((byte) => byte !== 0);
  return first < 0 ? 0 : 8 * (number.length - first - 1) + 32 - Math.clz32(number[first] ?? 0);
}
