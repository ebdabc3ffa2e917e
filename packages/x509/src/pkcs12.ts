// Encodes PKCS #12 key stores (RFC 7292) for Java and Windows, and certificate-only PKCS #7 bundles.
import { createHash, createHmac } from 'node:crypto';
import { type Der, derNull, encode, tagExplicit, integer, octetString, sequence, buildTaggedValue } from './der.ts';
import { pkcs12MacIterations } from './limits.ts';
import * as oids from './oids.ts';
import { loadStoredPrivateKey } from './stored-key.ts';

export interface KeyStoreContent {
  readonly pkcs8: Uint8Array;
  /** DER certificates, leaf first. */
  readonly certificates: readonly Uint8Array[];
  readonly password: string;
  /** Salt for the MAC key: 16 random bytes. */
  readonly salt: Uint8Array;
}

/**
 * Encodes a PKCS #12 file. The key is encrypted with the password (PBES2, AES-256). Certificates are only authenticated
 * by the MAC.
 */
export function encodePkcs12KeyStore({ pkcs8, certificates, password, salt }: KeyStoreContent): Buffer {
  const localKeyId = createHash('sha256')
    .update(certificates[0] ?? '')
    .digest()
    .subarray(0, 20);
  const keyIdAttributes = buildTaggedValue(0x31, [
    sequence(oids.localKeyId, buildTaggedValue(0x31, [octetString(localKeyId)])),
  ]);
  const key = loadStoredPrivateKey(pkcs8);
  const shrouded = key.export({ type: 'pkcs8', format: 'der', cipher: 'aes-256-cbc', passphrase: password });
  const bags = [
    sequence(oids.shroudedKeyBag, tagExplicit(0, shrouded), keyIdAttributes),
    ...certificates.map((der, at) =>
      sequence(
        oids.certificateBag,
        tagExplicit(0, sequence(oids.x509Certificate, tagExplicit(0, octetString(der)))),
        ...(at === 0 ? [keyIdAttributes] : []),
      ),
    ),
  ];
  const safe = encode(sequence(plainContent(encode(sequence(...bags)))));
  const mac = createHmac('sha256', deriveMacKey(password, salt)).update(safe).digest();
  const digest = sequence(sequence(oids.sha256, derNull), octetString(mac));
  return encode(
    sequence(integer(3), plainContent(safe), sequence(digest, octetString(salt), integer(pkcs12MacIterations))),
  );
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
