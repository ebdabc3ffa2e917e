import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { bitString, type Der, encode, integer, octetString, oid, sequence, encodeTime } from './der.ts';
import {
  buildSlowDsaPrivateKey,
  forgePrivateKey,
  ed25519IdentityPointSpki,
  buildLargeOddInteger,
} from './hostile-keys.fixture.ts';
import { ecPublicKey, ed25519, p256 } from './oids.ts';
import { encodePem } from '@lockstep/contract/pem';
import { rsaAlgorithm } from './public-key.ts';
import {
  checkTlsClientChain,
  checkTlsPrivateKey,
  type EncodedKey,
  parseUntrustedCertificate,
  parseUntrustedCertificates,
  parseUntrustedPrivateKey,
  parseUntrustedPublicKey,
  pemBlocksMax,
} from './untrusted-key.ts';

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
const ec = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const edwards = generateKeyPairSync('ed25519');
const explicit = generateKeyPairSync('ec', { namedCurve: 'P-256', paramEncoding: 'explicit' });
const explicitSec1 = explicit.privateKey.export({ format: 'der', type: 'sec1' });
const ecPem = ec.privateKey.export({ format: 'pem', type: 'sec1' }).toString();
const encryption = { type: 'pkcs8', cipher: 'aes-128-cbc', passphrase: '' } as const;
const rsaWith = (members: object): EncodedKey => ({ jwk: { ...rsa.privateKey.export({ format: 'jwk' }), ...members } });
const rsaSpki = (n: Der, e: Der): Buffer => encode(sequence(rsaAlgorithm, bitString(encode(sequence(n, e)))));

test.each(Object.entries({ rsa, ec, edwards, ed448: generateKeyPairSync('ed448') }))(
  'accepts %s keys from OpenSSL',
  (_, { privateKey, publicKey }) => {
    for (const input of [
      privateKey.export({ format: 'pem', type: 'pkcs8' }),
      { jwk: { ...privateKey.export({ format: 'jwk' }) } },
    ])
      expect(parseUntrustedPrivateKey(input, 'key').equals(privateKey)).toBe(true);
    for (const input of [
      publicKey.export({ format: 'pem', type: 'spki' }),
      { jwk: { ...publicKey.export({ format: 'jwk' }) } },
    ])
      expect(parseUntrustedPublicKey(input, 'key').equals(publicKey)).toBe(true);
  },
);

test('accepts PKCS #1, and SEC 1 after its parameters', () => {
  const pkcs1 = { format: 'pem', type: 'pkcs1' } as const;
  expect(parseUntrustedPrivateKey(rsa.privateKey.export(pkcs1), 'key').equals(rsa.privateKey)).toBe(true);
  expect(parseUntrustedPublicKey(rsa.publicKey.export(pkcs1), 'key').equals(rsa.publicKey)).toBe(true);
  expect(checkTlsPrivateKey(`${encodePem('EC PARAMETERS', p256)}\n${ecPem}`, 'key')).toContain(ecPem);
});

test.each<[string, EncodedKey, string]>([
  ['DSA', buildSlowDsaPrivateKey(4000), 'unsupported algorithm'],
  [
    'DSA under an RSA label',
    buildSlowDsaPrivateKey(4000).replaceAll('PRIVATE', 'RSA PRIVATE'),
    'unsupported algorithm',
  ],
  ['too many bytes', buildSlowDsaPrivateKey(20_000), 'at most 8192 bytes'],
  ['encrypted PEM', ec.privateKey.export({ format: 'pem', ...encryption }), 'must not be encrypted'],
  ['encrypted DER', ec.privateKey.export({ format: 'der', ...encryption }), 'must not be encrypted'],
  ['explicit parameters', explicitSec1, 'named curve'],
  [
    'explicit parameters inside a named wrapper',
    encode(sequence(integer(0), sequence(ecPublicKey, p256), octetString(explicitSec1))),
    'named curve',
  ],
  ['a forged RSA key', forgePrivateKey(rsa.publicKey), 'inconsistent'],
  ['a forged EC key', forgePrivateKey(ec.publicKey), 'inconsistent'],
  ['a long private exponent', rsaWith({ d: '_'.repeat(400) }), 'too large'],
  ['a long CRT exponent', rsaWith({ dp: '_'.repeat(400) }), 'too large'],
  ['a wrong private exponent', rsaWith({ d: 'AQAB' }), 'not a valid key'],
  ['a wrong coefficient', rsaWith({ qi: 'AQAB' }), 'not a valid key'],
])('rejects a private key: %s', (_, input, rule) => {
  expect(() => parseUntrustedPrivateKey(input, 'key')).toThrow(rule);
});

