// Parses keys and certificates from requests and remote servers.
//
// A malicious key can make OpenSSL's parser very slow. Each function therefore checks the algorithm and sizes first,
// and passes only checked bytes to OpenSSL.
//
// Errors have the code `invalid-input` and name `field`. They never include key material.
import { createPrivateKey, createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import { fieldError } from '@lockstep/contract/errors';
import { DerReader } from './der-reader.ts';
import {
  checkJwk,
  checkPkcs1PublicKey,
  checkPrivateKey,
  checkSpki,
  unsupportedAlgorithmMessage,
} from './key-checks.ts';
import { certificateBytesMax } from './limits.ts';
import { encodePem, isCertificateLabel, type PemBlock, parsePemBlocks } from '@lockstep/contract/pem';
import { isPrivateKeyConsistent } from './key-consistency.ts';

export { caBundleLengthMax } from './limits.ts';

// Key checks for the formats that node:crypto does not parse: SSH and OpenPGP.
export { checkEdwardsPoint, checkRsaKeyComponents } from './key-checks.ts';
export { checkPgpKey } from './pgp-key-checks.ts';

/**
 * Maximum PEM blocks in one field. Mozilla's root store has about 150, and OpenSSL parses each in under a millisecond.
 */
export const pemBlocksMax = 320;
/**
 * Maximum PEM blocks in a TLS client's certificate chain or key. The limit is low because these blocks are parsed in
 * the same step as the CA bundle, which alone can take 100 ms.
 */
const clientChainPemBlocksMax = 16;

/** PEM text, DER, or a JSON Web Key. */
export type EncodedKey = string | Uint8Array | { readonly jwk: { readonly [name: string]: unknown } };

/**
 * Parses a public key. The caller must enforce its own allowed algorithms and minimum key size.
 *
 * @param input - A JWK, a DER SubjectPublicKeyInfo, or PEM text. From PEM text, the first public key or certificate is
 * used.
 */
export function parseUntrustedPublicKey(input: EncodedKey, field: string): KeyObject {
  if (typeof input === 'string') return parsePublicPem(input, field);
  if (input instanceof Uint8Array) {
    checkSpki(input, field);
    return parseOrThrow(field, 'key', () => createPublicKey({ key: Buffer.from(input), format: 'der', type: 'spki' }));
  }
  if (input.jwk['d'] !== undefined) throw fieldError(field, 'must not hold a private key');
  checkJwk(input.jwk, field);
  return parseOrThrow(field, 'key', () => createPublicKey({ key: input.jwk, format: 'jwk' }));
}

function parsePublicPem(text: string, field: string): KeyObject {
  const block = splitPem(text, field).find((one) => isCertificate(one) || one.label.endsWith('PUBLIC KEY'));
  if (block === undefined) throw fieldError(field, 'must be public keys or certificates in PEM');
  if (isCertificate(block)) return parseUntrustedCertificate(block.der, field).publicKey;
  if (new DerReader(block.der, field).enter(0x30).peek !== 0x02) return parseUntrustedPublicKey(block.der, field);
  checkPkcs1PublicKey(block.der, field);
  return parseOrThrow(field, 'key', () => createPublicKey({ key: block.der, format: 'der', type: 'pkcs1' }));
}

/**
 * Parses an unencrypted private key in PKCS #8, PKCS #1, SEC 1 or JWK format.
 *
 * Checks that the embedded public key matches the private key, which proves possession. Skips this check for SLH-DSA,
 * where it would block the event loop.
 */
export function parseUntrustedPrivateKey(input: EncodedKey, field: string): KeyObject {
  const key = decodePrivateKey(typeof input === 'string' ? findPrivateKey(input, field) : input, field);
  if (!isPrivateKeyConsistent(key)) throw fieldError(field, 'is not a valid key: its numbers are inconsistent');
  return key;
}

function findPrivateKey(text: string, field: string): Buffer {
  const [block, second] = splitPem(text, field).filter(({ label }) => label.endsWith('PRIVATE KEY'));
  if (block === undefined) throw fieldError(field, 'must be a private key in PEM');
  if (second !== undefined) throw fieldError(field, 'must hold only one private key');
  if (block.label === 'ENCRYPTED PRIVATE KEY') throw fieldError(field, 'must not be encrypted');
  if (!/^(RSA |EC )?PRIVATE KEY$/.test(block.label)) throw fieldError(field, unsupportedAlgorithmMessage);
  return block.der;
}

function decodePrivateKey(input: Exclude<EncodedKey, string>, field: string): KeyObject {
  if (input instanceof Uint8Array) {
    const type = checkPrivateKey(input, field);
    return parseOrThrow(field, 'key', () => createPrivateKey({ key: Buffer.from(input), format: 'der', type }));
  }
  checkJwk(input.jwk, field);
  return parseOrThrow(field, 'key', () => createPrivateKey({ key: input.jwk, format: 'jwk' }));
}

/** Parses one DER certificate whose key is supported. Does not verify its signature, validity period or extensions. */
export function parseUntrustedCertificate(der: Uint8Array, field: string): X509Certificate {
  if (der.length > certificateBytesMax) throw fieldError(field, `must be at most ${certificateBytesMax} bytes of DER`);
  const tbs = new DerReader(der, field).enter(0x30).enter(0x30);
  tbs.optional(0xa0);
  // Skip the serial number, signature algorithm, issuer, validity and subject.
  for (const tag of [0x02, 0x30, 0x30, 0x30, 0x30]) tbs.next(tag);
  checkSpki(tbs.next(0x30).whole, field);
  return parseOrThrow(field, 'certificate', () => {
    // Pass PEM, not DER. Node.js tries to parse its input as PEM first, so it could pick up a different certificate
    // embedded as text in the DER.
    const certificate = new X509Certificate(encodePem('CERTIFICATE', der));
    // Reading `publicKey` throws if the key's elliptic curve point is invalid.
    const { publicKey: _ } = certificate;
    return certificate;
  });
}

/** Parses all certificates of a PEM bundle, in order. Requires at least one, and skips blocks of other kinds. */
export function parseUntrustedCertificates(text: string, field: string): readonly X509Certificate[] {
  const blocks = splitPem(text, field).filter(isCertificate);
  if (blocks.length === 0) throw fieldError(field, 'must be certificates in PEM');
  return blocks.map(({ der }) => parseUntrustedCertificate(der, field));
}

/**
 * Validates PEM for the `ca` or `cert` option of node:tls, and returns it.
 * An empty string means that the field is unset.
 */
export function checkTlsCertificates(text: string, field: string): string {
  if (text !== '') parseUntrustedCertificates(text, field);
  return text;
}

/** Like `checkTlsCertificates`, for a client's chain, which must be much shorter than a CA bundle. */
export function checkTlsClientChain(text: string, field: string): string {
  splitPem(text, field, clientChainPemBlocksMax);
  return checkTlsCertificates(text, field);
}

/** Validates PEM for the `key` option of node:tls, and returns it. An empty string means that the field is unset. */
export function checkTlsPrivateKey(text: string, field: string): string {
  if (text === '') return text;
  parseUntrustedPrivateKey(text, field);
  // Validate the other PEM blocks too, because OpenSSL decodes every block while it searches for the key.
  for (const block of splitPem(text, field, clientChainPemBlocksMax)) {
    if (isCertificate(block)) parseUntrustedCertificate(block.der, field);
    else if (!block.label.endsWith('PRIVATE KEY') && !(block.label === 'EC PARAMETERS' && block.der[0] === 0x06))
      throw fieldError(field, 'must hold only a private key and certificates');
  }
  return text;
}

const isCertificate = ({ label }: PemBlock): boolean => isCertificateLabel(label);

function splitPem(text: string, field: string, blocksMax = pemBlocksMax): readonly PemBlock[] {
  const count = text.split('-----BEGIN', blocksMax + 2).length - 1;
  if (count > blocksMax) throw fieldError(field, `must have at most ${blocksMax} PEM blocks`);
  const blocks = parsePemBlocks(text, field);
  // Reject input in which `parsePemBlocks` skipped a block, because OpenSSL might still parse that unchecked block.
  if (blocks.length !== count) throw fieldError(field, 'has a PEM block with an unsupported label');
  return blocks;
}

function parseOrThrow<T>(field: string, kind: 'key' | 'certificate', parse: () => T): T {
  try {
    return parse();
  } catch {
    // Omit the original error, because its message may contain key material.
    throw fieldError(field, `holds data that is not a valid ${kind}`);
  }
}
