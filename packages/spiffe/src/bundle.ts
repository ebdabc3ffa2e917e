// The SPIFFE bundle format (SPIFFE Trust Domain and Bundle §4, X509-SVID §6 and JWT-SVID §6).
import type { KeyObject } from 'node:crypto';
import { fieldError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { type JsonObject, tryParseJson } from '@lockstep/contract/json';
import { getCertificatePublicKey } from '@lockstep/x509/parse-certificate';
import {
  type PathValidationCertificate,
  parseCertificateForPathValidation,
} from '@lockstep/x509/path/path-certificate';
import { parsePemBlocks } from '@lockstep/contract/pem';
import { parseUntrustedPublicKey } from '@lockstep/x509/untrusted-key';
import { requireClassicalKey } from '@lockstep/x509/public-key';

/** Maximum number of keys in a trust bundle. A login may try each of them. */
const bundleKeysMax = 64;

/** The public keys of one trust domain. */
export interface TrustBundle {
  readonly roots: readonly { readonly certificate: PathValidationCertificate; readonly key: KeyObject }[];
  readonly jwtKeys: readonly { readonly id: string; readonly key: KeyObject }[];
  readonly sequence: number | undefined;
  readonly refreshHintSeconds: number | undefined;
}

/** Returns a bundle as a JWK set. */
export function formatBundle({ roots, jwtKeys, sequence, refreshHintSeconds }: TrustBundle): JsonObject {
  return {
    keys: [
      ...roots.map(({ certificate, key }) => ({
        use: 'x509-svid',
        ...formatJwk(key),
        x5c: [Buffer.from(certificate.der).toString('base64')],
      })),
      ...jwtKeys.map(({ id, key }) => ({ use: 'jwt-svid', kid: id, ...formatJwk(key) })),
    ],
    ...(sequence === undefined ? {} : { spiffe_sequence: sequence }),
    ...(refreshHintSeconds === undefined ? {} : { spiffe_refresh_hint: refreshHintSeconds }),
  };
}

/** Returns the members of a public key's JWK (RFC 7518 §6). */
export function formatJwk(key: KeyObject): JsonObject {
  return Object.fromEntries(
    Object.entries(key.export({ format: 'jwk' })).map(([name, value]) => [name, String(value)]),
  );
}

/**
 * Parses a bundle in the SPIFFE format. Keys with an unknown `use` or `kty` are ignored.
 * A bundle without keys is valid, and means that the trust domain has withdrawn them all.
 *
 * @throws {LockstepError} `invalid-input`, naming `field`, if the document or one of its known keys is malformed.
 */
export function parseBundle(text: string, field: string): TrustBundle {
  const document = tryParseJson(text);
  if (!isObject(document) || !Array.isArray(document['keys']))
    throw fieldError(field, 'must be a SPIFFE bundle: a JSON object with a list of "keys"');
  requireKeyCountWithinLimit(document['keys'].length, field);
  const keys = document['keys'].filter(isObject).filter(({ kty }) => kty === 'RSA' || kty === 'EC' || kty === 'OKP');
  if (keys.some((jwk) => 'd' in jwk)) throw fieldError(field, 'must hold public keys only');
  return {
    roots: keys
      .filter(({ use }) => use === 'x509-svid')
      .map(({ x5c }) => {
        const [first]: readonly unknown[] = Array.isArray(x5c) ? x5c : [];
        if (typeof first !== 'string') throw fieldError(field, 'has an x509-svid key without a certificate in "x5c"');
        return parseRoot(Buffer.from(first, 'base64'), field);
      }),
    jwtKeys: keys
      .filter(({ use }) => use === 'jwt-svid')
      .map((jwk) => {
        const id = jwk['kid'];
        if (typeof id !== 'string' || id === '') throw fieldError(field, 'has a jwt-svid key without a "kid"');
        return { id, key: parseUntrustedPublicKey({ jwk }, field) };
      }),
    sequence: readCount(document['spiffe_sequence']),
    refreshHintSeconds: readCount(document['spiffe_refresh_hint']),
  };
}

/**
 * Parses PEM certificates as a bundle without JWT keys.
 *
 * @throws {LockstepError} `invalid-input`, naming `field`, if there is no certificate or a block of another kind.
 */
export function parsePemBundle(text: string, field: string): TrustBundle {
  const blocks = parsePemBlocks(text, field);
  if (blocks.length === 0 || blocks.some(({ label }) => label !== 'CERTIFICATE'))
    throw fieldError(field, 'must hold certificates in PEM, and nothing else');
  requireKeyCountWithinLimit(blocks.length, field);
  const roots = blocks.map(({ der }) => parseRoot(der, field));
  return { roots, jwtKeys: [], sequence: undefined, refreshHintSeconds: undefined };
}

/** Parses a DER certificate as a root of a bundle. Throws `invalid-input`, naming `field`, if it is malformed. */
export function parseRoot(der: Uint8Array, field: string): TrustBundle['roots'][number] {
  const certificate = parseCertificateForPathValidation(der, field);
  requireClassicalKey(certificate.publicKey, field);
  return { certificate, key: getCertificatePublicKey(certificate, field) };
}

function requireKeyCountWithinLimit(count: number, field: string): void {
  if (count > bundleKeysMax) throw fieldError(field, `must have at most ${bundleKeysMax} keys`);
}

const readCount = (value: unknown): number | undefined =>
  typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
