// Request fields of the seal and key routes. Both the handlers and the OpenAPI document use them.
import {
  booleanField,
  durationField,
  type FieldsOf,
  integerField,
  listField,
  textField,
} from '@lockstep/contract/fields';
import { defaultRotation } from '@lockstep/seal/key-rotation';
import { pgpKeyCharsMax } from '@lockstep/seal/limits';

const shareCount = (description: string): ReturnType<typeof integerField> =>
  integerField({ description, min: 0, max: 255 });

export const initFields: FieldsOf<{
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
    'The same where seals of the nodes open the cluster: then shares are for when all of those are gone',
  ),
  recovery_threshold: shareCount('Recovery shares needed'),
  pgp_keys: listField({
    description: 'Public keys in base64, one for each share: it is shown encrypted',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  recovery_pgp_keys: listField({ description: 'The same for recovery shares', max: 255, elementMax: pgpKeyCharsMax }),
  root_token_pgp_key: textField({
    description: 'A public key in base64: the root token is shown encrypted',
    default: '',
    max: pgpKeyCharsMax,
  }),
};

export const unsealFields: FieldsOf<{ readonly key: string; readonly reset: boolean; readonly migrate: boolean }> = {
  key: textField({
    description: 'One share, hex or base64; without any, the seals of the node itself are asked',
    default: '',
  }),
  reset: booleanField({ description: 'Forget the shares given so far', default: false }),
  migrate: booleanField({
    description: 'As Vault has it; refused, since seals are changed while the cluster serves',
    default: false,
  }),
};

export const rekeyFields: FieldsOf<{
  readonly secret_shares: number | undefined;
  readonly secret_threshold: number | undefined;
  readonly require_verification: boolean;
  readonly pgp_keys: readonly string[] | undefined;
  readonly backup: boolean;
}> = {
  secret_shares: integerField({ description: 'Shares to make', min: 1, max: 255 }),
  secret_threshold: integerField({ description: 'Shares needed to unseal', min: 1, max: 255 }),
  require_verification: booleanField({ description: 'Wait until the new shares were given once', default: false }),
  pgp_keys: listField({
    description: 'Public keys of those who hold them, in base64: one for each share',
    max: 255,
    elementMax: pgpKeyCharsMax,
  }),
  backup: booleanField({ description: 'Keep the encrypted shares as well', default: false }),
};

export const generationFields: FieldsOf<{ readonly pgp_key: string; readonly otp: string }> = {
  pgp_key: textField({
    description: 'Who is to read the token: a public key in base64',
    default: '',
    max: pgpKeyCharsMax,
  }),
  otp: textField({ description: 'Refused: the cluster draws it', default: '' }),
};

export const shareFields: FieldsOf<{ readonly key: string; readonly nonce: string }> = {
  key: textField({ description: 'One share, hex or base64', default: '' }),
  nonce: textField({ description: 'What the share is given for', default: '' }),
};

/** Vault's bound. */
const operationsMin = 1_000_000;

export const rotationFields: FieldsOf<{
  readonly enabled: boolean | undefined;
  readonly interval: number | undefined;
  readonly max_operations: number | undefined;
}> = {
  enabled: booleanField({ description: 'Whether the keyring is rotated by itself' }),
  interval: durationField({ description: 'Longest life of a key version before the next; 0: any' }),
  max_operations: integerField({
    description: 'Entries of the log that one key version seals at most',
    min: operationsMin,
    max: defaultRotation.operationsMax,
  }),
};
