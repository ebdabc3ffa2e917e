// Handlers for `config/crl`, which configures CRLs and OCSP.
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { parseDuration, tryParseDuration } from '@lockstep/contract/duration';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  integerField,
  type FieldSpec,
  type FieldValues,
  textField,
} from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { decodeCrlConfig } from '../apply.ts';
import { crlConfigKey } from '../keys.ts';
import { crlEntriesMax, crlTimeGranularitySeconds, crlExpirySecondsDefault, crlExpirySecondsMin } from '../limits.ts';
import type { CrlConfig, CrlSettings, PkiFact } from '../facts.generated.ts';

/** Default lifetime of an OCSP response. This and the next two defaults match Vault's `config/crl`. */
const ocspExpirySecondsDefault = 12 * 3600;
const crlGraceSecondsDefault = 12 * 3600;
const deltaCrlIntervalSecondsDefault = 15 * 60;
/** Maximum length of a duration that is stored as written. The longest that Go formats has 25 characters. */
const durationTextLengthMax = 64;

/**
 * Declares a duration that is a string in Vault: it reads back as written, and `null` and `""` stand for `emptyValue`.
 */
function durationTextField(options: {
  readonly description: string;
  readonly defaultSeconds: number;
  readonly emptyValue: string;
}): FieldSpec<string | undefined> {
  const { description, defaultSeconds, emptyValue } = options;
  const field = durationField({ description, creationDefault: { value: defaultSeconds } });
  const text = textField({ description, max: durationTextLengthMax });
  const parse = (name: string, raw: unknown): string | undefined => {
    field.parse(name, raw);
    return text.parse(name, raw);
  };
  return withCanonicalForm({ ...field, initial: undefined, takesEmpty: false, emptyValue, parse }, (value) => {
    const seconds = tryParseDuration(value.trim() || 0);
    return seconds === undefined ? value : String(Math.floor(seconds));
  });
}

export type CrlConfigParams = FieldValues<typeof crlConfigFields>;
const crlConfigFields = {
  expiry: durationTextField({
    description: 'validity period of a CRL',
    defaultSeconds: crlExpirySecondsDefault,
    emptyValue: formatShortDuration(crlExpirySecondsDefault),
  }),
  disable: booleanField({ description: 'serve empty CRLs' }),
  ocsp_disable: booleanField({ description: 'respond to all OCSP requests with "unauthorized"' }),
  ocsp_expiry: durationTextField({
    description: 'validity period of an OCSP response; 0 omits nextUpdate',
    defaultSeconds: ocspExpirySecondsDefault,
    emptyValue: '0s',
  }),
  auto_rebuild: booleanField({
    description: 'rebuild the complete CRL only shortly before it expires, instead of after each revocation',
  }),
  auto_rebuild_grace_period: durationTextField({
    description: 'time before expiry at which the CRL is rebuilt',
    defaultSeconds: crlGraceSecondsDefault,
    emptyValue: '0s',
  }),
  enable_delta: booleanField({ description: 'publish newer revocations in delta CRLs; requires auto_rebuild' }),
  delta_rebuild_interval: durationTextField({
    description: 'interval between delta CRL rebuilds',
    defaultSeconds: deltaCrlIntervalSecondsDefault,
    emptyValue: formatShortDuration(deltaCrlIntervalSecondsDefault),
  }),
  allow_expired_cert_revocation: booleanField({ description: 'allow revocation of expired certificates' }),
  max_crl_entries: integerField({
    min: -1,
    description: 'number of entries beyond which reading a CRL fails; -1 leaves only the built-in limit',
    creationDefault: { value: crlEntriesMax },
  }),
};

const route = createRouteFactory<PkiFact>();

export const crlConfigRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/crl',
    summary: 'Read the CRL and OCSP configuration',
    fields: {},
    handle: readCrlConfig,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/crl',
    summary: 'Configure CRLs and OCSP',
    fields: crlConfigFields,
    form: { common: ['expiry', 'auto_rebuild', 'disable', 'ocsp_disable'] },
    handle: writeCrlConfig,
  }),
];

