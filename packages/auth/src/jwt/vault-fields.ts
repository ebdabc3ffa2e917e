import {
  aliasMetadataRule,
  ignoreVaultFields,
  rejectVaultFields,
  type UndeclaredVaultFieldRule,
} from '@lockstep/contract/vault-fields';

// biome-ignore format: one row for each rule
export const vaultFields: readonly UndeclaredVaultFieldRule[] = [
  // OIDC providers add `error_uri` to the callback when a login fails.
  ignoreVaultFields('oidc/callback', 'error_uri'),
  rejectVaultFields('oidc/callback', 'id_token', 'tokens never pass through the browser'),
  rejectVaultFields('role/*', 'cel_program message', 'CEL login roles are not implemented'),
  aliasMetadataRule,
];
