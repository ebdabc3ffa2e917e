import {
  externalKeyRule,
  notImplemented,
  rejectVaultFields,
  type UndeclaredVaultFieldRule,
} from '@lockstep/contract/vault-fields';

export const vaultFields: readonly UndeclaredVaultFieldRule[] = [
  externalKeyRule,
  rejectVaultFields('keys/*', 'hybrid_key_type_ec hybrid_key_type_pqc parameter_set', 'select the algorithm with type'),
  rejectVaultFields('*', 'iv nonce', 'the server generates nonces'),
  rejectVaultFields(
    '*',
    'decrypt_padding_scheme encrypt_padding_scheme padding_scheme',
    'RSA encryption always uses OAEP',
    'oaep',
  ),
  rejectVaultFields('*', 'cmac signature_context', notImplemented),
];
