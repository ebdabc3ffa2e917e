// Handlers for `config/crl`, which configures CRLs and OCSP.
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, integerField, type FieldValues } from '@lockstep/contract/fields';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import type { JsonObject } from '@lockstep/contract/json';
import { decodeCrlConfig } from '../apply.ts';
import { crlConfigKey } from '../keys.ts';
import {
  crlEntriesMax,
  crlTimeGranularitySeconds,
  crlExpirySecondsDefault,
  crlExpirySecondsMin,
  crlGraceSecondsDefault,
  deltaCrlIntervalSecondsDefault,
  ocspExpirySecondsDefault,
} from '../limits.ts';
import type { CrlConfig, CrlSettings, PkiFact } from '../facts.generated.ts';

export type CrlConfigParams = FieldValues<typeof crlConfigFields>;
export const crlConfigFields = {
  expiry: durationField({
    description: 'validity period of a CRL',
    creationDefault: { value: crlExpirySecondsDefault },
  }),
  disable: booleanField({ description: 'serve empty CRLs' }),
  ocsp_disable: booleanField({ description: 'respond to all OCSP requests with "unauthorized"' }),
  ocsp_expiry: durationField({
    description: 'validity period of an OCSP response; 0 omits nextUpdate',
    creationDefault: { value: ocspExpirySecondsDefault },
  }),
  auto_rebuild: booleanField({
    description: 'rebuild the complete CRL only shortly before it expires, instead of after each revocation',
  }),
  auto_rebuild_grace_period: durationField({
    description: 'time before expiry at which the CRL is rebuilt',
    creationDefault: { value: crlGraceSecondsDefault },
  }),
  enable_delta: booleanField({ description: 'publish newer revocations in delta CRLs; requires auto_rebuild' }),
  delta_rebuild_interval: durationField({
    description: 'interval between delta CRL rebuilds',
    creationDefault: { value: deltaCrlIntervalSecondsDefault },
  }),
  allow_expired_cert_revocation: booleanField({ description: 'allow revocation of expired certificates' }),
  max_crl_entries: integerField({
    min: -1,
    description: 'number of entries beyond which reading a CRL fails; -1 leaves only the built-in limit',
    creationDefault: { value: crlEntriesMax },
  }),
};

export function readCrlConfig(call: Call): Decision<PkiFact> {
  return { reply: { data: formatCrlConfig(decodeCrlConfig(call.state.get(crlConfigKey))) } };
}

export function writeCrlConfig(call: Call, values: CrlConfigParams): Decision<PkiFact> {
  const before = decodeCrlConfig(call.state.get(crlConfigKey));
  const old = getCrlSettings(before);
  const settings: CrlSettings = {
    isDisabled: values.disable ?? old.isDisabled,
    isOcspDisabled: values.ocsp_disable ?? old.isOcspDisabled,
    ocspExpirySeconds: values.ocsp_expiry ?? old.ocspExpirySeconds,
    autoRebuild: values.auto_rebuild ?? old.autoRebuild,
    graceSeconds: values.auto_rebuild_grace_period ?? old.graceSeconds,
    hasDeltas: values.enable_delta ?? old.hasDeltas,
    deltaSeconds: values.delta_rebuild_interval ?? old.deltaSeconds,
    allowsExpiredRevocation: values.allow_expired_cert_revocation ?? old.allowsExpiredRevocation,
    entriesMax: resolveEntriesMax(call, values.max_crl_entries, old.entriesMax),
  };
  const expirySeconds = values.expiry ?? before.expirySeconds;
  checkSettings(expirySeconds, settings);
  return {
    facts: [{ type: 'crlConfigured', expirySeconds, settings }],
    reply: { data: formatCrlConfig({ ...before, expirySeconds, settings }) },
  };
}

/** As in Vault, 0 keeps the limit. */
function resolveEntriesMax(call: Call, requested: number | undefined, before: number | undefined): number | undefined {
  if (requested === undefined || requested === 0) return before;
  if (requested === crlEntriesMax) return undefined;
  requireFactVersion(call, 6, 'max_crl_entries');
  return Math.max(requested, 0);
}

function checkSettings(expirySeconds: number, settings: CrlSettings): void {
  const { graceSeconds, deltaSeconds } = settings;
  const reject = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  if (expirySeconds < crlExpirySecondsMin) throw fieldError('expiry', `must be at least ${crlExpirySecondsMin}s`);
  if (settings.hasDeltas && !settings.autoRebuild)
    reject('Delta CRLs cannot be enabled when auto rebuilding is disabled as the complete CRL is always regenerated!');
  if (settings.autoRebuild && graceSeconds >= expirySeconds)
    reject(
      `CRL auto-rebuilding grace period (${formatShortDuration(graceSeconds)}) must be strictly shorter than CRL expiry (${formatShortDuration(expirySeconds)}) value when auto-rebuilding of CRLs is enabled`,
    );
  if (settings.hasDeltas && deltaSeconds >= expirySeconds)
    reject(
      `CRL delta rebuild window (${formatShortDuration(deltaSeconds)}) must be strictly shorter than CRL expiry (${formatShortDuration(expirySeconds)}) value when delta CRLs are enabled`,
    );
  if (deltaSeconds < crlTimeGranularitySeconds)
    throw fieldError('delta_rebuild_interval', `must be at least ${crlTimeGranularitySeconds}s`);
}

/** Returns the stored CRL settings, or Vault's defaults. */
export function getCrlSettings({ settings }: Pick<CrlConfig, 'settings'>): CrlSettings {
  return (
    settings ?? {
      isDisabled: false,
      isOcspDisabled: false,
      ocspExpirySeconds: ocspExpirySecondsDefault,
      autoRebuild: false,
      graceSeconds: crlGraceSecondsDefault,
      hasDeltas: false,
      deltaSeconds: deltaCrlIntervalSecondsDefault,
      allowsExpiredRevocation: false,
      entriesMax: undefined,
    }
  );
}

/** Formats the configuration with durations as strings, as Vault does. */
function formatCrlConfig(config: CrlConfig): JsonObject {
  const settings = getCrlSettings(config);
  return {
    expiry: formatShortDuration(config.expirySeconds),
    disable: settings.isDisabled,
    ocsp_disable: settings.isOcspDisabled,
    ocsp_expiry: formatShortDuration(settings.ocspExpirySeconds),
    auto_rebuild: settings.autoRebuild,
    auto_rebuild_grace_period: formatShortDuration(settings.graceSeconds),
    enable_delta: settings.hasDeltas,
    delta_rebuild_interval: formatShortDuration(settings.deltaSeconds),
    allow_expired_cert_revocation: settings.allowsExpiredRevocation,
    max_crl_entries: settings.entriesMax === 0 ? -1 : (settings.entriesMax ?? crlEntriesMax),
  };
}

/** Formats a duration in the largest unit that divides it: `72h`, `90m` or `10s`. */
function formatShortDuration(seconds: number): string {
  if (seconds % 3600 === 0) return `${seconds / 3600}h`;
  return seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
}
