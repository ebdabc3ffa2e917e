// Loads the certificates and keys that users supply for TLS. OpenSSL skips a block that it cannot parse, so each one is
// checked here, and passed on in the strict format of RFC 7468. No error quotes a file's content.
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { fieldError, getErrorCode } from '@lockstep/contract/errors';
import {
  encodePem,
  encodePemBlocks,
  findFirstPemLabel,
  isCertificateLabel,
  isDer,
  parsePemBlocks,
  type PemBlock,
} from '@lockstep/contract/pem';
import { decodeLossily, getLineNumber } from './text-decoding.ts';
import { readFileBytes } from './text-file.ts';

/** Certificates or a private key, in PEM or DER. */
export interface TlsInput {
  /** Names the input in an error, such as `the file ca.pem`. */
  readonly source: string;
  readonly content: string | Buffer;
}

/** A certificate chain and its private key, in PEM. */
export interface KeyPairPem {
  readonly certPem: string;
  readonly keyPem: string;
}

/** @throws {TextInputError} If the file is unreadable or too large. */
export function readTlsFile(path: string): TlsInput {
  return { source: `the file ${path}`, content: readFileBytes(path) };
}

/**
 * Returns the certificates of an input in PEM, in their order, without other blocks or text.
 *
 * @throws {LockstepError} `invalid-input` if there is no certificate, or one is damaged.
 */
export function loadCertificates(input: TlsInput): string {
  const certificates = listCertificates(input);
  requireWholeText(input);
  if (certificates.length === 0) throw fieldError(input.source, `has no PEM certificate${describeContent(input)}`);
  return encodePemBlocks(certificates);
}

/**
 * Returns the certificates of an input, which may have none.
 *
 * @throws {LockstepError} `invalid-input` if one is damaged.
 */
export function listCertificates(input: TlsInput): readonly PemBlock[] {
  const der = getDer(input);
  if (der !== undefined) return [{ label: 'CERTIFICATE', der }].filter(isValidCertificate);
  const text = getText(input);
  const blocks = parsePemBlocks(text, input.source, isCertificateLabel);
  const damaged = blocks.find((block) => !isValidCertificate(block));
  if (damaged === undefined) return blocks;
  throw fieldError(input.source, `has a damaged certificate at line ${getLineNumber(text, damaged.offset)}`);
}

/**
 * Returns the first private key of an input in PEM, as OpenSSL selects it.
 *
 * @throws {LockstepError} `invalid-input` if there is no key, or it is damaged or has a passphrase.
 */
export function loadPrivateKey(input: TlsInput): string {
  const key = findPrivateKey(input);
  if (key === undefined) throw fieldError(input.source, `has no PEM private key${describeContent(input)}`);
  return `${encodePem('PRIVATE KEY', key.export({ type: 'pkcs8', format: 'der' }))}\n`;
}

/**
 * Returns a certificate chain and its key. One file may have both.
 *
 * @throws {LockstepError} `invalid-input` if either is invalid, or TLS cannot use them together.
 */
export function loadKeyPair(certificate: TlsInput, key: TlsInput): KeyPairPem {
  if (listCertificates(certificate).length === 0 && listCertificates(key).length > 0)
    throw fieldError(
      certificate.source,
      `has no PEM certificate, but ${key.source} has one; the certificate and the key may be swapped`,
    );
  const certPem = loadCertificates(certificate);
  const keyPem = loadPrivateKey(key);
  if (!new X509Certificate(certPem).checkPrivateKey(createPrivateKey(keyPem)))
    throw fieldError(
      `the first certificate in ${certificate.source}`,
      `does not match its private key in ${key.source}`,
    );
  try {
    createSecureContext({ cert: certPem, key: keyPem });
  } catch (cause) {
    const reason = cause instanceof Error && 'reason' in cause ? String(cause.reason) : 'it is too weak';
    throw fieldError(certificate.source, `cannot be used for TLS: ${reason}`, { cause });
  }
  return { certPem, keyPem };
}

/** Like {@link loadKeyPair}, for two paths. */
export function readKeyPairFiles(certFile: string, keyFile: string): KeyPairPem {
  const certificate = readTlsFile(certFile);
  // A pipe can be read only once.
  return loadKeyPair(certificate, keyFile === certFile ? certificate : readTlsFile(keyFile));
}

function findPrivateKey(input: TlsInput): KeyObject | undefined {
  const der = getDer(input);
  if (der !== undefined) return parsePrivateKey(der, input.source);
  const text = getText(input);
  const [block] = parsePemBlocks(text, input.source, isPrivateKeyLabel);
  requireWholeText(input);
  if (block === undefined) return undefined;
  const key = parsePrivateKey(block.der, input.source);
  if (key !== undefined) return key;
  const line = getLineNumber(text, block.offset);
  throw fieldError(input.source, `has a damaged or unsupported ${block.label} block at line ${line}`);
}

const isPrivateKeyLabel = (label: string): boolean => label.endsWith('PRIVATE KEY');

/** DER does not say which of the three structures it has. */
function parsePrivateKey(der: Buffer, source: string): KeyObject | undefined {
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return createPrivateKey({ key: der, format: 'der', type });
    } catch (error) {
      if (getErrorCode(error) === 'ERR_MISSING_PASSPHRASE')
        throw fieldError(source, 'has a private key with a passphrase; remove the passphrase with openssl pkey');
    }
  }
  return undefined;
}

function isValidCertificate({ label, der }: PemBlock): boolean {
  try {
    // Node.js looks for PEM text even in DER input, so it could parse a certificate that is embedded in this one.
    return new X509Certificate(encodePem(label, der)).raw.length > 0;
  } catch {
    return false;
  }
}

/** Refuses text of which a part is unreadable, as after PowerShell's `>>` has appended UTF-16 to a file in UTF-8. */
function requireWholeText(input: TlsInput): void {
  if (getDer(input) !== undefined) return;
  const text = getText(input);
  const offset = text.indexOf('\0');
  // A C program may write the string's terminator too.
  if (offset === -1 || offset === text.length - 1) return;
  throw fieldError(
    input.source,
    `is neither PEM nor DER: line ${getLineNumber(text, offset)} has a NUL character, as binary data or UTF-16 without a byte order mark does`,
  );
}

/** Returns the end of a message, which says what an input has in place of what it should have. */
function describeContent(input: TlsInput): string {
  if (getDer(input) !== undefined)
    return ', but other data in DER; convert PKCS #12 with openssl pkcs12, and PKCS #7 with openssl pkcs7';
  const text = getText(input);
  if (text.trim() === '') return ': it is empty';
  const label = findFirstPemLabel(text);
  return label === undefined ? ': it has no BEGIN line' : `: its first block is labeled ${label}`;
}

function getDer({ content }: TlsInput): Buffer | undefined {
  return typeof content !== 'string' && isDer(content) ? content : undefined;
}

/** The text around the blocks may be in any encoding, and an invalid byte inside a block is not base64. */
function getText({ content }: TlsInput): string {
  return typeof content === 'string' ? content : decodeLossily(content);
}