test.each<[string, EncodedKey, string]>([
  ['a private key, which OpenSSL would parse', buildSlowDsaPrivateKey(4000), 'must be public keys'],
  ['a private JWK', rsaWith({}), 'private key'],
  ['a long modulus', rsaSpki(buildLargeOddInteger(1025), integer(3)), 'at most 8192 bits'],
  ['a long exponent', rsaSpki(buildLargeOddInteger(256), buildLargeOddInteger(5)), 'exponent'],
  ['the exponent 1', rsaSpki(buildLargeOddInteger(256), integer(1)), 'exponent'],
  ['explicit parameters', explicit.publicKey.export({ format: 'der', type: 'spki' }), 'named curve'],
  ['the point at infinity', encode(sequence(sequence(ecPublicKey, p256), bitString(Buffer.alloc(1)))), 'wrong length'],
])('rejects a public key: %s', (_, input, rule) => {
  expect(() => parseUntrustedPublicKey(input, 'key')).toThrow(rule);
});

// The Ed25519 encodings are from Chalkias, Garillot and Nikolaenko, "Taming the many EdDSAs".
test.each([
  '00'.repeat(32),
  `01${'00'.repeat(31)}`,
  ...['ec', 'ed', 'ee'].map((first) => `${first}${'ff'.repeat(30)}7f`),
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
  '00'.repeat(57),
  `01${'00'.repeat(56)}`,
  `${`fe${'ff'.repeat(27)}`.repeat(2)}00`,
])('rejects the low-order point %s with either sign', (hex) => {
  for (const sign of [0, 0x80]) {
    const point = Buffer.from(hex, 'hex');
    point[point.length - 1] = (point.at(-1) ?? 0) | sign;
    const [crv, arc] = point.length === 32 ? ['Ed25519', 112] : ['Ed448', 113];
    const spki = encode(sequence(sequence(oid(`1.3.101.${arc}`)), bitString(point)));
    for (const input of [spki, { jwk: { kty: 'OKP', crv, x: point.toString('base64url') } }])
      expect(() => parseUntrustedPublicKey(input, 'key')).toThrow('low order');
  }
});

test.each(['PRIVATE KEY', 'X9.42 DH PRIVATE KEY', 'PUBLIC KEY', 'CERTIFICATE', 'EC PARAMETERS'])(
  'rejects a TLS key that hides a DSA key in a %s block',
  (label) => {
    expect(() =>
      checkTlsPrivateKey(`${ecPem}${buildSlowDsaPrivateKey(64).replaceAll('PRIVATE KEY', label)}`, 'key'),
    ).toThrow(/^key/);
  },
);

function certificate(spki: Buffer, signature: string): Buffer {
  const tbs = sequence(
    integer(1),
    sequence(ed25519),
    sequence(),
    sequence(encodeTime(0), encodeTime(0)),
    sequence(),
    spki,
  );
  return encode(sequence(tbs, sequence(ed25519), bitString(Buffer.from(signature))));
}

test('returns the certificate that was checked, not one embedded in it', () => {
  const inner = certificate(ed25519IdentityPointSpki, 'x');
  const outer = certificate(
    edwards.publicKey.export({ format: 'der', type: 'spki' }),
    `\n${encodePem('CERTIFICATE', inner)}\n`,
  );
  expect(() => parseUntrustedCertificate(inner, 'ca')).toThrow('low order');
  expect(new X509Certificate(outer).raw).toEqual(inner);
  expect(parseUntrustedCertificate(outer, 'ca').raw).toEqual(outer);
});

test("accepts Mozilla's root store, and limits the number of certificates", () => {
  expect(parseUntrustedCertificates(rootCertificates.join('\n'), 'ca')).toHaveLength(rootCertificates.length);
  expect(() => parseUntrustedCertificates(`${rootCertificates[0]}\n`.repeat(pemBlocksMax + 1), 'ca')).toThrow(
    'at most',
  );
});

test.each([checkTlsClientChain, checkTlsPrivateKey])('%o accepts a chain, but not a whole bundle', (check) => {
  const build = (count: number): string => `${ecPem}${rootCertificates.slice(0, count).join('\n')}`;
  expect(check(build(15), 'client')).toBe(build(15));
  expect(() => check(build(16), 'client')).toThrow('client must have at most 16 PEM blocks');
});
