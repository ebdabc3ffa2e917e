// Handlers that configure, rotate, trim and delete transit keys.
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimerRule } from '@lockstep/contract/scheduled-job';
import type { KeySettings, NumberedVersion, TransitFact } from './facts.generated.ts';
import { validateAutoRotatePeriod } from './key-rules.ts';
import { keySettingsStorageKey } from './keys.ts';
import { keyVersionsMax } from './limits.ts';
import { generateKeyVersion } from './new-version.ts';
import { readKeyVersions, formatKeyMetadata } from './read-key.ts';
import { getOldestVersion, readKeySettings, findNextRotationMs } from './records.ts';
import { requireKeyNotSoftDeleted, getKeyType } from './usable-key.ts';

interface FoundKey {
  readonly name: string;
  readonly settings: KeySettings;
}

export function requireKey(call: Call, name: string, notFoundMessage: string): FoundKey {
  const settings = readKeySettings(call.state, name);
  if (settings === undefined) throw new LockstepError('invalid-input', notFoundMessage);
  return { name, settings };
}

/** Stores the key's new settings and responds with the updated key metadata. */
async function updateSettings(call: Call, { name }: FoundKey, settings: KeySettings): Promise<Decision<TransitFact>> {
  const oldest = Math.max(getOldestVersion(settings), settings.minDecryptionVersion);
  const versions = readKeyVersions(call, name, { ...settings, oldest });
  return {
    facts: [{ type: 'keyConfigured', name, ...settings }],
    reply: { data: await formatKeyMetadata(call, { name, settings, versions, context: '' }) },
  };
}

export interface ConfigureKeyRequest {
  readonly name: string;
  readonly min_decryption_version: number | undefined;
  readonly min_encryption_version: number | undefined;
  readonly deletion_allowed: boolean | undefined;
  readonly exportable: boolean | undefined;
  readonly allow_plaintext_backup: boolean | undefined;
  readonly auto_rotate_period: number | undefined;
}

/**
 * Updates a key's settings. Once export or backup is enabled, it cannot be disabled, because the key may already have
 * been copied.
 */
export async function configureKey(call: Call, request: ConfigureKeyRequest): Promise<Decision<TransitFact>> {
  const key = requireKey(call, request.name, `no existing key named ${request.name} could be found`);
  const { settings } = key;
  const minDecryptionVersion = resolveMinVersion('decryption', request.min_decryption_version, settings) || 1;
  const minEncryptionVersion = resolveMinVersion('encryption', request.min_encryption_version, settings);
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  if (minEncryptionVersion > 0 && minEncryptionVersion < minDecryptionVersion)
    refuse(
      `cannot set min encryption/decryption values; min encryption version of ${minEncryptionVersion} must be greater than or equal to min decryption version of ${minDecryptionVersion}`,
    );
  if (request.min_encryption_version !== undefined && minEncryptionVersion < settings.minAvailableVersion)
    refuse('min encryption version should not be less than min available version');
  if (minDecryptionVersion < settings.minAvailableVersion)
    refuse('min decryption version should not be less then min available version');
  return await updateSettings(call, key, {
    ...settings,
    minDecryptionVersion,
    minEncryptionVersion,
    allowsDeletion: request.deletion_allowed ?? settings.allowsDeletion,
    isExportable: settings.isExportable || request.exportable === true,
    allowsBackup: settings.allowsBackup || request.allow_plaintext_backup === true,
    autoRotateSeconds: validateAutoRotatePeriod(request.auto_rotate_period ?? settings.autoRotateSeconds),
  });
}

function resolveMinVersion(
  operation: 'encryption' | 'decryption',
  request: number | undefined,
  settings: KeySettings,
): number {
  if (request === undefined)
    return operation === 'encryption' ? settings.minEncryptionVersion : settings.minDecryptionVersion;
  if (request < 0) throw new LockstepError('invalid-input', `min ${operation} version cannot be negative`);
  if (request > settings.latestVersion)
    throw new LockstepError(
      'invalid-input',
      `cannot set min ${operation} version of ${request}, latest key version is ${settings.latestVersion}`,
    );
  return request;
}

