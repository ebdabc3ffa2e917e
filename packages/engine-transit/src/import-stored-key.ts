// Imports a key from the storage of a source Vault. Unlike `restore`, a repeated import never loses a version.
import { timingSafeEqual } from 'node:crypto';
import type { Call, Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { type FieldValues, textField } from '@lockstep/contract/fields';
import { createImportRoute, type ImportDecision, overwriteField, replaceField } from '@lockstep/contract/import-route';
import { secretField } from '@lockstep/contract/secret-fields';
import { decodeBackup, type KeyBackup } from './backup-format.ts';
import { requireKeyName } from './create-key.ts';
import type { KeySettings, KeyVersion, TransitFact } from './facts.generated.ts';
import { requireConsistentKeyPair } from './import-key.ts';
import { base64InputLengthMax, keyNameLengthMax } from './limits.ts';
import { getOldestVersion, readKeySettings, readKeyVersion } from './records.ts';
import { getKeyType } from './usable-key.ts';

const fields = {
  name: textField({ description: 'Name of the key', required: true, max: keyNameLengthMax }),
  type: textField({ description: 'Key type that the source Vault reports', required: true }),
  backup: secretField(
    textField({
      description: 'Stored policy and archive, in the backup format; auto_rotate_period is not imported',
      required: true,
      max: base64InputLengthMax,
    }),
  ),
  overwrite: overwriteField,
  replace: replaceField,
};

export const importStoredKeyRoute: Route<TransitFact> = createImportRoute({
  path: 'keys/:name',
  restrictedBy: ['keys/:name', 'restore/:name'],
  summary: 'Import a key or its new versions from the storage of another Vault',
  fields,
  handle: importStoredKey,
});

async function importStoredKey(call: Call, request: FieldValues<typeof fields>): Promise<ImportDecision<TransitFact>> {
  const name = requireKeyName(request.name);
  const source = { ...(await decodeBackup(call, request.backup)), name };
  const type = getKeyType(source.settings);
  // Vault and OpenBao store some key types under the same number.
  if (type.name !== request.type)
    throw fieldError('type', `does not match the stored key, which is read as ${type.name}`);
  for (const latest of source.versions.slice(-1)) await requireConsistentKeyPair(call, type, latest);
  const before = readKeySettings(call.state, name);
  if (before !== undefined) {
    const isSameKey = hasSameMaterial(call, before, source);
    const isAhead = before.latestVersion > source.settings.latestVersion;
    if (isSameKey && !isAhead) return { ...extendKey(before, source, request) };
    if (!request.replace)
      return { conflict: isSameKey ? 'it has newer versions here' : 'it has other key material here' };
  }
  // If both servers rotated the key, they would generate different keys with the same version number.
  const settings = { ...source.settings, autoRotateSeconds: 0 };
  return { facts: [{ type: 'keyCreated', name, ...settings, versions: source.versions }] };
}

/** Reports whether the keys have versions in common, and agree in all of them. */
function hasSameMaterial(call: Call, before: KeySettings, { name, settings, versions }: KeyBackup): boolean {
  const common = versions.filter(({ number }) => number >= getOldestVersion(before) && number <= before.latestVersion);
  return (
    (['keyType', 'isDerived', 'isConvergent'] as const).every((field) => before[field] === settings[field]) &&
    common.length > 0 &&
    common.every((version) => isSameVersion(version, readKeyVersion(call.state, name, version.number)))
  );
}

function isSameVersion(one: KeyVersion, other: KeyVersion | undefined): boolean {
  return (['secret', 'hmacKey'] as const).every(
    (field) => one[field].length === other?.[field].length && timingSafeEqual(one[field], other[field]),
  );
}

/** The settings that can change after a key is created, by API name. */
const mutableSettings = {
  min_decryption_version: 'minDecryptionVersion',
  min_encryption_version: 'minEncryptionVersion',
  min_available_version: 'minAvailableVersion',
  deletion_allowed: 'allowsDeletion',
  exportable: 'isExportable',
  allow_plaintext_backup: 'allowsBackup',
  soft_deleted: 'isSoftDeleted',
} as const;

/** Adds the source's newer versions. Versions that were trimmed here stay trimmed. */
function extendKey(
  before: KeySettings,
  { name, settings, versions }: KeyBackup,
  { overwrite }: { readonly overwrite: boolean },
): ImportDecision<TransitFact> {
  const facts = versions
    .filter(({ number }) => number > before.latestVersion)
    .map((version): TransitFact => ({ type: 'versionWritten', name, ...version }));
  const merged: KeySettings = {
    ...settings,
    autoRotateSeconds: before.autoRotateSeconds,
    minAvailableVersion: Math.max(settings.minAvailableVersion, before.minAvailableVersion),
    minDecryptionVersion: Math.max(settings.minDecryptionVersion, before.minAvailableVersion),
  };
  const differing = Object.entries(mutableSettings).flatMap(([label, field]) =>
    before[field] === merged[field] ? [] : [label],
  );
  if (differing.length === 0) return { facts };
  if (!overwrite) return { facts, conflict: `it differs here in ${differing.join(', ')}` };
  return { facts: [...facts, { type: 'keyConfigured', name, ...merged }] };
}
