// What a tidy is told to do, as Vault names it.
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldSpec, integerField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { aliasField } from '@lockstep/contract/canonical';
import { tidyPageDefault, tidyPageMax } from '../limits.ts';
import type { TidyOptions } from '../facts.generated.ts';

export interface TidyValues {
  readonly tidy_cert_store: boolean | undefined;
  readonly tidy_revoked_certs: boolean | undefined;
  readonly tidy_revocation_list: boolean | undefined;
  readonly tidy_invalid_certs: boolean | undefined;
  readonly tidy_revoked_cert_issuer_associations: boolean | undefined;
  readonly tidy_expired_issuers: boolean | undefined;
  readonly tidy_move_legacy_ca_bundle: boolean | undefined;
  readonly tidy_acme: boolean | undefined;
  readonly safety_buffer: number | undefined;
  readonly revoked_safety_buffer: number | undefined;
  readonly issuer_safety_buffer: number | undefined;
  readonly acme_account_safety_buffer: number | undefined;
  readonly page_size: number | undefined;
  readonly pause_duration: number | undefined;
}
export const tidyFields: { readonly [K in keyof TidyValues]: FieldSpec<TidyValues[K]> } = {
  tidy_cert_store: booleanField({ description: 'takes expired certificates away' }),
  tidy_revoked_certs: booleanField({ description: 'takes expired certificates away that were revoked' }),
  tidy_revocation_list: aliasField('tidy_revoked_certs', booleanField({ description: 'the same, by its old name' })),
  tidy_invalid_certs: booleanField({ description: 'has nothing to do here: what is stored can be read' }),
  tidy_revoked_cert_issuer_associations: booleanField({
    description: 'has nothing to do here: a revocation knows its issuer',
  }),
  tidy_expired_issuers: booleanField({ description: 'deletes expired issuers, but not the default one; keys stay' }),
  tidy_move_legacy_ca_bundle: booleanField({ description: 'has nothing to do here: there never was such a bundle' }),
  tidy_acme: booleanField({
    description: 'takes accounts of ACME away that have no good certificate; orders go by themselves',
  }),
  safety_buffer: durationField({ description: 'how long a certificate stays after its end' }),
  revoked_safety_buffer: durationField({ description: 'the same, of a revoked one' }),
  issuer_safety_buffer: durationField({ description: 'the same, of an issuer' }),
  acme_account_safety_buffer: durationField({ description: 'how long an account of ACME stays that has none' }),
  page_size: integerField({ min: 1, max: tidyPageMax, description: 'certificates that are looked at in one step' }),
  pause_duration: durationField({ description: 'how long it rests between two steps' }),
};

/** Vault's defaults. */
export const usualWork: TidyOptions = {
  certificates: false,
  revokedCertificates: false,
  expiredIssuers: false,
  acme: false,
  safetySeconds: 72 * 3600,
  revokedSafetySeconds: 72 * 3600,
  issuerSafetySeconds: 365 * 24 * 3600,
  acmeSafetySeconds: 30 * 24 * 3600,
  pageSize: tidyPageDefault,
  pauseSeconds: 0,
};

export function workOf(before: TidyOptions, values: TidyValues): TidyOptions {
  for (const name of ['safety_buffer', 'revoked_safety_buffer', 'issuer_safety_buffer'] as const)
    if (values[name] === 0) throw fieldError(name, 'must be greater than zero');
  return {
    certificates: values.tidy_cert_store ?? before.certificates,
    revokedCertificates: values.tidy_revoked_certs ?? values.tidy_revocation_list ?? before.revokedCertificates,
    expiredIssuers: values.tidy_expired_issuers ?? before.expiredIssuers,
    acme: values.tidy_acme ?? before.acme,
    safetySeconds: values.safety_buffer ?? before.safetySeconds,
    revokedSafetySeconds: values.revoked_safety_buffer ?? values.safety_buffer ?? before.revokedSafetySeconds,
    issuerSafetySeconds: values.issuer_safety_buffer ?? before.issuerSafetySeconds,
    acmeSafetySeconds: values.acme_account_safety_buffer ?? before.acmeSafetySeconds,
    pageSize: values.page_size ?? before.pageSize,
    pauseSeconds: values.pause_duration ?? before.pauseSeconds,
  };
}

export const hasWork = (work: TidyOptions): boolean =>
  work.certificates || work.revokedCertificates || work.expiredIssuers || work.acme;

/** Named where nothing was chosen, in Vault's words. */
export const operations =
  'Enable at least one tidy operation to be run (tidy_cert_store / tidy_revoked_certs / tidy_invalid_certs / tidy_revoked_cert_issuer_associations / tidy_expired_issuers / tidy_move_legacy_ca_bundle / tidy_acme).';

export function workReply(work: TidyOptions): JsonObject {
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
    pause_duration: `${work.pauseSeconds}s`,
  };
}