/** Permanently deletes the versions below `min_available_version`. */
export async function trimKey(
  call: Call,
  request: { readonly name: string; readonly min_available_version: number | undefined },
): Promise<Decision<TransitFact>> {
  const key = requireKey(call, request.name, 'invalid key name');
  const { settings } = key;
  const min = request.min_available_version;
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  if (min === undefined) return refuse('missing min_available_version');
  if (min < 1) refuse('minimum available version should be positive');
  if (min < settings.minAvailableVersion) refuse('minimum available version cannot be decremented');
  if (settings.minEncryptionVersion === 0)
    refuse('minimum available version cannot be set when minimum encryption version is not set');
  if (min > settings.minEncryptionVersion)
    refuse('minimum available version cannot be greater than minmum encryption version');
  if (min > settings.minDecryptionVersion)
    refuse('minimum available version cannot be greater than minimum decryption version');
  return await updateSettings(call, key, { ...settings, minAvailableVersion: min });
}

export async function softDeleteKey(call: Call, name: string, isSoftDeleted: boolean): Promise<Decision<TransitFact>> {
  const key = requireKey(call, name, 'key not found');
  return await updateSettings(call, key, { ...key.settings, isSoftDeleted });
}

export function deleteKey(call: Call, { name }: { readonly name: string }): Decision<TransitFact> {
  const { settings } = requireKey(call, name, `error deleting policy ${name}: could not delete key; not found`);
  if (!settings.allowsDeletion)
    throw new LockstepError('invalid-input', `error deleting policy ${name}: deletion is not allowed for this key`);
  return { facts: [{ type: 'keyDeleted', name }], reply: {} };
}

/** Generates a new key version, which becomes the default for encryption and signing. */
export async function rotateKey(call: Call, { name }: { readonly name: string }): Promise<Decision<TransitFact>> {
  const key = requireKey(call, name, 'key not found');
  if (key.settings.isImported && !key.settings.mayRotateImported)
    throw new LockstepError('invalid-input', `imported key ${name} does not allow rotation within Lockstep`);
  const { settings } = key;
  const next = await generateNextVersion(call, settings);
  const after = { ...settings, latestVersion: next.number };
  const oldest = Math.max(getOldestVersion(settings), settings.minDecryptionVersion);
  const versions = [...readKeyVersions(call, name, { ...settings, oldest }), next];
  return {
    facts: [{ type: 'versionWritten', name, ...next }],
    reply: { data: await formatKeyMetadata(call, { name, settings: after, versions, context: '' }) },
  };
}

async function generateNextVersion(call: Call, settings: KeySettings): Promise<NumberedVersion> {
  requireKeyNotSoftDeleted(settings);
  checkKeyVersionLimit(settings);
  return { number: settings.latestVersion + 1, ...(await generateKeyVersion(call, getKeyType(settings), settings)) };
}

export function checkKeyVersionLimit(settings: KeySettings): void {
  if (settings.latestVersion + 1 - getOldestVersion(settings) >= keyVersionsMax)
    throw new LockstepError(
      'failed-precondition',
      `a key can have at most ${keyVersionsMax} versions; trim unused versions`,
    );
}

/** Performs a scheduled rotation. A key that cannot be rotated is skipped until its settings change. */
export async function runScheduledKeyRotation(call: Call, key: string): Promise<Decision<TransitFact>> {
  const name = key.slice(keySettingsStorageKey('').length);
  const settings = readKeySettings(call.state, name);
  const mayRotate =
    settings !== undefined &&
    allowsRotation(settings) &&
    settings.latestVersion + 1 - getOldestVersion(settings) < keyVersionsMax;
  return mayRotate ? await rotateKey(call, { name }) : { reply: {} };
}

/** A key that has reached `keyVersionsMax` stays due, so that `doctor` reports it. */
export const keyRotationTimer: TimerRule = {
  prefix: keySettingsStorageKey(''),
  rotationPath: 'keys/',
  findDueMs: (state, name) => {
    const settings = readKeySettings(state, name);
    return settings !== undefined && allowsRotation(settings) ? findNextRotationMs(state, name, settings) : undefined;
  },
};

function allowsRotation({ isSoftDeleted, isImported, mayRotateImported }: KeySettings): boolean {
  return !isSoftDeleted && (!isImported || mayRotateImported);
}
