import './reflect.fixture.ts';
import { generateKeyPairSync, randomBytes, webcrypto } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import * as x509 from '@peculiar/x509';
import * as fc from 'fast-check';
import forge from 'node-forge';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  bitString,
  derNull,
  encode,
  integer,
  integerFromBytes,
  octetString,
  oid,
  tryEncodeOid,
  sequence,
  utf8String,
  buildTaggedValue,
} from './der.ts';
import { csrBytesMax, namesPerCertificateMax } from './limits.ts';
import * as oids from './oids.ts';
import { encodePem } from '@lockstep/contract/pem';
import {
  buildSubjectAttribute,
  buildCsrDer,
  buildCsrPem,
  buildExtensionRequest,
  hasOpenssl,
  runOpenssl,
  type TestKeyPair,
  generateTestKeyPair,
} from './csr.fixture.ts';
import { verifyCsr, verifyCsrDer, subjectAttributesMax } from './verify-csr.ts';

let key: TestKeyPair;
let other: TestKeyPair;
let ed: TestKeyPair;
let rsa: TestKeyPair;
beforeAll(async () => {
  key = await generateTestKeyPair({ type: 'ec', bits: 256 });
  other = await generateTestKeyPair({ type: 'ec', bits: 256 });
  ed = await generateTestKeyPair({ type: 'ed25519', bits: 0 });
  rsa = await generateTestKeyPair({ type: 'rsa', bits: 2048 });
});

const rsaSpki = (modulus: Buffer, exponent: Buffer): Uint8Array => {
  const raw = encode(sequence(integerFromBytes(modulus), integerFromBytes(exponent)));
  return encode(sequence(sequence(oids.rsaEncryption, derNull), bitString(raw)));
};
const oddModulus = (bytes: number): Buffer => {
  const modulus = randomBytes(bytes + 1);
  modulus[0] = 0;
  modulus[1] = 0xff;
  modulus[bytes] = 1;
  return modulus;
};
const e65537 = Buffer.from([1, 0, 1]);

describe('a request in PEM is refused', () => {
  test.each([
    ['when empty', '', 'csr contains no data'],
    [
      'when it is another kind of block',
      '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----',
      'csr must be a PEM block',
    ],
    ['when it is not PEM', 'MIIB', 'csr must be a PEM block'],
    ['without an end', '-----BEGIN CERTIFICATE REQUEST-----\nAAAA', 'csr has an unterminated'],
    ['when not base64', '-----BEGIN CERTIFICATE REQUEST-----\nA*AA\n-----END CERTIFICATE REQUEST-----', 'not base64'],
    [
      'when the base64 is truncated',
      '-----BEGIN CERTIFICATE REQUEST-----\nAAAAA\n-----END CERTIFICATE REQUEST-----',
      'not base64',
    ],
    ['without content', '-----BEGIN CERTIFICATE REQUEST-----\n-----END CERTIFICATE REQUEST-----', 'not base64'],
  ])('%s', (_, text, message) => {
    expect(() => verifyCsr(text)).toThrow(message);
  });

  test('when its DER is one byte too long', () => {
    const at = (bytes: number): string => encodePem('CERTIFICATE REQUEST', Buffer.alloc(bytes));
    expect(() => verifyCsr(at(csrBytesMax + 1))).toThrow(`csr must be at most ${csrBytesMax} bytes of DER`);
    expect(() => verifyCsr(at(csrBytesMax))).toThrow('csr: malformed DER');
  });

  test('with a second request after it', () => {
    expect(() => verifyCsr(`${buildCsrPem({ key })}\n${buildCsrPem({ key: other })}`)).toThrow(
      'csr must be one PEM block',
    );
  });
});

