import {
  externalKeyRule,
  ignoreVaultFields,
  notImplemented,
  rejectVaultFields,
  type UndeclaredVaultFieldRule,
} from '@lockstep/contract/vault-fields';

// biome-ignore format: one row for each rule
export const vaultFields: readonly UndeclaredVaultFieldRule[] = [
  ignoreVaultFields('roles/*', 'backend'),
  ignoreVaultFields('(issue|sign|sign-verbatim)/*', 'issuer_ref'),
  ignoreVaultFields('sign-verbatim(/*)?', 'alt_names common_name exclude_cn_from_sans ip_sans serial_number uri_sans user_ids'),
  ignoreVaultFields('intermediate/(cross-sign|generate/*)|generate/intermediate/*', 'exported not_after not_before not_before_duration ttl'),
  rejectVaultFields('sign-verbatim', 'role', 'use the path sign-verbatim/ROLE'),
  rejectVaultFields('sign-verbatim(/*)?', 'other_sans', 'put the names in the CSR'),
  externalKeyRule,
  rejectVaultFields('*', 'cert_metadata', notImplemented),
  rejectVaultFields('config/acme', 'max_ttl', 'ACME certificates are valid for at most 90 days', 7_776_000),
  rejectVaultFields('roles/*', 'serial_number_source', notImplemented, 'json-csr'),
  rejectVaultFields('config/crl', 'cross_cluster_revocation unified_crl unified_crl_on_existing_paths', 'Lockstep does not replicate between clusters', false),
  rejectVaultFields('config/crl', 'max_crl_entries', notImplemented, 100_000),
];
