// Request fields for tidy, with Vault's names.
import { formatGoDuration } from '@lockstep/contract/duration';
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, durationField, integerField, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { aliasField } from '@lockstep/contract/canonical';
import { tidyPageSizeMax } from '../limits.ts';
import type { TidyOptions } from '../facts.generated.ts';

/**
 * Default number of certificates that tidy deletes per transaction. Each adds 40 bytes to the log entry and about 20 µs
 * to applying it.
 */
const tidyPageSizeDefault = 1_000;

export type TidyParams = FieldValues<typeof tidyFields>;
/** Default tidy options, the same as Vault's. */
export const defaultTidyOptions: TidyOptions = {
  certificates: false,
  revokedCertificates: false,
  expiredIssuers: false,
  acme: false,
  safetySeconds: 72 * 3600,
  revokedSafetySeconds: 72 * 3600,
  issuerSafetySeconds: 365 * 24 * 3600,
  acmeSafetySeconds: 30 * 24 * 3600,
  pageSize: tidyPageSizeDefault,
  pauseSeconds: 0,
};

export const tidyFields = {
  tidy_cert_store: booleanField({ description: 'delete expired certificates' }),
  tidy_revoked_certs: booleanField({ description: 'delete revoked certificates that have expired' }),
  tidy_revocation_list: aliasField(
    'tidy_revoked_certs',
    booleanField({ description: 'deprecated alias of tidy_revoked_certs' }),
  ),
  tidy_invalid_certs: booleanField({ description: 'ignored: stored certificates are always well-formed' }),
  tidy_revoked_cert_issuer_associations: booleanField({
    description: 'ignored: revocations always record their issuer',
  }),
  tidy_expired_issuers: booleanField({
    description: 'delete expired issuers except the default; their keys are retained',
  }),
  tidy_move_legacy_ca_bundle: booleanField({ description: 'ignored: there is no legacy CA bundle' }),
  tidy_acme: booleanField({
    description: 'delete ACME accounts without a valid certificate; orders are deleted automatically',
  }),
  safety_buffer: durationField({
    description: 'time to retain a certificate after it expires',
    creationDefault: { value: defaultTidyOptions.safetySeconds },
  }),
  revoked_safety_buffer: durationField({
    description: 'time to retain a revoked certificate after it expires',
    creationDefault: { sameAs: 'safety_buffer' },
  }),
  issuer_safety_buffer: durationField({
    description: 'time to retain an issuer after it expires',
    creationDefault: { value: defaultTidyOptions.issuerSafetySeconds },
  }),
  acme_account_safety_buffer: durationField({
    description: 'time to retain an ACME account without a valid certificate',
    creationDefault: { value: defaultTidyOptions.acmeSafetySeconds },
  }),
  page_size: integerField({
    min: 1,
    max: tidyPageSizeMax,
    description: 'number of certificates to examine per step',
    creationDefault: { value: defaultTidyOptions.pageSize },
  }),
  pause_duration: { ...durationField({ description: 'pause between steps' }), emptyValue: 0 },
};

export function mergeTidyOptions(before: TidyOptions, values: TidyParams): TidyOptions {
  for (const name of [
    'safety_buffer',
    'revoked_safety_buffer',
    'issuer_safety_buffer',
    'acme_account_safety_buffer',
  ] as const)
    if (values[name] === 0) throw fieldError(name, 'must be greater than zero');
  const followsSafetyBuffer = before.revokedSafetySeconds === before.safetySeconds;
  return {
    certificates: values.tidy_cert_store ?? before.certificates,
    revokedCertificates: values.tidy_revoked_certs ?? values.tidy_revocation_list ?? before.revokedCertificates,
    expiredIssuers: values.tidy_expired_issuers ?? before.expiredIssuers,
    acme: values.tidy_acme ?? before.acme,
    safetySeconds: values.safety_buffer ?? before.safetySeconds,
    revokedSafetySeconds:
      values.revoked_safety_buffer ??
      (followsSafetyBuffer ? values.safety_buffer : undefined) ??
      before.revokedSafetySeconds,
    issuerSafetySeconds: values.issuer_safety_buffer ?? before.issuerSafetySeconds,
    acmeSafetySeconds: values.acme_account_safety_buffer ?? before.acmeSafetySeconds,
    pageSize: values.page_size ?? before.pageSize,
    pauseSeconds: values.pause_duration ?? before.pauseSeconds,
  };
}

export const isAnyTidyOperationEnabled = (work: TidyOptions): boolean =>
  work.certificates || work.revokedCertificates || work.expiredIssuers || work.acme;

/** Vault's hint for a request that enables no tidy operation. */
export const missingTidyOperationHint =
  'Enable at least one tidy operation to be run (tidy_cert_store / tidy_revoked_certs / tidy_invalid_certs / ' +
  'tidy_revoked_cert_issuer_associations / tidy_expired_issuers / tidy_move_legacy_ca_bundle / tidy_acme).';

export function formatTidyOptions(work: TidyOptions): JsonObject {
  return {
    tidy_cert_store: work.certificates,
    tidy_revoked_certs: work.revokedCertificates,
    tidy_invalid_certs: false,
    tidy_revoked_cert_issuer_associations: false,
    tidy_expired_issuers: work.expiredIssuers,
    tidy_move_legacy_ca_bundle: false,
    tidy_acme: work.acme,
    safety_buffer: work.safetySeconds,
    revoked_safety_buffer: work.revokedSafetySeconds,
    issuer_safety_buffer: work.issuerSafetySeconds,
    acme_account_safety_buffer: work.acmeSafetySeconds,
    page_size: work.pageSize,
    pause_duration: formatGoDuration(work.pauseSeconds),
  };
}
