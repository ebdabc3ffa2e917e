import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, textField, type FieldValues } from '@lockstep/contract/fields';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { secretField } from '@lockstep/contract/secret-fields';
import { decodeBackup, encodeBackup } from './backup-format.ts';
import { requireKey } from './configure-key.ts';
import { requireKeyName } from './create-key.ts';
import type { TransitFact } from './facts.generated.ts';
import { requireConsistentKeyPair } from './import-key.ts';
import { createBase64InputField } from './input-fields.ts';
import { keyNameLengthMax } from './limits.ts';
import { readKeyVersions } from './read-key.ts';
import { getOldestVersion, readKeySettings } from './records.ts';
import { requireKeyNotSoftDeleted, getKeyType } from './usable-key.ts';

/** Returns a plaintext backup of all versions of a key and records the backup's time in the key's settings. */
export async function backupKey(call: Call, { name }: { readonly name: string }): Promise<Decision<TransitFact>> {
  const { settings } = requireKey(call, name, `key "${name}" not found`);
  requireKeyNotSoftDeleted(settings);
  if (!settings.isExportable) throw new LockstepError('invalid-input', 'exporting is disallowed on the policy');
  if (!settings.allowsBackup) throw new LockstepError('invalid-input', 'plaintext backup is disallowed on the policy');
  const updatedSettings = { ...settings, backup: { atMs: call.now, version: settings.latestVersion } };
  const state = ignoreConflicts(call.state, 'a key may have thousands of versions, and a new one changes its settings');
  const versions = readKeyVersions({ ...call, state }, name, { ...settings, oldest: getOldestVersion(settings) });
  return {
    facts: [{ type: 'keyConfigured', name, ...updatedSettings }],
    reply: { data: { backup: await encodeBackup(call.signal, { name, settings: updatedSettings, versions }) } },
    isSecret: true,
  };
}

export type RestoreRequest = FieldValues<typeof restoreFields>;
export const restoreFields = {
  name: textField({
    description: 'Name of the restored key; defaults to the name in the backup',
    default: '',
    max: keyNameLengthMax,
  }),
  backup: secretField(createBase64InputField('Key backup from Lockstep, Vault or OpenBao')),
  force: booleanField({ description: 'Overwrite an existing key with the same name', default: false }),
};

export async function restoreKey(call: Call, request: RestoreRequest): Promise<Decision<TransitFact>> {
  if (request.backup === undefined || request.backup === '')
    throw new LockstepError('invalid-input', "'backup' must be supplied");
  const { settings, versions, ...backup } = await decodeBackup(call, request.backup);
  const name = requireKeyName(request.name === '' ? backup.name : request.name);
  const isTaken = readKeySettings(call.state, name) !== undefined;
  if (isTaken && !request.force) throw new LockstepError('invalid-input', `key "${name}" already exists`);
  // Check only the latest version's key pair for consistency, because checking all could time out. Older versions are
  // checked each time they sign.
  for (const latest of versions.slice(-1)) await requireConsistentKeyPair(call, getKeyType(settings), latest);
  const restored = { ...settings, restore: { atMs: call.now, version: settings.latestVersion } };
  return { facts: [{ type: 'keyCreated', name, ...restored, versions }], reply: {} };
}
