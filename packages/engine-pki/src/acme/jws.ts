// Parses and verifies flattened JWS (RFC 7515 §7.2.2) with the restrictions of RFC 8555 §6.2.
import { createHash, type KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { tryParseJson } from '@lockstep/contract/json';
import { rsaBitsMax, rsaBitsMin } from '@lockstep/x509/limits';
import { parseUntrustedPublicKey } from '@lockstep/x509/untrusted-key';
import { errors, flattenedVerify } from 'jose';
import { AcmeProblem } from './problem.ts';

export interface JwsRequestBody {
  readonly protected: string;
  readonly payload: string;
  readonly signature: string;
}

export interface JwsHeader {
  readonly alg: string;
  readonly url: string;
  readonly nonce: string;
  /** Account URL. Exactly one of `kid` and `jwk` is set. */
  readonly kid: string | undefined;
  readonly jwk: AcmeKey | undefined;
}

/** An account's public key. */
export interface AcmeKey {
  /** Canonical JWK JSON (RFC 7638 §3), from which the thumbprint is computed. */
  readonly json: string;
  readonly key: KeyObject;
  /** JWS algorithms allowed for this key. */
  readonly algorithms: readonly string[];
}

type Json = { readonly [name: string]: unknown };

const malformed = (detail: string): never => {
  throw new AcmeProblem('malformed', `the request message was malformed: ${detail}`);
};

export function parseJwsHeader({ protected: encoded }: Pick<JwsRequestBody, 'protected'>): JwsHeader {
  const header = decodeJsonPart('protected', encoded);
  const { alg, url, nonce = '', kid, jwk } = header;
  if (typeof alg !== 'string' || typeof url !== 'string' || typeof nonce !== 'string')
    return malformed('the protected header must have the strings alg, url and nonce');
  if ((kid === undefined) === (jwk === undefined)) return malformed('the protected header must have either kid or jwk');
  if (kid !== undefined && typeof kid !== 'string') return malformed('kid must be a string');
  if (header['crit'] !== undefined) return malformed('crit is not supported');
  return { alg, url, nonce, kid, jwk: jwk === undefined ? undefined : parseJwk(jwk) };
}

/** Throws an `AcmeProblem` if the algorithm does not suit the key or the signature is invalid. */
export async function verifyJwsSignature(
  values: JwsRequestBody,
  { alg }: Pick<JwsHeader, 'alg'>,
  { key, algorithms }: AcmeKey,
): Promise<void> {
  if (!algorithms.includes(alg))
    throw new AcmeProblem('badSignatureAlgorithm', `alg must be one of ${algorithms.join(', ')} for this key`);
  const isRight = await verifyJws(values, key, alg);
  if (!isRight) malformed('the JWS signature is invalid');
}

async function verifyJws(values: JwsRequestBody, key: KeyObject | Uint8Array, algorithm: string): Promise<boolean> {
  // Reject base64 padding and omit any unprotected header. The `jose` library accepts both, but RFC 8555 (§6.1, §6.2)
  // forbids them.
  decodeBase64Url('signature', values.signature);
  const jws = { protected: values.protected, payload: values.payload, signature: values.signature };
  try {
    await flattenedVerify(jws, key, { algorithms: [algorithm] });
    return true;
  } catch (error) {
    if (error instanceof errors.JOSEError) return false;
    throw error;
  }
}

/** Decodes the payload. Returns undefined for POST-as-GET, whose payload is empty (RFC 8555 §6.3). */
export function parseJwsPayload({ payload }: Pick<JwsRequestBody, 'payload'>): Json | undefined {
  return payload === '' ? undefined : decodeJsonPart('payload', payload);
}

export function decodeJsonPart(field: string, encoded: string): Json {
  const text = decodeBase64Url(field, encoded).toString('utf8');
  const value = tryParseJson(text);
  if (value === undefined) return malformed(`${field} is not JSON`);
  return isObject(value) ? value : malformed(`${field} must be an object`);
}

export function decodeBase64Url(field: string, encoded: unknown): Buffer {
  if (typeof encoded !== 'string' || !/^[A-Za-z0-9_-]*$/.test(encoded)) return malformed(`${field} is not base64url`);
  return Buffer.from(encoded, 'base64url');
}

const curves: { readonly [name: string]: string } = { 'P-256': 'ES256', 'P-384': 'ES384', 'P-521': 'ES512' };

/** Parses a public JWK. Rejects private keys, weak keys and unsupported key types. */
export function parseJwk(jwk: unknown): AcmeKey {
  if (!isObject(jwk)) return malformed('jwk must be an object');
  const text = (name: string): string => {
    const value = jwk[name];
    return typeof value === 'string' && /^[A-Za-z0-9_-]+$/.test(value) ? value : malformed(`jwk lacks ${name}`);
  };
  if (jwk['d'] !== undefined || jwk['k'] !== undefined) return malformed('jwk must not contain a private key');
  const { kty, crv } = jwk;
  if (kty === 'RSA') return importJwk({ e: text('e'), kty, n: text('n') }, ['RS256']);
  if (kty === 'OKP' && crv === 'Ed25519') return importJwk({ crv, kty, x: text('x') }, ['EdDSA']);
  const algorithm = typeof crv === 'string' && Object.hasOwn(curves, crv) ? curves[crv] : undefined;
  if (kty !== 'EC' || typeof crv !== 'string' || algorithm === undefined)
    throw new AcmeProblem('badPublicKey', 'the key must be RSA, Ed25519, or EC on P-256, P-384 or P-521');
  return importJwk({ crv, kty, x: text('x'), y: text('y') }, [algorithm]);
}

/** Imports a JWK. `members` must be sorted by name, as the thumbprint requires. */
function importJwk(members: { readonly [name: string]: string }, algorithms: readonly string[]): AcmeKey {
  let key: KeyObject;
  try {
    key = parseUntrustedPublicKey({ jwk: members }, 'jwk');
  } catch (cause) {
    throw cause instanceof LockstepError ? new AcmeProblem('badPublicKey', cause.message) : cause;
  }
  const bits = key.asymmetricKeyDetails?.modulusLength;
  if (bits !== undefined && bits < rsaBitsMin)
    throw new AcmeProblem('badPublicKey', `RSA keys must have from ${rsaBitsMin} to ${rsaBitsMax} bits`);
  return { json: JSON.stringify(members), key, algorithms };
}

export const parseStoredJwk = (json: string): AcmeKey => parseJwk(JSON.parse(json));

/** Returns the base64url SHA-256 thumbprint of a canonical JWK (RFC 7638). */
export const computeJwkThumbprint = (json: string): string => createHash('sha256').update(json).digest('base64url');

/** Checks the HMAC of an external account binding (RFC 8555 §7.3.4) in constant time. */
export async function hasValidEabMac(values: JwsRequestBody, key: Uint8Array): Promise<boolean> {
  return await verifyJws(values, key, 'HS256');
}
