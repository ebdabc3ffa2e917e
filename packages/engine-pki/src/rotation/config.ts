// The settings of automatic CA rotation.
import { formatGoDuration } from '@lockstep/contract/duration';
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldValues, refuseNulls, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { requireCaLifetimeWithinQuota } from '@lockstep/contract/scheduled-job';
import { computeLeafTtlSecondsMax } from '@lockstep/x509/rotation-schedule';
import type { PkiFact, RotationConfig } from '../facts.generated.ts';
import { buildReplyWithWarnings } from '../issuers/ca-certificate.ts';
import { getMountUrls } from '../issuers/load-issuer.ts';
import { externalKeyRefLengthMax, rotationTtlSecondsMin } from '../limits.ts';
import { advanceRotation } from './advance.ts';
import { loadDelegations } from './delegations.ts';
import { loadRotationDraft } from './draft.ts';
import { checkNamedKey } from './next-key.ts';
import { hasParentMount, readRotationConfig } from './records.ts';
import { findUnfitRoles, formatNames, requireIssuerSpecificUrls } from './rules.ts';
import { getRotationWarnings } from './status.ts';

export type RotationConfigParams = FieldValues<typeof rotationConfigFields>;
export const rotationConfigFields = refuseNulls({
  enabled: booleanField({ description: 'replace the default issuer automatically before it expires' }),
  ttl: durationField({ description: 'lifetime of each new CA; at least three times the max_ttl of every role' }),
  parent: textField({
    creationDefault: { value: 'self' },
    description: 'the signer of each new CA: "self" for a root, the path of another pki mount, or "external"',
  }),
  next_external_key_ref: textField({
    max: externalKeyRefLengthMax,
    description: 'the unused external key of the next CA, as CONFIG:KEY; needed if the current CA has an external key',
  }),
});

export function readRotationSettings(call: Call): Decision<PkiFact> {
  return { reply: { data: formatConfig(readRotationConfig(call.state)) } };
}

const formatConfig = ({ isEnabled, ttlSeconds, parent, nextExternalKeyRef }: RotationConfig): JsonObject => ({
  enabled: isEnabled,
  ttl: ttlSeconds,
  parent,
  ...(nextExternalKeyRef === '' ? {} : { next_external_key_ref: nextExternalKeyRef }),
});

/**
 * Updates the fields that are present, and takes the steps that are due.
 * A missing issuer, parent or delegation is only a warning, so that they can be created in any order.
 */
export async function writeRotationSettings(call: Call, values: RotationConfigParams): Promise<Decision<PkiFact>> {
  if (values.parent === '') throw fieldError('parent', 'must be "self", "external" or the path of a mount');
  const before = readRotationConfig(call.state);
  const config = {
    isEnabled: values.enabled ?? before.isEnabled,
    ttlSeconds: values.ttl ?? before.ttlSeconds,
    parent: values.parent ?? before.parent,
    nextExternalKeyRef: values.next_external_key_ref ?? before.nextExternalKeyRef,
  };
  if (config.isEnabled) await checkConfig(call, config);
  const draft = await loadRotationDraft(call, config);
  const hasNewParent = hasParentMount(config) && config.parent !== before.parent;
  if (hasNewParent && draft.issuers.length > 0 && call.caller?.hasSudo !== true)
    throw new LockstepError(
      'denied',
      'changing parent requires the sudo capability, because the mount then trusts its roots',
      { subcode: 'policy' },
    );
  if (![before.nextExternalKeyRef, ''].includes(config.nextExternalKeyRef)) checkNamedKey(draft);
  draft.record({ type: 'rotationConfigured', ...config });
  const errors = await advanceRotation(draft);
  const refusal = errors.find(({ code }) => code === 'invalid-input');
  if (refusal !== undefined && config.isEnabled) throw refusal;
  const problems = errors.slice(0, 1).map(({ message }) => `rotation is blocked: ${message}`);
  const warnings = [...problems, ...(await getRotationWarnings(draft))];
  return { ...(await draft.decide()), reply: buildReplyWithWarnings(formatConfig(config), warnings) };
}

async function checkConfig(call: Call, config: RotationConfig): Promise<void> {
  const { ttlSeconds, parent } = config;
  const { maxLeaseTtlSeconds, accessor } = call.mount;
  if (ttlSeconds < rotationTtlSecondsMin) throw fieldError('ttl', `must be set to at least ${rotationTtlSecondsMin}s`);
  requireCaLifetimeWithinQuota(call.cluster, 'ttl', ttlSeconds);
  if (parent === 'self' && ttlSeconds > maxLeaseTtlSeconds)
    throw fieldError(
      'ttl',
      `must be at most the mount's max_lease_ttl, ${formatGoDuration(maxLeaseTtlSeconds)}; tune the mount to raise it`,
    );
  if (hasParentMount(config) && call.delegation.findAccessor(parent) === accessor)
    throw fieldError('parent', 'must be another mount; use "self" for a root');
  requireIssuerSpecificUrls(getMountUrls(call.state));
  const limit = computeLeafTtlSecondsMax(ttlSeconds);
  const { tooLong } = await findUnfitRoles(call, ttlSeconds);
  const delegations = (await loadDelegations(call.state)).filter(({ delegation }) => delegation.max_ttl > limit);
  const paths = [...tooLong.map((name) => `roles/${name}`), ...delegations.map(({ name }) => `delegations/${name}`)];
  if (paths.length > 0)
    throw fieldError(
      'ttl',
      `must be at least three times every max_ttl; raise it, or set max_ttl to at most ${formatGoDuration(limit)} in ${formatNames(paths)}`,
    );
}
