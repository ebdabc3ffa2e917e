// Fields of Vault's auto-tidy that have no effect here. They are stored, because configuration tools read them back.
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldSpec, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { StoredOnlyTidySettings } from '../facts.generated.ts';
import { tidyFields } from './tidy-fields.ts';

const defaults: StoredOnlyTidySettings = {
  flags: [],
  startupBackoffSecondsMin: 5 * 60,
  startupBackoffSecondsMax: 15 * 60,
  queueSafetySeconds: 48 * 3600,
};

const ignoredDuration = (reason: string, value: number): FieldSpec<number | undefined> =>
  durationField({ description: `ignored: ${reason}`, creationDefault: { value } });
const hasSchedule = 'a restart does not start a tidy operation';

export const storedOnlyTidyFields = {
  tidy_invalid_certs: tidyFields.tidy_invalid_certs,
  tidy_revoked_cert_issuer_associations: tidyFields.tidy_revoked_cert_issuer_associations,
  tidy_move_legacy_ca_bundle: tidyFields.tidy_move_legacy_ca_bundle,
  tidy_revocation_queue: booleanField({ description: 'ignored: there is no revocation queue' }),
  tidy_cross_cluster_revoked_certs: booleanField({ description: 'ignored: there are no cross-cluster revocations' }),
  maintain_stored_certificate_counts: booleanField({ description: 'ignored: tidy-status has no counts' }),
  publish_stored_certificate_count_metrics: booleanField({
    description: 'ignored: count metrics are always published',
  }),
  min_startup_backoff_duration: ignoredDuration(hasSchedule, defaults.startupBackoffSecondsMin),
  max_startup_backoff_duration: ignoredDuration(hasSchedule, defaults.startupBackoffSecondsMax),
  revocation_queue_safety_buffer: ignoredDuration('there is no revocation queue', defaults.queueSafetySeconds),
};

const flagNames = Object.entries(storedOnlyTidyFields).flatMap(([name, { type }]) => (type === 'boolean' ? name : []));

/** Applies the request's fields to the settings, and validates them as Vault does. */
export function mergeStoredOnlySettings(
  values: FieldValues<typeof storedOnlyTidyFields>,
  before: StoredOnlyTidySettings = defaults,
): StoredOnlyTidySettings {
  const given = new Map(Object.entries(values));
  for (const [name, { type }] of Object.entries(storedOnlyTidyFields))
    if (type === 'duration' && given.get(name) === 0) throw fieldError(name, 'must be at least 1 second');
  const after = {
    flags: flagNames.filter((name) => given.get(name) ?? before.flags.includes(name)),
    startupBackoffSecondsMin: values.min_startup_backoff_duration ?? before.startupBackoffSecondsMin,
    startupBackoffSecondsMax: values.max_startup_backoff_duration ?? before.startupBackoffSecondsMax,
    queueSafetySeconds: values.revocation_queue_safety_buffer ?? before.queueSafetySeconds,
  };
  if (after.startupBackoffSecondsMax < after.startupBackoffSecondsMin)
    throw fieldError('max_startup_backoff_duration', 'must be greater or equal to min_startup_backoff_duration');
  return after;
}

/** Returns a warning for each setting that the request gives a value other than its default. */
export function getStoredOnlyWarnings(values: FieldValues<typeof storedOnlyTidyFields>): readonly string[] {
  const given = new Map(Object.entries(values));
  const initial = formatStoredOnlySettings();
  return Object.entries(storedOnlyTidyFields)
    .filter(([name]) => (given.get(name) ?? initial[name]) !== initial[name])
    .map(([name, { description }]) => `${name} is stored, but ${description}`);
}

export function formatStoredOnlySettings(settings: StoredOnlyTidySettings = defaults): JsonObject {
  return {
    ...Object.fromEntries(flagNames.map((name) => [name, settings.flags.includes(name)])),
    tidy_cert_metadata: false,
    tidy_cmpv2_nonce_store: false,
    min_startup_backoff_duration: settings.startupBackoffSecondsMin,
    max_startup_backoff_duration: settings.startupBackoffSecondsMax,
    revocation_queue_safety_buffer: settings.queueSafetySeconds,
  };
}