describe('a request is refused', () => {
  test('when the signature is by another key', () => {
    expect(() => verifyCsrDer(buildCsrDer({ key: other, spki: key.publicKey.spki }))).toThrow(
      'the signature does not match the key in the request',
    );
  });
  test('when the signature is empty or random', () => {
    expect(() => verifyCsrDer(buildCsrDer({ key, signature: Buffer.alloc(0) }))).toThrow(
      'the signature does not match',
    );
    expect(() => verifyCsrDer(buildCsrDer({ key, signature: randomBytes(70) }))).toThrow(
      'the signature does not match',
    );
    expect(() => verifyCsrDer(buildCsrDer({ key: ed, signature: randomBytes(64) }))).toThrow(
      'the signature does not match',
    );
  });
  test.each([
    ['SHA-224 with ECDSA', encode(sequence(oid('1.2.840.10045.4.3.1')))],
    ['RSA for an EC key', encode(sequence(oids.rsaSha256, derNull))],
    ['ECDSA with a NULL', encode(sequence(oids.ecdsaSha256, derNull))],
  ])('when the signature algorithm is %s', (_, algorithm) => {
    expect(() => verifyCsrDer(buildCsrDer({ key, algorithm }))).toThrow('the signature algorithm must use SHA-2');
  });
  test('when the signature algorithm has other parameters', () => {
    const algorithm = encode(sequence(oids.ecdsaSha256, integer(1)));
    expect(() => verifyCsrDer(buildCsrDer({ key, algorithm }))).toThrow('the signature algorithm must use SHA-2');
  });
  test.each([
    ['RSA of 1024 bits', () => rsaSpki(oddModulus(128), e65537), 'RSA keys < 2048 bits are unsafe and not supported'],
    [
      'RSA of 2047 bits',
      () => rsaSpki(Buffer.concat([Buffer.from([0x7f]), oddModulus(255).subarray(1)]), e65537),
      'RSA keys < 2048 bits',
    ],
    ['RSA of 8200 bits', () => rsaSpki(oddModulus(1025), e65537), 'RSA keys > 8192 bits are not supported'],
    [
      'an even RSA modulus',
      () => rsaSpki(Buffer.concat([Buffer.from([0, 0xff]), Buffer.alloc(255)]), e65537),
      'modulus must be odd',
    ],
    ['the RSA exponent 1', () => rsaSpki(oddModulus(256), Buffer.from([1])), 'an RSA exponent must be odd, from 3'],
    [
      'the RSA exponent 2^64+1',
      () => rsaSpki(oddModulus(256), Buffer.from('010000000000000001', 'hex')),
      'an RSA exponent must be odd',
    ],
    ['an even RSA exponent', () => rsaSpki(oddModulus(256), Buffer.from([0x01, 0, 0])), 'an RSA exponent must be odd'],
    [
      'a point that is not on its curve',
      () => spki256(Buffer.concat([Buffer.from([4]), Buffer.alloc(64, 7)])),
      'not a valid key',
    ],
    [
      'a compressed point',
      () => spki256(Buffer.concat([Buffer.from([2]), key.publicKey.raw.subarray(1, 33)])),
      'an EC point must be uncompressed',
    ],
    [
      'a point of another length',
      () => spki256(Buffer.concat([Buffer.from([4]), Buffer.alloc(63)])),
      'an EC point must be uncompressed',
    ],
    [
      'Ed25519 of 31 bytes',
      () => encode(sequence(sequence(oids.ed25519), bitString(Buffer.alloc(31)))),
      'an Ed25519 key must be 32 bytes',
    ],
    [
      'Ed448',
      () => generateKeyPairSync('ed448').publicKey.export({ type: 'spki', format: 'der' }),
      'the key must be RSA, Ed25519, ML-DSA, or EC',
    ],
    [
      'secp256k1',
      () => generateKeyPairSync('ec', { namedCurve: 'secp256k1' }).publicKey.export({ type: 'spki', format: 'der' }),
      'the key must be RSA',
    ],
    [
      'explicit curve parameters',
      () =>
        generateKeyPairSync('ec', { namedCurve: 'prime256v1', paramEncoding: 'explicit' }).publicKey.export({
          type: 'spki',
          format: 'der',
        }),
      'the key must be RSA',
    ],
  ])('when its key is %s', (_, spki, message) => {
    expect(() => verifyCsrDer(buildCsrDer({ key, spki: spki() }))).toThrow(message);
  });
  test.each([
    ['a BMPString with a surrogate', 0x1e, 'a string is not'],
    ['an OCTET STRING', 0x04, 'a string is not'],
    ['a UTF8String that is not UTF-8', 0x0c, 'a string is not UTF-8'],
    ['a PrintableString that is not ASCII', 0x13, 'a string is not ASCII'],
  ])('when its common name is %s', (_, tag, message) => {
    const subject = sequence(
      buildSubjectAttribute(oids.commonName, buildTaggedValue(tag, [Buffer.from([0xd8, 0xfe])])),
    );
    expect(() => verifyCsrDer(buildCsrDer({ key, subject }))).toThrow(message);
  });
  test('when its subject has one attribute too many', () => {
    const subject = (count: number) =>
      sequence(...Array.from({ length: count }, () => buildSubjectAttribute(oid('2.5.4.11'), utf8String('x'))));
    expect(verifyCsrDer(buildCsrDer({ key, subject: subject(subjectAttributesMax) })).commonName).toBeUndefined();
    expect(() => verifyCsrDer(buildCsrDer({ key, subject: subject(subjectAttributesMax + 1) }))).toThrow(
      'the subject has more than',
    );
  });
  // These OIDs are non-canonical encodings of basicConstraints and commonName. A lenient parser would accept them.
  test('when an object identifier has padding', () => {
    const extensions = [sequence(Buffer.from('0604551d8013', 'hex'), octetString(sequence()))];
    const subject = sequence(buildSubjectAttribute(Buffer.from('060455048003', 'hex'), utf8String('x')));
    for (const parts of [{ extensions }, { subject }])
      expect(() => verifyCsrDer(buildCsrDer({ key, ...parts }))).toThrow('an object identifier is malformed');
  });
  test('when it asks for alternative names twice', () => {
    const san = sequence(oids.subjectAltName, octetString(sequence()));
    expect(() => verifyCsrDer(buildCsrDer({ key, extensions: [san, san] }))).toThrow(
      'the extension 2.5.29.17 appears twice',
    );
    const twice = [buildExtensionRequest([san]), buildExtensionRequest([san])];
    expect(() => verifyCsrDer(buildCsrDer({ key, attributes: twice }))).toThrow('two extension requests');
  });
  test.each([
    ['of an undefined type', buildTaggedValue(0xa9, [sequence()]), 'an alternative name must be'],
    ['an address of 5 bytes', buildTaggedValue(0x87, [Buffer.alloc(5)]), 'an IP address must be 4 or 16 bytes'],
    ['a DNS name that is not ASCII', buildTaggedValue(0x82, [Buffer.from('é')]), 'a string is not ASCII'],
    ['a DNS name with an @', buildTaggedValue(0x82, [Buffer.from('a@b.com')]), 'a DNS name has an @'],
    ['an email address without an @', buildTaggedValue(0x81, [Buffer.from('b.com')]), 'an email address has none'],
    [
      'an otherName that is not a string',
      buildTaggedValue(0xa0, [oid('1.2.3'), buildTaggedValue(0xa0, [integer(1)])]),
      'a string must be',
    ],
  ])('when an alternative name is %s', (_, name, message) => {
    const san = sequence(oids.subjectAltName, octetString(sequence(name)));
    expect(() => verifyCsrDer(buildCsrDer({ key, extensions: [san] }))).toThrow(message);
  });
  test('when it has one name too many', () => {
    const ips = (count: number): Uint8Array[] =>
      Array.from({ length: count }, (_, i) => Uint8Array.from([10, 0, i >> 8, i & 255]));
    expect(verifyCsrDer(buildCsrDer({ key, names: { ips: ips(namesPerCertificateMax) } })).ips).toHaveLength(
      namesPerCertificateMax,
    );
    expect(() => verifyCsrDer(buildCsrDer({ key, names: { ips: ips(namesPerCertificateMax + 1) } }))).toThrow(
      `at most ${namesPerCertificateMax} names`,
    );
  });
  test('when it has trailing bytes or deeply nested sequences', () => {
    expect(() => verifyCsrDer(Buffer.concat([buildCsrDer({ key }), Buffer.alloc(1)]))).toThrow(
      'bytes follow the value',
    );
    let nested: Buffer = Buffer.alloc(0);
    for (let depth = 0; depth < 5_000; depth++) nested = encode(sequence(nested));
    expect(() => verifyCsrDer(nested)).toThrow('csr: malformed DER');
  });
});

