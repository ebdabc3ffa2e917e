import { formatGoDuration } from '@lockstep/contract/duration';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, integerField } from '@lockstep/contract/fields';
import type { KvFact } from './facts.generated.ts';
import { retainedVersionsMax } from './limits.ts';
import { readKvConfig } from './records.ts';

/** Fields shared by the mount's configuration and per-secret settings. Omitted fields are unchanged. */
export const settingFields = {
  max_versions: integerField({
    description: 'Number of versions to retain; 0 uses the default',
    max: retainedVersionsMax,
  }),
  cas_required: booleanField({ description: 'Require the cas option on every write' }),
  delete_version_after: durationField({
    description: 'Age at which a version is soft-deleted; 0 disables automatic deletion',
  }),
};

export interface SettingsRequest {
  readonly max_versions: number | undefined;
  readonly cas_required: boolean | undefined;
  readonly delete_version_after: number | undefined;
}

export function readMountSettings(call: Call): Decision<KvFact> {
  const config = readKvConfig(call.state);
  return {
    reply: {
      data: {
        cas_required: config.isCasRequired,
        delete_version_after: formatGoDuration(config.deleteVersionAfterSeconds),
        max_versions: config.maxVersions,
      },
    },
  };
}

export function writeMountSettings(
  call: Call,
  given: SettingsRequest & { readonly metadata_cas_required: boolean | undefined },
): Decision<KvFact> {
  if (given.metadata_cas_required === true)
    throw new LockstepError('invalid-input', 'metadata_cas_required is not supported yet');
  const before = readKvConfig(call.state);
  return {
    facts: [
      {
        type: 'configWritten',
        maxVersions: given.max_versions ?? before.maxVersions,
        isCasRequired: given.cas_required ?? before.isCasRequired,
        deleteVersionAfterSeconds: given.delete_version_after ?? before.deleteVersionAfterSeconds,
      },
    ],
    reply: {},
  };
}
