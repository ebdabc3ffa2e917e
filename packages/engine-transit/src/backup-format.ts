// Encodes and decodes the key backup format of Vault and OpenBao: base64-encoded JSON with arbitrary-precision
// integers.
import type { KeyObject } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { tryParseTimestamp } from '@lockstep/contract/timestamp';
import { extractPublicKey } from '@lockstep/x509/stored-key';
import { parseUntrustedPrivateKey } from '@lockstep/x509/untrusted-key';
import { mlDsaSeedBytes } from '@lockstep/x509/ml-dsa';
import { decodeBase64 } from './base64.ts';
import { requireKeySize } from './create-key.ts';
import type { KeySettings, KeyVersion, NumberedVersion } from './facts.generated.ts';
import { type KeyMaterial, parsePrivateKeyMaterial, requireMatchingKeyType } from './import-key.ts';
import { mapWithDeadline } from './map-with-deadline.ts';
import { validateAutoRotatePeriod } from './key-rules.ts';
import { findKeyType, isKeyTypeUnknownToVault, type KeyType, findKeyTypeByNumber } from './key-types.ts';
import { keyVersionsMax } from './limits.ts';
import { buildMlDsaMaterial } from './ml-dsa.ts';
import { formatPublicKey } from './read-key.ts';
import { getOldestVersion } from './records.ts';
import { loadEd25519Key, loadPrivateKey, getKeyType } from './usable-key.ts';

/**
 * Highest key version number accepted from a backup. A ciphertext's version prefix allows nine digits, so this leaves
 * room for further rotations.
 */
const keyVersionNumberInBackupMax = 100_000_000;

export interface KeyBackup {
  readonly name: string;
  readonly settings: KeySettings;
  readonly versions: readonly NumberedVersion[];
}

type UnknownObject = { readonly [name: string]: unknown };

const refuse = (rule: string): never => {
  throw new LockstepError('invalid-input', `backup ${rule}`);
};

export async function encodeBackup(signal: AbortSignal, { name, settings, versions }: KeyBackup): Promise<string> {
  const type = getKeyType(settings);
  const written = new Map(
    await mapWithDeadline(signal, versions, (version) => [version.number, encodeVersion(type, version)] as const),
  );
  const current = [...written].filter(([number]) => number >= settings.minDecryptionVersion);
  // The backup's `archived_keys` array is indexed by version number minus `minAvailableVersion`.
  const archived = Array.from(
    { length: settings.latestVersion + 1 - settings.minAvailableVersion },
    (_, at) => written.get(at + settings.minAvailableVersion) ?? emptyVersion,
  );
  const policy = {
    name,
    ...(settings.hmacKeyBytes === 0 ? {} : { key_size: settings.hmacKeyBytes }),
    keys: Object.fromEntries(current),
    derived: settings.isDerived,
    kdf: settings.isDerived ? 1 : 0,
    convergent_encryption: settings.isConvergent,
    exportable: settings.isExportable,
    min_decryption_version: settings.minDecryptionVersion,
    min_encryption_version: settings.minEncryptionVersion,
    latest_version: settings.latestVersion,
    archive_version: settings.latestVersion,
    archive_min_version: settings.minAvailableVersion,
    min_available_version: settings.minAvailableVersion,
    deletion_allowed: settings.allowsDeletion,
    convergent_version: settings.isConvergent ? -1 : 0,
    type: type.number,
    backup_info: settings.backup && { time: iso(settings.backup.atMs), version: settings.backup.version },
    restore_info: settings.restore && { time: iso(settings.restore.atMs), version: settings.restore.version },
    allow_plaintext_backup: settings.allowsBackup,
    version_template: '',
    storage_prefix: '',
    // Convert to nanoseconds, the unit of Go's durations.
    auto_rotate_period: settings.autoRotateSeconds * 1e9,
    Imported: settings.isImported,
    AllowImportedKeyRotation: settings.mayRotateImported,
    soft_deleted: settings.isSoftDeleted,
  };
  return Buffer.from(JSON.stringify({ policy, archived_keys: { keys: archived } })).toString('base64');
}

const emptyVersion = {
  key: null,
  hmac_key: null,
  time: '0001-01-01T00:00:00Z',
  ec_x: null,
  ec_y: null,
  ec_d: null,
  rsa_key: null,
  rsa_public_key: null,
  public_key: '',
  convergent_version: 0,
  creation_time: 0,
  certificate_chain: null,
  external_key_ref: '',
};