const spki256 = (point: Uint8Array): Uint8Array =>
  encode(sequence(sequence(oids.ecPublicKey, oids.p256), bitString(point)));

describe('parses a CSR', () => {
  test('with every kind of name', () => {
    const oidDer = tryEncodeOid('1.3.6.1.4.1.311.20.2.3') ?? Buffer.alloc(0);
    const csr = verifyCsr(
      buildCsrPem({
        key,
        commonName: 'a.example.com',
        names: {
          dns: ['a.example.com', '*.b.example.com'],
          emails: ['me@example.com'],
          uris: ['spiffe://x/y'],
          ips: [Uint8Array.from([10, 0, 0, 1])],
          others: [{ oid: '1.3.6.1.4.1.311.20.2.3', oidDer, value: 'me@corp' }],
        },
      }),
    );
    expect(csr.commonName).toBe('a.example.com');
    expect(csr.names).toEqual(['a.example.com', '*.b.example.com', 'me@example.com']);
    expect(csr.uris).toEqual(['spiffe://x/y']);
    expect(csr.ips.map((ip) => [...ip])).toEqual([[10, 0, 0, 1]]);
    expect(csr.others.map(({ oid, value }) => `${oid}=${value}`)).toEqual(['1.3.6.1.4.1.311.20.2.3=me@corp']);
  });

  test.each(['ec', 'ed25519', 'rsa'] as const)('with a key of type %s', (type) => {
    const wanted = { ec: key, ed25519: ed, rsa }[type];
    const { publicKey } = verifyCsr(buildCsrPem({ key: wanted, commonName: 'x' }));
    expect(publicKey.type).toBe(type);
    expect(Buffer.compare(publicKey.spki, wanted.publicKey.spki)).toBe(0);
  });

  test('with unrelated extensions', () => {
    const constraints = sequence(oids.basicConstraints, octetString(sequence(Buffer.from([1, 1, 0xff]))));
    expect(verifyCsr(buildCsrPem({ key, commonName: 'x', extensions: [constraints] })).names).toEqual([]);
  });

  test('generated by @peculiar/x509', async () => {
    const keys = await webcrypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, true, ['sign', 'verify']);
    const created = await x509.Pkcs10CertificateRequestGenerator.create({
      name: 'CN=a.example.com, O=Acme',
      keys,
      signingAlgorithm: { name: 'ECDSA', hash: 'SHA-256' },
      extensions: [
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.SubjectAlternativeNameExtension([
          { type: 'dns', value: 'a.example.com' },
          { type: 'ip', value: '10.0.0.1' },
          { type: 'email', value: 'me@example.com' },
        ]),
      ],
    });
    const csr = verifyCsr(created.toString('pem'));
    expect(csr.commonName).toBe('a.example.com');
    expect(csr.names).toEqual(['a.example.com', 'me@example.com']);
    expect(csr.ips.map((ip) => [...ip])).toEqual([[10, 0, 0, 1]]);
  });

  test('generated by node-forge', () => {
    const keys = { privateKey: forge.pki.privateKeyFromPem(encodePem(rsa.traditional.label, rsa.traditional.der)) };
    const created = forge.pki.createCertificationRequest();
    created.publicKey = forge.pki.setRsaPublicKey(keys.privateKey.n, keys.privateKey.e);
    created.setSubject([
      { name: 'commonName', value: 'a.example.com' },
      { name: 'organizationName', value: 'Acme' },
    ]);
    created.setAttributes([
      {
        name: 'extensionRequest',
        extensions: [{ name: 'subjectAltName', altNames: [{ type: 2, value: 'b.example.com' }] }],
      },
    ]);
    created.sign(keys.privateKey, forge.md.sha256.create());
    const csr = verifyCsr(forge.pki.certificationRequestToPem(created));
    expect(csr.commonName).toBe('a.example.com');
    expect(csr.names).toEqual(['b.example.com']);
    expect(csr.publicKey).toMatchObject({ type: 'rsa', bits: 2048 });
  });

  test.skipIf(!hasOpenssl)('generated by openssl, which also verifies the fixture CSRs', () => {
    const keyPem = encodePem('PRIVATE KEY', key.pkcs8);
    const args = [
      'req',
      '-new',
      '-key',
      'k.pem',
      '-subj',
      '/C=DE/O=Acme/CN=a.example.com',
      '-addext',
      'subjectAltName=DNS:b.example.com,IP:::1',
      '-config',
      'c.cnf',
    ];
    const created = runOpenssl(args, { 'k.pem': keyPem, 'c.cnf': '[req]\ndistinguished_name=d\n[d]\n' });
    expect(created.status, created.output).toBe(0);
    const csr = verifyCsr(created.output);
    expect(csr.names).toEqual(['b.example.com']);
    expect(csr.ips[0]).toHaveLength(16);
    const back = runOpenssl(['req', '-in', 'r.pem', '-noout', '-verify'], {
      'r.pem': buildCsrPem({ key, commonName: 'x', names: { dns: ['a.b'] } }),
    });
    expect(back.output).toMatch(/verify OK/);
  });

  test('with arbitrary alternative names', async () => {
    const names = fc.record({
      dns: fc.uniqueArray(fc.domain(), { maxLength: 4 }),
      emails: fc.uniqueArray(fc.emailAddress(), { maxLength: 2 }),
      uris: fc.uniqueArray(fc.webUrl(), { maxLength: 2 }),
      ips: fc.array(fc.uint8Array({ minLength: 4, maxLength: 4 }), { maxLength: 3 }),
    });
    await fc.assert(
      fc.property(names, async (requested) => {
        const der = buildCsrDer({ key, names: requested });
        const csr = verifyCsrDer(der);
        expect(csr.names).toEqual([...requested.dns, ...requested.emails]);
        expect(csr.uris).toEqual(requested.uris);
        const peer = new x509.Pkcs10CertificateRequest(der).getExtension('2.5.29.17');
        const theirs = peer === null ? [] : new x509.SubjectAlternativeNameExtension(peer.rawData).names.items;
        expect(theirs.filter(({ type }) => type === 'dns').map(({ value }) => value)).toEqual(requested.dns);
        expect(theirs).toHaveLength(csr.names.length + csr.uris.length + csr.ips.length);
      }),
      { numRuns: 25 },
    );
  });
});

