// Request fields of the seal and key routes. Both the handlers and the OpenAPI document use them.
import {
  booleanField,
  durationField,
  type FieldSpecs,
  integerField,
  listField,
  textField,
} from '@lockstep/contract/fields';
import { defaultKeyRotationPolicy } from '@lockstep/seal/key-rotation';
import { pgpKeyCharsMax } from '@lockstep/seal/limits';

const shareCount = (description: string): ReturnType<typeof integerField> =>
  integerField({ description, min: 0, max: 255 });

export const initFields: FieldSpecs<{
  readonly secret_shares: number | undefined;
  readonly secret_threshold: number | undefined;
  readonly recovery_shares: number | undefined;
  readonly recovery_threshold: number | undefined;
  readonly pgp_keys: readonly string[] | undefined;
  readonly recovery_pgp_keys: readonly string[] | undefined;
  readonly root_token_pgp_key: string;
}> = {
  secret_shares: shareCount('Shares to split the unseal key into'),
  secret_threshold: shareCount('Shares needed to unseal'),
  recovery_shares: shareCount(
    'Number of recovery shares with auto-unseal; they can unseal the cluster if all other seals fail',
  ),
  recovery_threshold: shareCount('Recovery shares needed'),
  pgp_keys: listField({
    description: 'Base64-encoded PGP public keys that encrypt the shares, one per share',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  recovery_pgp_keys: listField({
    description: 'Base64-encoded PGP public keys that encrypt the recovery shares, one per share',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  root_token_pgp_key: textField({
    description: 'Base64-encoded PGP public key that encrypts the root token',
    default: '',
    max: pgpKeyCharsMax,
  }),
};

export const unsealFields: FieldSpecs<{ readonly key: string; readonly reset: boolean; readonly migrate: boolean }> = {
  key: textField({
    description: "One key share in hex or base64; omit it to use the node's auto-unseal seals",
    default: '',
  }),
  reset: booleanField({ description: 'Discard the shares submitted so far', default: false }),
  migrate: booleanField({
    description: 'Not supported: seals are changed while the cluster is running',
    default: false,
  }),
};

export const rekeyFields: FieldSpecs<{
  readonly secret_shares: number | undefined;
  readonly secret_threshold: number | undefined;
  readonly require_verification: boolean;
  readonly pgp_keys: readonly string[] | undefined;
  readonly backup: boolean;
}> = {
  secret_shares: integerField({ description: 'Number of shares to generate', min: 1, max: 255 }),
  secret_threshold: integerField({ description: 'Shares needed to unseal', min: 1, max: 255 }),
  require_verification: booleanField({
    description: 'Activate the new shares only after a threshold of them is submitted',
    default: false,
  }),
  pgp_keys: listField({
    description: 'Base64-encoded PGP public keys that encrypt the shares, one per share',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  backup: booleanField({ description: 'Store a backup of the PGP-encrypted shares', default: false }),
};

export const generateRootFields: FieldSpecs<{ readonly pgp_key: string; readonly otp: string }> = {
  pgp_key: textField({
    description: 'Base64-encoded PGP public key that encrypts the root token',
    default: '',
    max: pgpKeyCharsMax,
  }),
  otp: textField({ description: 'Not supported: the server generates the one-time password', default: '' }),
};

export const breakGlassTokenRequestFields: FieldSpecs<{ readonly key: string; readonly seal: string }> = {
  key: textField({ description: "Single-use key whose hash names a file in the node's data directory", default: '' }),
  seal: textField({ description: 'Name of the seal that encrypts the token', default: '' }),
};

export const keyShareFields: FieldSpecs<{ readonly key: string; readonly nonce: string }> = {
  key: textField({ description: 'One share, hex or base64', default: '' }),
  nonce: textField({ description: 'Nonce of the rekey or generate-root operation', default: '' }),
};

/** Minimum value of `max_operations`, as in Vault. */
const operationsMin = 1_000_000;

export const keyRotationFields: FieldSpecs<{
  readonly enabled: boolean | undefined;
  readonly interval: number | undefined;
  readonly max_operations: number | undefined;
}> = {
  enabled: booleanField({ description: 'Rotate the keyring automatically' }),
  interval: durationField({ description: 'Maximum age of a key version before rotation; 0 means no limit' }),
  max_operations: integerField({
    description: 'Maximum number of log entries encrypted with one key version',
    min: operationsMin,
    max: defaultKeyRotationPolicy.operationsMax,
  }),
};