function readCrlConfig(call: Call): Decision<PkiFact> {
  return { reply: { data: formatCrlConfig(decodeCrlConfig(call.state.get(crlConfigKey))) } };
}

function writeCrlConfig(call: Call, values: CrlConfigParams): Decision<PkiFact> {
  const before = decodeCrlConfig(call.state.get(crlConfigKey));
  const old = getCrlSettings(before);
  const texts = {
    expiry: values.expiry ?? old.texts?.expiry ?? '',
    ocspExpiry: values.ocsp_expiry ?? old.texts?.ocspExpiry ?? '',
    grace: values.auto_rebuild_grace_period ?? old.texts?.grace ?? '',
    delta: values.delta_rebuild_interval ?? old.texts?.delta ?? '',
  };
  const settings: CrlSettings = {
    isDisabled: values.disable ?? old.isDisabled,
    isOcspDisabled: values.ocsp_disable ?? old.isOcspDisabled,
    ocspExpirySeconds: parseDuration('ocsp_expiry', values.ocsp_expiry ?? old.ocspExpirySeconds),
    autoRebuild: values.auto_rebuild ?? old.autoRebuild,
    graceSeconds: parseDuration('auto_rebuild_grace_period', values.auto_rebuild_grace_period ?? old.graceSeconds),
    hasDeltas: values.enable_delta ?? old.hasDeltas,
    deltaSeconds: parseDuration('delta_rebuild_interval', values.delta_rebuild_interval ?? old.deltaSeconds),
    allowsExpiredRevocation: values.allow_expired_cert_revocation ?? old.allowsExpiredRevocation,
    entriesMax: resolveEntriesMax(values.max_crl_entries, old.entriesMax),
    texts,
  };
  const expirySeconds = parseDuration('expiry', values.expiry ?? before.expirySeconds);
  checkSettings(expirySeconds, settings);
  return {
    facts: [{ type: 'crlConfigured', expirySeconds, settings }],
    reply: { data: formatCrlConfig({ ...before, expirySeconds, settings }) },
  };
}

/** As in Vault, 0 keeps the limit. */
function resolveEntriesMax(requested: number | undefined, before: number | undefined): number | undefined {
  if (requested === undefined || requested === 0) return before;
  if (requested === crlEntriesMax) return undefined;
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
      `CRL auto-rebuilding grace period (${formatShortDuration(graceSeconds)}) must be strictly shorter than CRL ` +
        `expiry (${formatShortDuration(expirySeconds)}) value when auto-rebuilding of CRLs is enabled`,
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
      texts: undefined,
    }
  );
}

/** Formats the configuration with durations as strings, as Vault does. */
function formatCrlConfig(config: CrlConfig): JsonObject {
  const settings = getCrlSettings(config);
  return {
    expiry: settings.texts?.expiry || formatShortDuration(config.expirySeconds),
    disable: settings.isDisabled,
    ocsp_disable: settings.isOcspDisabled,
    ocsp_expiry: settings.texts?.ocspExpiry || formatShortDuration(settings.ocspExpirySeconds),
    auto_rebuild: settings.autoRebuild,
    auto_rebuild_grace_period: settings.texts?.grace || formatShortDuration(settings.graceSeconds),
    enable_delta: settings.hasDeltas,
    delta_rebuild_interval: settings.texts?.delta || formatShortDuration(settings.deltaSeconds),
    allow_expired_cert_revocation: settings.allowsExpiredRevocation,
    max_crl_entries: settings.entriesMax === 0 ? -1 : (settings.entriesMax ?? crlEntriesMax),
  };
}

/** Formats a duration in the largest unit that divides it: `72h`, `90m` or `10s`. */
function formatShortDuration(seconds: number): string {
  if (seconds % 3600 === 0) return `${seconds / 3600}h`;
  return seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
}
