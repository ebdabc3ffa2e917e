import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, integerField, listField } from '@lockstep/contract/fields';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import type { KvFact } from './facts.generated.ts';
import { versionsPerRequestMax } from './limits.ts';
import { isDeletedOrDestroyed, hasSecret, readMetadata } from './records.ts';
import { requireSecretPath } from './secret-path.ts';

const versionList = listField({
  description: 'Version numbers',
  default: [],
  max: versionsPerRequestMax,
});
/** The `versions` field, which accepts a list or a single number. */
export const versionsField: FieldSpec<readonly string[]> = {
  ...withCanonicalForm(versionList, (text) => text.replace(/^0+(?=\d)/, '')),
  parse: (name, raw) => versionList.parse(name, typeof raw === 'number' ? [raw] : raw),
};

/** Soft-deletes the latest version. Succeeds if there is nothing to delete, as in Vault. */
export function deleteLatestVersion(call: Call, request: { readonly path: string }): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  const metadata = readMetadata(call.state, path);
  const newest = metadata?.versions.find((one) => one.version === metadata.currentVersion);
  if (newest === undefined || isDeletedOrDestroyed(newest, call.now)) return { reply: {} };
  return { facts: [{ type: 'versionsDeleted', path, versions: [newest.version] }], reply: {} };
}

/** Soft-deletes, undeletes or destroys versions. Missing versions are ignored, as in Vault. */
export function changeVersionDeletionState(
  call: Call,
  request: { readonly path: string; readonly versions: readonly string[] },
  type: 'versionsDeleted' | 'versionsUndeleted' | 'versionsDestroyed',
): Decision<KvFact> {
  const path = requireSecretPath(request.path);
  const versions = requireVersions(request.versions);
  if (!hasSecret(call.state, path)) return { reply: {} };
  return { facts: [{ type, path, versions }], reply: {} };
}

const versionNumber = integerField({ description: 'Version number', required: true, min: 1 });

function requireVersions(given: readonly string[]): readonly number[] {
  if (given.length === 0) throw new LockstepError('invalid-input', 'No version number provided');
  return [...new Set(given.map((number) => versionNumber.parse('versions', number)))].sort((a, b) => a - b);
}
