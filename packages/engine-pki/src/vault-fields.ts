import {
  ignoreVaultFields,
  notImplemented,
  rejectVaultFields,
  type UndeclaredVaultFieldRule,
} from '@lockstep/contract/vault-fields';

export const vaultFields: readonly UndeclaredVaultFieldRule[] = [
  ignoreVaultFields('roles/*', 'backend'),
  ignoreVaultFields('(issue|sign|sign-verbatim)/*', 'issuer_ref'),
  ignoreVaultFields(
    'sign-verbatim(/*)?',
    'alt_names common_name exclude_cn_from_sans ip_sans serial_number uri_sans user_ids',
  ),
  ignoreVaultFields(
    'intermediate/(cross-sign|generate/*)|generate/intermediate/*',
    'exported not_after not_before not_before_duration ttl',
  ),
  rejectVaultFields('sign-verbatim', 'role', 'use the path sign-verbatim/ROLE'),
  rejectVaultFields('sign-verbatim(/*)?', 'other_sans', 'put the names in the CSR'),
  rejectVaultFields(
    '*',
    'external_key_ref managed_key_id managed_key_name',
    'give external_key_ref to a path that ends in generate/kms',
  ),
  rejectVaultFields('*', 'cert_metadata', notImplemented),
  rejectVaultFields(
    'config/crl',
    'cross_cluster_revocation unified_crl unified_crl_on_existing_paths',
    'Lockstep does not replicate between clusters',
    false,
  ),
  rejectVaultFields('tidy|config/auto-tidy', 'tidy_cert_metadata tidy_cmpv2_nonce_store', notImplemented, false),
  ignoreVaultFields(
    'tidy|config/auto-tidy',
    'tidy_revocation_queue tidy_cross_cluster_revoked_certs revocation_queue_safety_buffer',
  ),
];