describe('a corrupt CSR', () => {
  /** Random mutations that replace, delete, duplicate or insert bytes. */
  const mutations = fc.array(
    fc.record({
      at: fc.nat(),
      kind: fc.constantFrom('set', 'cut', 'double', 'insert'),
      byte: fc.nat(255),
      size: fc.nat(40),
    }),
    { minLength: 1, maxLength: 4 },
  );

  test('is always rejected with invalid-input', async () => {
    const validCsrs = [
      buildCsrDer({
        key,
        commonName: 'a.example.com',
        names: { dns: ['a.example.com'], ips: [Uint8Array.from([1, 2, 3, 4])], emails: ['a@b.c'] },
      }),
      buildCsrDer({ key: ed, commonName: 'a' }),
      buildCsrDer({ key: rsa, commonName: 'a', names: { uris: ['spiffe://a/b'] } }),
    ];
    let accepted = 0;
    await fc.assert(
      fc.property(fc.constantFrom(...validCsrs), mutations, (der, changes) => {
        const mutated = changes.reduce<Buffer>((bytes, { at, kind, byte, size }) => {
          const offset = bytes.length === 0 ? 0 : at % bytes.length;
          if (kind === 'set')
            return Buffer.concat([bytes.subarray(0, offset), Buffer.from([byte]), bytes.subarray(offset + 1)]);
          if (kind === 'cut') return Buffer.concat([bytes.subarray(0, offset), bytes.subarray(offset + size)]);
          if (kind === 'double') return Buffer.concat([bytes.subarray(0, offset + size), bytes.subarray(offset)]);
          return Buffer.concat([bytes.subarray(0, offset), Buffer.alloc(size, byte), bytes.subarray(offset)]);
        }, Buffer.from(der));
        try {
          verifyCsrDer(mutated);
          accepted += Buffer.compare(mutated, der) === 0 ? 0 : 1;
        } catch (error) {
          if (!(error instanceof LockstepError) || error.code !== 'invalid-input') throw error;
        }
      }),
      { numRuns: 2000 },
    );
    // No mutated CSR may be accepted: a mutation either changes the signed data or corrupts the signature.
    expect(accepted).toBe(0);
  });
});
