// Imports externally generated keys. Secret keys arrive encrypted with the mount's wrapping key, and public keys as
// PEM.
import type { KeyObject } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, integerField, textField, type FieldValues } from '@lockstep/contract/fields';
import { generateKey } from '@lockstep/x509/generate-key';
import { extractPublicKey, loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { parseUntrustedPrivateKey, parseUntrustedPublicKey } from '@lockstep/x509/untrusted-key';
import { encode, integer, octetString, oid, sequence } from '@lockstep/x509/der';
import { DerReader } from '@lockstep/x509/der-reader';
import { extractMlDsaSeed } from '@lockstep/x509/ml-dsa';
import { requireBase64 } from './base64.ts';
import { unwrapKey } from './ciphers.ts';
import { requireKey, checkKeyVersionLimit } from './configure-key.ts';
import { convergentSchemeVersion } from './convergent.ts';
import { createDefaultKeySettings, requireKeyName, requireKeyType } from './create-key.ts';
import type { KeyVersion, TransitFact } from './facts.generated.ts';
import { derivationContextField, createBase64InputField, keyNameField } from './input-fields.ts';
import { isSlhDsa, type KeyType } from './key-types.ts';
import { validateAutoRotatePeriod } from './key-rules.ts';
import { hmacKeyBytesMax, hmacKeyBytesMin } from './limits.ts';
import { buildMlDsaMaterial } from './ml-dsa.ts';
import { readKeySettings, readKeyVersion, readWrappingKey } from './records.ts';
import { runCryptoOperation } from './run-work.ts';
import { x509SignatureScheme } from './signature-job.ts';
import { requireKeyNotSoftDeleted, getKeyType } from './usable-key.ts';

const rsaPssOid = '1.2.840.113549.1.1.10';
const ed25519Oid = '1.3.101.112';
/** Encoded names of the Ed25519 curve: that of RFC 8410, and the older one that NSS and SoftHSM use. */
const ed25519Curves: readonly Buffer[] = [oid(ed25519Oid), oid('1.3.6.1.4.1.11591.15.1')];

type MaterialRequest = FieldValues<typeof materialFields>;
const materialFields = {
  name: keyNameField,
  ciphertext: createBase64InputField(
    'Base64 of an ephemeral AES-256 key encrypted with the wrapping key, followed by the key wrapped with that AES key',
  ),
  public_key: textField({ description: 'Public key in PEM, to import without a private key', default: '' }),
  hash_function: textField({
    description: 'RSA-OAEP hash function: SHA1, SHA224, SHA256, SHA384 or SHA512',
    default: 'SHA256',
  }),
};
export type ImportKeyRequest = FieldValues<typeof importKeyFields>;
export const importKeyFields = {
  ...materialFields,
  type: textField({ description: 'Type of the key', default: 'aes256-gcm96' }),
  allow_rotation: booleanField({ description: 'Allow Lockstep to rotate the imported key', default: false }),
  derived: booleanField({ description: 'Derive a separate key for each context', default: false }),
  convergent_encryption: booleanField({
    display: 'hidden',
    description: 'Not supported for imported keys',
    default: false,
  }),
  context: {
    ...derivationContextField,
    display: 'hidden' as const,
    description: 'Has no effect on an import, as in Vault',
  },
  exportable: booleanField({ description: 'Allow the key to be exported', default: false }),
  allow_plaintext_backup: booleanField({ description: 'Allow plaintext backups of the key', default: false }),
  auto_rotate_period: durationField({ description: 'Automatic rotation interval; 0 disables it', default: 0 }),
};
export type ImportVersionRequest = FieldValues<typeof importVersionFields>;
export const importVersionFields = {
  ...materialFields,
  version: integerField({
    description: 'Existing version to add the private key to; omit to create a new version',
    default: 0,
  }),
};

const wrappingBits = 4096;

/** Returns the public wrapping key for imports, generating the key pair on first use. */
export async function getOrCreateWrappingKey(call: Call): Promise<Decision<TransitFact>> {
  const existing = readWrappingKey(call.state);
  const created = existing === undefined ? await generateKey(call, { type: 'rsa', bits: wrappingBits }) : undefined;
  const pkcs8 = existing ?? created?.pkcs8 ?? Buffer.alloc(0);
  const reply = {
    data: {
      public_key: extractPublicKey(loadStoredPrivateKey(pkcs8)).export({ format: 'pem', type: 'spki' }).toString(),
    },
  };
  if (created === undefined) return { reply };
  return { facts: [{ type: 'wrappingKeyGenerated', pkcs8 }], reply };
}

export async function importKey(call: Call, request: ImportKeyRequest): Promise<Decision<TransitFact>> {
  const name = requireKeyName(request.name);
  if (readKeySettings(call.state, name) !== undefined)
    throw new LockstepError(
      'invalid-input',
      'the import path cannot be used with an existing key; use import_version to rotate an existing imported key',
    );
  const type = requireKeyType(request.type);
  if (request.convergent_encryption)
    throw new LockstepError('invalid-input', 'import cannot be used on keys with convergent encryption enabled');
  const settings = createDefaultKeySettings({ type, isDerived: request.derived, isConvergent: false });
  const material = await importKeyMaterial(call, type, request);
  const autoRotateSeconds = validateAutoRotatePeriod(request.auto_rotate_period);
  if (autoRotateSeconds > 0 && !request.allow_rotation)
    throw new LockstepError('invalid-input', 'allow_rotation must be set to true if auto-rotation is enabled');
  return {
    facts: [
      {
        type: 'keyCreated',
        name,
        ...settings,
        isImported: true,
        mayRotateImported: request.allow_rotation,
        isExportable: request.exportable,
        allowsBackup: request.allow_plaintext_backup,
        autoRotateSeconds,
        hmacKeyBytes: type.family === 'hmac' ? material.secret.length : 0,
        versions: [{ number: 1, ...buildImportedVersion(call, type, material, false) }],
      },
    ],
    reply: {},
  };
}

export type KeyMaterial = Pick<KeyVersion, 'secret' | 'publicKey'>;

export function buildImportedVersion(
  call: Call,
  type: KeyType,
  material: KeyMaterial,
  isConvergent: boolean,
): KeyVersion {
  return {
    ...material,
    createdMs: call.now,
    hmacKey: type.family === 'hmac' ? material.secret : call.random(32),
    convergentVersion: isConvergent ? convergentSchemeVersion : 0,
    certificateChain: [],
  };
}

/** Imports a new key version, or adds the private key to a version that has only a public key. */
export async function importKeyVersion(call: Call, request: ImportVersionRequest): Promise<Decision<TransitFact>> {
  const { name } = request;
  const key = requireKey(call, name, `no key found with name ${name}; to import a new key, use the import/ endpoint`);
  const { settings } = key;
  requireKeyNotSoftDeleted(settings);
  if (!settings.isImported)
    throw new LockstepError('invalid-input', 'the import_version endpoint can only be used with an imported key');
  const type = getKeyType(settings);
  const material = await importKeyMaterial(call, type, request);
  const target = request.version || settings.latestVersion;
  const before = readKeyVersion(call.state, name, target);
  if (request.version > 0 && before === undefined)
    throw new LockstepError('invalid-input', `key version ${request.version} does not exist`);
  const completes = before !== undefined && before.secret.length === 0 && material.secret.length > 0;
  if (completes && Buffer.compare(before.publicKey, material.publicKey) === 0) {
    const version = { number: target, ...before, secret: material.secret };
    return { facts: [{ type: 'versionWritten', name, ...version }], reply: {} };
  }
  if (request.version > 0)
    throw new LockstepError(
      'invalid-input',
      'an existing version can be updated only if it has no private key and the imported key matches its public key',
    );
  checkKeyVersionLimit(settings);
  const version = buildImportedVersion(call, type, material, settings.isConvergent);
  const number = settings.latestVersion + 1;
  return { facts: [{ type: 'versionWritten', name, number, ...version }], reply: {} };
}

async function importKeyMaterial(call: Call, type: KeyType, request: MaterialRequest): Promise<KeyMaterial> {
  if (request.ciphertext === undefined || request.ciphertext === '')
    return parsePublicKeyMaterial(type, request.public_key);
  if (request.public_key !== '')
    throw new LockstepError('invalid-input', 'only one of the following fields, ciphertext and public_key, can be set');
  const material = parsePrivateKeyMaterial(
    type,
    await unwrapImportedKey(call, requireBase64('ciphertext', request.ciphertext), request.hash_function),
  );
  await requireConsistentKeyPair(call, type, material);
  return material;
}

/**
 * Checks that an SLH-DSA private key matches its embedded public key. Node.js can detect a mismatch only through a test
 * signature.
 */
export async function requireConsistentKeyPair(call: Call, type: KeyType, { secret }: KeyMaterial): Promise<void> {
  if (!isSlhDsa(type.name)) return;
  const work = { ...x509SignatureScheme, key: loadStoredPrivateKey(secret), input: Buffer.of(0), hash: undefined };
  if ((await runCryptoOperation(call, 'makeSignature', work, Number.POSITIVE_INFINITY)) === undefined)
    throw new LockstepError('invalid-input', 'this is not a valid key: its halves do not match');
}

export const oaepHashesByName: { readonly [name: string]: string } = {
  SHA1: 'sha1',
  SHA224: 'sha224',
  SHA256: 'sha256',
  SHA384: 'sha384',
  SHA512: 'sha512',
};

export function requireOaepHash(name: string): string {
  const hash = Object.hasOwn(oaepHashesByName, name.toUpperCase()) ? oaepHashesByName[name.toUpperCase()] : undefined;
  if (hash === undefined)
    throw new LockstepError(
      'invalid-input',
      `hash function must be one of ${Object.keys(oaepHashesByName).join(', ')}`,
    );
  return hash;
}

async function unwrapImportedKey(call: Call, ciphertext: Buffer, hashName: string): Promise<Buffer> {
  const hash = requireOaepHash(hashName);
  const wrapping = readWrappingKey(call.state);
  if (wrapping === undefined)
    throw new LockstepError('invalid-input', 'there is no wrapping key yet; read wrapping_key first');
  const size = wrappingBits / 8;
  if (ciphertext.length <= size) throw new LockstepError('invalid-input', 'provided ciphertext is too short');
  const work = { key: loadStoredPrivateKey(wrapping), hash, ciphertext: ciphertext.subarray(0, size) };
  const ephemeralKey = await runCryptoOperation(call, 'decryptRsa', work, Number.POSITIVE_INFINITY);
  const key = ephemeralKey?.length === 32 ? unwrapKey(ciphertext.subarray(size), Buffer.from(ephemeralKey)) : undefined;
  if (key === undefined)
    throw new LockstepError('invalid-input', 'the key cannot be unwrapped: it was not encrypted for this wrapping key');
  return key;
}

function parsePublicKeyMaterial(type: KeyType, text: string): KeyMaterial {
  if (type.family === 'aead' || type.family === 'hmac')
    throw new LockstepError('invalid-input', 'provided type does not support public_key import');
  return {
    secret: Buffer.alloc(0),
    publicKey: requirePublicKey(type, text, 'public_key').export({ format: 'der', type: 'spki' }),
  };
}

export function requirePublicKey(type: KeyType, text: string, field: string): KeyObject {
  const key = parseUntrustedPublicKey(text, field);
  requireMatchingKeyType(key, type);
  return key;
}

export function parsePrivateKeyMaterial(type: KeyType, key: Buffer): KeyMaterial {
  if (type.family === 'aead' || type.family === 'hmac') {
    const [min, max] = type.family === 'aead' ? [type.bytes, type.bytes] : [hmacKeyBytesMin, hmacKeyBytesMax];
    if (key.length < min || key.length > max)
      throw new LockstepError('invalid-input', `a key of type ${type.name} must not have ${key.length} bytes`);
    return { secret: key, publicKey: Buffer.alloc(0) };
  }
  const privateKey = parseUntrustedPrivateKey(normalizePrivateKey(key), 'key');
  requireMatchingKeyType(privateKey, type);
  if (type.family === 'mldsa') {
    const seed = extractMlDsaSeed(privateKey);
    if (seed === undefined) throw new LockstepError('invalid-input', 'an ML-DSA key must include its seed');
    return buildMlDsaMaterial(type, seed);
  }
  const publicKey = extractPublicKey(privateKey).export({ format: 'der', type: 'spki' });
  const pkcs8 = privateKey.export({ format: 'der', type: 'pkcs8' });
  if (type.family !== 'ed25519') return { secret: pkcs8, publicKey };
  return { secret: Buffer.concat([pkcs8.subarray(-32), publicKey.subarray(-32)]), publicKey };
}

export function requireMatchingKeyType(key: KeyObject, type: KeyType): void {
  const { modulusLength, namedCurve } = key.asymmetricKeyDetails ?? {};
  const fits =
    type.family === 'rsa'
      ? key.asymmetricKeyType === 'rsa' && modulusLength === type.bits
      : type.family === 'ec'
        ? key.asymmetricKeyType === 'ec' && namedCurve === type.curve
        : key.asymmetricKeyType === (type.family === 'mldsa' ? type.nodeName : type.name);
  if (!fits) throw new LockstepError('invalid-input', `the key is not of type ${type.name}`);
}

/**
 * Converts the encodings of a private key that Vault imports to the standard ones. The result is still untrusted.
 *
 * - Bytes after the key are dropped, because some HSMs pad a key before they wrap it.
 * - An RSA-PSS key (RFC 4055) becomes a plain RSA key, without its restrictions.
 * - An Ed25519 key in an ECPrivateKey (RFC 5915), as PKCS #11 modules export it, gets the encoding of RFC 8410.
 */
function normalizePrivateKey(der: Uint8Array): Uint8Array {
  const outer = new DerReader(der, 'key');
  const element = outer.next(0x30);
  const key = outer.inside(element);
  if (key.optional(0x02) === undefined || key.peek !== 0x30) return element.whole;
  const algorithm = key.enter(0x30);
  const algorithmOid = algorithm.next(0x06).whole;
  const inner = key.next(0x04).content;
  if (oid(rsaPssOid).equals(algorithmOid)) return inner;
  const curve = algorithm.optional(0x06)?.whole;
  if (curve === undefined || !ed25519Curves.some((known) => known.equals(curve))) return element.whole;
  const ecKey = new DerReader(inner, 'key').enter(0x30);
  ecKey.next(0x02);
  return encode(sequence(integer(0), sequence(oid(ed25519Oid)), octetString(ecKey.next(0x04).whole)));
}
