// Encodes PKCS #12 key stores (RFC 7292) for Java and Windows, and certificate-only PKCS #7 bundles.
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { type Der, derNull, encode, tagExplicit, integer, octetString, sequence, buildTaggedValue } from './der.ts';
import * as oids from './oids.ts';
import { loadStoredPrivateKey } from './stored-key.ts';

/** Iterations for deriving the PKCS #12 MAC key. This is OpenSSL's default and takes about a millisecond. */
const pkcs12MacIterations = 2048;

export interface KeyStoreContent {
  /** The leaf's private key. Without it, the file is a trust store. */
  readonly pkcs8: Uint8Array | undefined;
  /** DER certificates, leaf first. */
  readonly certificates: readonly Uint8Array[];
  readonly password: string;
  /** `hmac` is the MAC of RFC 7292, which every program reads. `pbmac1` is that of RFC 9579. */
  readonly mac: 'hmac' | 'pbmac1';
}

/**
 * Encodes a PKCS #12 file. The key is encrypted with the password (PBES2, AES-256). Certificates are only authenticated
 * by the MAC.
 */
export function encodePkcs12KeyStore(content: KeyStoreContent): Buffer {
  const { pkcs8, certificates, password } = content;
  const bags =
    pkcs8 === undefined
      ? certificates.map((der) => buildCertificateBag(der, trustedAttributes))
      : buildKeyEntryBags(pkcs8, content);
  const safe = encode(sequence(plainContent(encode(sequence(...bags)))));
  const salt = randomBytes(16);
  const { algorithm, key } =
    content.mac === 'pbmac1'
      ? derivePbmac1Key(password, salt)
      : { algorithm: sequence(oids.sha256, derNull), key: deriveMacKey(password, salt) };
  const digest = sequence(algorithm, octetString(createHmac('sha256', key).update(safe).digest()));
  return encode(
    sequence(integer(3), plainContent(safe), sequence(digest, octetString(salt), integer(pkcs12MacIterations))),
  );
}

function buildKeyEntryBags(pkcs8: Uint8Array, { certificates, password }: KeyStoreContent): readonly Der[] {
  const localKeyId = createHash('sha256')
    .update(certificates[0] ?? '')
    .digest()
    .subarray(0, 20);
  const keyIdAttributes = buildAttributes(oids.localKeyId, octetString(localKeyId));
  const key = loadStoredPrivateKey(pkcs8);
  const shrouded = key.export({ type: 'pkcs8', format: 'der', cipher: 'aes-256-cbc', passphrase: password });
  return [
    sequence(oids.shroudedKeyBag, tagExplicit(0, shrouded), keyIdAttributes),
    ...certificates.map((der, at) => buildCertificateBag(der, ...(at === 0 ? [keyIdAttributes] : []))),
  ];
}

function buildCertificateBag(der: Uint8Array, ...attributes: readonly Der[]): Der {
  const value = sequence(oids.x509Certificate, tagExplicit(0, octetString(der)));
  return sequence(oids.certificateBag, tagExplicit(0, value), ...attributes);
}

function buildAttributes(id: Buffer, value: Der): Der {
  return buildTaggedValue(0x31, [sequence(id, buildTaggedValue(0x31, [value]))]);
}

/** Java ignores a certificate without a key unless it has this attribute. */
const trustedAttributes = buildAttributes(oids.javaTrustedKeyUsage, oids.anyExtendedKeyUsage);

function derivePbmac1Key(password: string, salt: Uint8Array): { readonly algorithm: Der; readonly key: Buffer } {
  const hmac = sequence(oids.hmacWithSha256, derNull);
  const parameters = sequence(octetString(salt), integer(pkcs12MacIterations), integer(hashBytes), hmac);
  return {
    algorithm: sequence(oids.pbmac1, sequence(sequence(oids.pbkdf2, parameters), hmac)),
    key: pbkdf2Sync(password, salt, pkcs12MacIterations, hashBytes, 'sha256'),
  };
}

const plainContent = (content: Uint8Array): Der => sequence(oids.pkcs7Data, tagExplicit(0, octetString(content)));

const blockBytes = 64;
const hashBytes = 32;

/** Derives the MAC key (RFC 7292 appendix B.2). A 32-byte key needs only one SHA-256 output block. */
function deriveMacKey(password: string, salt: Uint8Array): Buffer {
  const purpose = Buffer.alloc(blockBytes, 3);
  const text = Buffer.from(`${password}\0`, 'utf16le').swap16();
  let key = Buffer.concat([purpose, repeatToBlockSize(salt), repeatToBlockSize(text)]);
  for (let round = 0; round < pkcs12MacIterations; round++) key = createHash('sha256').update(key).digest();
  return key.subarray(0, hashBytes);
}

/** Repeats `bytes` to fill a whole number of hash blocks. */
const repeatToBlockSize = (bytes: Uint8Array): Buffer =>
  Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes);

/** Encodes a certificate-only PKCS #7 SignedData (RFC 5652 §5.1), as served at CA issuer URLs. */
export function writePkcs7Bundle(certificates: readonly Uint8Array[]): Buffer {
  const content = sequence(
    integer(1),
    buildTaggedValue(0x31, []),
    sequence(oids.pkcs7Data),
    buildTaggedValue(0xa0, certificates),
    buildTaggedValue(0x31, []),
  );
  return encode(sequence(oids.pkcs7SignedData, tagExplicit(0, content)));
}