function encodeVersion(type: KeyType, version: KeyVersion): object {
  const hasNumbers = (type.family === 'ec' || type.family === 'rsa') && !isKeyTypeUnknownToVault(type);
  const key = hasNumbers ? loadPrivateKey(type, version) : undefined;
  if (key === undefined && version.secret.length === 0) refuse('is not possible: a version has only a public key');
  return {
    ...emptyVersion,
    ...(key === undefined ? { key: base64(version.secret) } : {}),
    hmac_key: version.hmacKey.length === 0 ? null : base64(version.hmacKey),
    time: iso(version.createdMs),
    ...(key === undefined ? {} : encodeKeyComponents(key)),
    public_key: version.publicKey.length > 0 && type.family !== 'rsa' ? formatPublicKey(type, version.publicKey) : '',
    convergent_version: version.convergentVersion,
    creation_time: Math.floor(version.createdMs / 1_000),
    certificate_chain: version.certificateChain.length === 0 ? null : version.certificateChain.map(base64),
  };
}

function encodeKeyComponents(key: KeyObject): object {
  const jwk = key.export({ format: 'jwk' });
  const big = (text: string | undefined): unknown =>
    JSON.rawJSON(BigInt(`0x${Buffer.from(text ?? '', 'base64url').toString('hex') || '0'}`).toString());
  if (key.asymmetricKeyType === 'ec') return { ec_x: big(jwk.x), ec_y: big(jwk.y), ec_d: big(jwk.d) };
  const precomputed = { Dp: big(jwk.dp), Dq: big(jwk.dq), Qinv: big(jwk.qi), CRTValues: [] };
  const primes = [big(jwk.p), big(jwk.q)];
  return { rsa_key: { N: big(jwk.n), E: big(jwk.e), D: big(jwk.d), Primes: primes, Precomputed: precomputed } };
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
const iso = (ms: number): string => new Date(ms).toISOString();

/**
 * Parses a key backup, checking numeric bounds before use. Throws `invalid-input` if it is malformed or the key is
 * unsupported.
 */
export async function decodeBackup(call: Pick<Call, 'signal' | 'factVersion'>, text: string): Promise<KeyBackup> {
  const { policy, archived_keys: archive } = requireObject(parseBackupJson(text), 'must hold a JSON object');
  const key = requireObject(policy, 'has no policy');
  const type = parseKeyType(key);
  const settings = parseSettings(key, type);
  const first = getOldestVersion(settings);
  if (settings.latestVersion < first || settings.latestVersion - first >= keyVersionsMax)
    refuse(`must have 1 to ${keyVersionsMax} versions`);
  const { latestVersion, minDecryptionVersion, minEncryptionVersion } = settings;
  if (latestVersion > keyVersionNumberInBackupMax) refuse(`has a version above ${keyVersionNumberInBackupMax}`);
  if (Math.max(minDecryptionVersion, minEncryptionVersion) > latestVersion)
    refuse('has a minimum version above its latest');
  const archived = isObject(archive) && Array.isArray(archive['keys']) ? archive['keys'] : [];
  const current = requireObject(key['keys'], 'has no keys');
  const numbers = Array.from({ length: latestVersion + 1 - first }, (_, at) => first + at);
  const versions = await mapWithDeadline(call.signal, numbers, (number) => {
    const found: unknown = current[String(number)] ?? archived[number - settings.minAvailableVersion];
    return { number, ...parseVersion(type, requireObject(found, `lacks version ${number}`)) };
  });
  return { name: typeof key['name'] === 'string' ? key['name'] : '', settings, versions };
}

function parseBackupJson(text: string): unknown {
  const bytes = decodeBase64(text.trim()) ?? refuse('must be base64');
  try {
    return JSON.parse(bytes.toString('utf8'), (_key, value, { source }) =>
      typeof value === 'number' && !Number.isSafeInteger(value) && source !== undefined && /^\d{1,2000}$/.test(source)
        ? BigInt(source)
        : value,
    );
  } catch {
    return refuse('must hold JSON');
  }
}

function requireObject(value: unknown, rule: string): UnknownObject {
  return isObject(value) ? value : refuse(rule);
}

function parseKeyType(key: UnknownObject): KeyType {
  const number = parseNumber(key['type']);
  // Type 11 is HMAC in Vault but XChaCha20 in OpenBao. Only HMAC keys have a `key_size`.
  const type = number === 11 && parseNumber(key['key_size']) > 0 ? findKeyType('hmac') : findKeyTypeByNumber(number);
  return type ?? refuse(`has an unsupported key type (${number})`);
}

function parseSettings(key: UnknownObject, type: KeyType): KeySettings {
  const isDerived = key['derived'] === true;
  const isConvergent = key['convergent_encryption'] === true;
  if (isDerived && (parseNumber(key['kdf']) !== 1 || !type.canDerive))
    refuse('uses an unsupported key derivation mode');
  if (isConvergent && (!isDerived || !type.canEncrypt)) refuse('has a convergent key without derivation');
  const template = key['version_template'] ?? '';
  if (template !== '' && template !== 'vault:v{{version}}:') refuse('has a version_template, which is not supported');
  return {
    keyType: type.name,
    isDerived,
    isConvergent,
    isExportable: key['exportable'] === true,
    allowsBackup: key['allow_plaintext_backup'] === true,
    allowsDeletion: key['deletion_allowed'] === true,
    minEncryptionVersion: parseNumber(key['min_encryption_version']),
    minDecryptionVersion: Math.max(parseNumber(key['min_decryption_version']), 1),
    minAvailableVersion: parseNumber(key['min_available_version']),
    latestVersion: parseNumber(key['latest_version']),
    autoRotateSeconds: validateAutoRotatePeriod(parseDurationSeconds(key['auto_rotate_period'])),
    isImported: key['Imported'] === true,
    mayRotateImported: key['AllowImportedKeyRotation'] === true,
    isSoftDeleted: key['soft_deleted'] === true,
    hmacKeyBytes: type.family === 'hmac' ? requireKeySize(type, parseNumber(key['key_size'])) : 0,
    backup: parseBackupInfo(key['backup_info']),
    restore: undefined,
  };
}

function parseBackupInfo(value: unknown): KeySettings['backup'] {
  if (!isObject(value)) return undefined;
  return { atMs: parseTime(value['time']), version: parseNumber(value['version']) };
}

function parseNumber(value: unknown): number {
  if (value === undefined || value === null) return 0;
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0
    ? value
    : refuse('has an invalid number');
}

/**
 * Converts a Go duration (int64 nanoseconds) to seconds. Durations above 104 days exceed 2^53 nanoseconds, so `value`
 * may be a bigint.
 */
function parseDurationSeconds(value: unknown): number {
  if (typeof value === 'bigint' && value < 2n ** 63n) return Number(value / 1_000_000_000n);
  return Math.floor(parseNumber(value) / 1e9);
}

function parseTime(value: unknown): number {
  const ms = typeof value === 'string' ? tryParseTimestamp(value) : undefined;
  return Math.max(0, ms ?? 0);
}

function parseVersion(type: KeyType, json: UnknownObject): KeyVersion {
  const material = parseKeyMaterial(type, json);
  const hmacKey = parseBytes(json['hmac_key']);
  const convergent = parseNumber(json['convergent_version']);
  const chain = json['certificate_chain'];
  return {
    ...material,
    createdMs: parseTime(json['time']),
    hmacKey: hmacKey.length === 0 && type.family === 'hmac' ? material.secret : hmacKey,
    convergentVersion: convergent,
    certificateChain: Array.isArray(chain) ? chain.map(parseBytes) : [],
  };
}

function parseBytes(value: unknown): Buffer {
  return typeof value === 'string' ? (decodeBase64(value) ?? refuse('has bytes that are not base64')) : Buffer.alloc(0);
}

const curveBytes: { readonly [label: string]: number } = { 'P-256': 32, 'P-384': 48, 'P-521': 66 };

function parseKeyMaterial(type: KeyType, json: UnknownObject): KeyMaterial {
  const secret = parseBytes(json['key']);
  const none = Buffer.alloc(0);
  const requireMatchingPublicKey = (material: KeyMaterial): KeyMaterial =>
    formatPublicKey(type, material.publicKey) === json['public_key'] ? material : refuse('has a key that is not valid');
  switch (type.family) {
    case 'aead':
      return secret.length === type.bytes ? { secret, publicKey: none } : refuse('has a key of the wrong length');
    case 'hmac':
      return secret.length > 0 ? { secret, publicKey: none } : refuse('has a version without its key');
    case 'ed25519': {
      if (secret.length !== 64) refuse('has an Ed25519 key that is not 64 bytes long');
      const publicKey = extractPublicKey(loadEd25519Key(secret.subarray(0, 32))).export({
        format: 'der',
        type: 'spki',
      });
      return publicKey.subarray(-32).equals(secret.subarray(32))
        ? { secret, publicKey }
        : refuse('has a key that is not valid');
    }
    case 'mldsa':
      // Check that this really is an ML-DSA key. Vault backups use the same numeric type IDs for other algorithms.
      if (secret.length !== mlDsaSeedBytes) refuse('has a key of the wrong length');
      return requireMatchingPublicKey(buildMlDsaMaterial(type, secret));
    case 'raw':
      return requireMatchingPublicKey(parsePrivateKeyMaterial(type, secret));
    case 'ec': {
      if (isKeyTypeUnknownToVault(type)) return requireMatchingPublicKey(parsePrivateKeyMaterial(type, secret));
      const size = curveBytes[type.label] ?? 0;
      const part = (name: string): string => encodeJwkInteger(json[name], size);
      return importJwk(type, { kty: 'EC', crv: type.label, x: part('ec_x'), y: part('ec_y'), d: part('ec_d') });
    }
    case 'rsa':
      return importJwk(type, buildRsaJwk(requireObject(json['rsa_key'], 'has a version without its RSA key')));
    default:
      return type satisfies never;
  }
}

/** Converts Go's `rsa.PrivateKey` to a JWK. As in Go, the precomputed numbers are optional. */
function buildRsaJwk({ N, E, D, Primes, Precomputed }: UnknownObject): { readonly [name: string]: string } {
  const primes = Array.isArray(Primes) && Primes.length === 2 ? Primes : refuse('has an RSA key without two primes');
  const d = parseKeyInteger(D);
  const p = parseKeyInteger(primes[0]);
  const q = parseKeyInteger(primes[1]);
  if (p < 2n || q < 2n) refuse('has a key that is not valid');
  const { Dp, Dq, Qinv } = isObject(Precomputed) ? Precomputed : {};
  const numbers = { n: N, e: E, d, p, q, dp: Dp ?? d % (p - 1n), dq: Dq ?? d % (q - 1n), qi: Qinv ?? invert(q, p) };
  const members = Object.entries(numbers).map(([name, value]) => [name, encodeJwkInteger(value, 0)]);
  return { kty: 'RSA', ...Object.fromEntries(members) };
}

/** Returns the modular inverse, by the extended Euclidean algorithm. The result is meaningless if there is none. */
function invert(value: bigint, modulus: bigint): bigint {
  let remainder = modulus;
  let nextRemainder = value % modulus;
  let factor = 0n;
  let nextFactor = 1n;
  while (nextRemainder !== 0n) {
    const quotient = remainder / nextRemainder;
    [remainder, nextRemainder] = [nextRemainder, remainder - quotient * nextRemainder];
    [factor, nextFactor] = [nextFactor, factor - quotient * nextFactor];
  }
  return (factor + modulus) % modulus;
}

function parseKeyInteger(value: unknown): bigint {
  if (typeof value === 'bigint') return value;
  return typeof value === 'number' ? BigInt(parseNumber(value)) : refuse('has a key with a missing numeric component');
}

/** Encodes an integer as big-endian base64url, zero-padded to at least `size` bytes. */
function encodeJwkInteger(value: unknown, size: number): string {
  const hex = parseKeyInteger(value).toString(16);
  const whole = hex.length % 2 === 0 ? hex : `0${hex}`;
  return Buffer.from(whole.padStart(size * 2, '0'), 'hex').toString('base64url');
}

function importJwk(type: KeyType, jwk: { readonly [name: string]: string | undefined }): KeyMaterial {
  try {
    const key = parseUntrustedPrivateKey({ jwk }, 'backup');
    requireMatchingKeyType(key, type);
    return {
      secret: key.export({ format: 'der', type: 'pkcs8' }),
      publicKey: extractPublicKey(key).export({ format: 'der', type: 'spki' }),
    };
  } catch {
    return refuse('has a key that is not valid');
  }
}
