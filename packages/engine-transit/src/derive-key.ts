// Key agreement: both parties derive the same symmetric key from their own private key and the other's public key.
import { diffieHellman, type KeyObject } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import { createDefaultKeySettings, requireKeyName, requireKeyType } from './create-key.ts';
import type { TransitFact } from './facts.generated.ts';
import { buildImportedVersion, parsePrivateKeyMaterial, requirePublicKey } from './import-key.ts';
import { keyVersionField, keyNameField } from './input-fields.ts';
import { supportsKeyAgreement } from './key-types.ts';
import { readKeySettings } from './records.ts';
import { deriveContextKey, loadPrivateKey, requireUsableKey, selectEncryptionVersion } from './usable-key.ts';

export type DeriveKeyRequest = FieldValues<typeof deriveKeyFields>;
export const deriveKeyFields = {
  name: keyNameField,
  base_key_name: { ...keyNameField, description: 'An ECDSA, X25519 or X448 key of this mount' },
  base_key_version: keyVersionField,
  peer_public_key: textField({ description: "The other party's public key in PEM", required: true }),
  derived_key_type: textField({ description: 'A symmetric key type', default: 'aes256-gcm96' }),
  key_derivation_algorithm: textField({
    description: 'Key agreement algorithm; only ecdh is supported',
    default: 'ecdh',
    oneOf: ['ecdh'],
  }),
};

function refuse(rule: string): never {
  throw new LockstepError('invalid-input', rule);
}

/**
 * Derives a symmetric key with ECDH and HKDF-SHA256 (no salt or info), as OpenBao does. The new key is marked as
 * imported.
 */
export function deriveKey(call: Call, request: DeriveKeyRequest): Decision<TransitFact> {
  const name = requireKeyName(request.name);
  if (readKeySettings(call.state, name) !== undefined) refuse(`key "${name}" already exists`);
  const type = requireKeyType(request.derived_key_type);
  if (type.family !== 'aead') refuse(`a key of type ${type.name} cannot be derived`);
  const base = requireUsableKey(call, request.base_key_name, 'base key not found');
  if (!supportsKeyAgreement(base.type)) refuse(`base key type ${base.type.name} does not support key agreement`);
  const { version } = selectEncryptionVersion(base, request.base_key_version);
  const shared = computeSharedSecret({
    privateKey: loadPrivateKey(base.type, version) ?? refuse('this version of the base key has only a public key'),
    publicKey: requirePublicKey(base.type, request.peer_public_key, 'peer_public_key'),
  });
  const material = parsePrivateKeyMaterial(type, deriveContextKey(shared, Buffer.alloc(0), type.bytes));
  const settings = { ...createDefaultKeySettings({ type, isDerived: false, isConvergent: false }), isImported: true };
  const versions = [{ number: 1, ...buildImportedVersion(call, type, material, false) }];
  return { facts: [{ type: 'keyCreated', name, ...settings, versions }], reply: {} };
}

function computeSharedSecret(keys: { readonly privateKey: KeyObject; readonly publicKey: KeyObject }): Buffer {
  try {
    return diffieHellman(keys);
  } catch (cause) {
    // Reject a low-order public key, which would make the shared secret all zeros (RFC 7748 §6).
    throw new LockstepError('invalid-input', 'peer_public_key is not valid for key agreement', { cause });
  }
}
