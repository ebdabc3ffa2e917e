import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { KeySettings, NumberedVersion, TransitFact } from './facts.generated.ts';
import { findKeyType, type KeyType } from './key-types.ts';
import { rejectExternalKey, validateAutoRotatePeriod } from './key-rules.ts';
import { formatKeyMetadata, readKeyMetadata } from './read-key.ts';
import { hmacKeyBytesMax, hmacKeyBytesMin, keyNameLengthMax } from './limits.ts';
import { generateKeyVersion } from './new-version.ts';
import type { UsableKey } from './usable-key.ts';

export interface CreateKeyRequest {
  readonly name: string;
  readonly type: string;
  readonly derived: boolean;
  readonly convergent_encryption: boolean;
  readonly exportable: boolean;
  readonly allow_plaintext_backup: boolean;
  readonly auto_rotate_period: number;
  readonly key_size: number;
  readonly context: string;
  readonly external_key_ref: string;
}

/** Creates a key. As in Vault, an existing key is returned unchanged regardless of the requested settings. */
export async function createKey(call: Call, request: CreateKeyRequest): Promise<Decision<TransitFact>> {
  rejectExternalKey(request.external_key_ref);
  const type = requireKeyType(request.type);
  const existing = await readKeyMetadata(call, request);
  if (existing !== undefined) return { reply: { data: existing } };
  const { decision, versions, settings } = await generateKeyWithCreationFacts(call, request.name, {
    ...createDefaultKeySettings({ type, isDerived: request.derived, isConvergent: request.convergent_encryption }),
    isExportable: request.exportable,
    allowsBackup: request.allow_plaintext_backup,
    autoRotateSeconds: validateAutoRotatePeriod(request.auto_rotate_period),
    hmacKeyBytes: requireKeySize(type, request.key_size),
  });
  return {
    ...decision,
    reply: {
      data: await formatKeyMetadata(call, { name: request.name, settings, versions, context: request.context }),
    },
  };
}

export function requireKeyType(name: string): KeyType {
  const type = findKeyType(name);
  if (type === undefined) throw new LockstepError('invalid-input', `unknown key type ${name}`, { field: 'type' });
  return type;
}

export function requireKeySize(type: KeyType, bytes: number): number {
  if (type.family !== 'hmac') {
    if (bytes === 0) return 0;
    throw new LockstepError('invalid-input', `key_size is not valid for algorithm ${type.name}`);
  }
  if (bytes < hmacKeyBytesMin || bytes > hmacKeyBytesMax)
    throw new LockstepError(
      'invalid-input',
      `invalid key_size ${bytes}: it must be from ${hmacKeyBytesMin} to ${hmacKeyBytesMax} bytes`,
    );
  return bytes;
}

/** Returns the settings for a new key: one version, with export, backup and deletion disabled. */
export function createDefaultKeySettings(kind: {
  readonly type: KeyType;
  readonly isDerived: boolean;
  readonly isConvergent: boolean;
}): KeySettings {
  const { type, isDerived, isConvergent } = kind;
  if (isConvergent && !isDerived)
    throw new LockstepError('invalid-input', 'convergent encryption requires derivation to be enabled');
  if (isDerived && !type.canDerive)
    throw new LockstepError(
      'invalid-input',
      `key derivation and convergent encryption not supported for keys of type ${type.name}`,
    );
  if (isConvergent && !type.canEncrypt)
    throw new LockstepError('invalid-input', `convergent encryption not supported for keys of type ${type.name}`);
  return {
    keyType: type.name,
    isDerived,
    isConvergent,
    isExportable: false,
    allowsBackup: false,
    allowsDeletion: false,
    minEncryptionVersion: 0,
    minDecryptionVersion: 1,
    minAvailableVersion: 0,
    latestVersion: 1,
    autoRotateSeconds: 0,
    isImported: false,
    mayRotateImported: false,
    isSoftDeleted: false,
    hmacKeyBytes: 0,
    backup: undefined,
    restore: undefined,
  };
}

interface CreatedKey {
  readonly key: UsableKey;
  readonly settings: KeySettings;
  readonly versions: readonly NumberedVersion[];
  readonly decision: Pick<Decision<TransitFact>, 'facts'>;
}

/** Generates a key's first version and the facts that store it. The current request can use the key immediately. */
export async function generateKeyWithCreationFacts(
  call: Call,
  name: string,
  settings: KeySettings,
): Promise<CreatedKey> {
  requireKeyName(name);
  const type = requireKeyType(settings.keyType);
  const version = await generateKeyVersion(call, type, settings);
  const versions = [{ number: 1, ...version }];
  return {
    key: { name, type, settings, version: (number) => (number === 1 ? version : undefined) },
    settings,
    versions,
    decision: {
      facts: [{ type: 'keyCreated', name, ...settings, versions }],
    },
  };
}

/** Validates a key name against Vault's rules, so that every key can be migrated to Vault. */
export function requireKeyName(name: string): string {
  if (name.length > keyNameLengthMax)
    throw new LockstepError('invalid-input', `name must be at most ${keyNameLengthMax} characters long`);
  if (!/^\w([\w.-]*\w)?$/.test(name))
    throw new LockstepError(
      'invalid-input',
      'name may contain letters, digits and "_", and also "." and "-" except at either end',
    );
  return name;
}
