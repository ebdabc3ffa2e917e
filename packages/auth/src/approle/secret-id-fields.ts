import { trimmedField } from '@lockstep/contract/canonical';
import { fieldError } from '@lockstep/contract/errors';
import {
  durationField,
  type FieldSpec,
  type FieldValues,
  integerField,
  isObject,
  listField,
  textField,
} from '@lockstep/contract/fields';
import { secretField } from '@lockstep/contract/secret-fields';
import type { MetadataPair } from './facts.generated.ts';
import { roleOrSecretIdLengthMax, metadataKeyLengthMax, secretIdUsesMax } from './limits.ts';

/** Maximum metadata entries per secret ID. Matches the limit for tokens, which inherit the metadata. */
const metadataPairsMax = 64;
/** Maximum length of a metadata value, in characters. */
const metadataValueLengthMax = 512;

export const secretIdFields = {
  metadata: {
    type: 'string',
    description: 'Metadata for tokens issued with this secret ID: a JSON object of strings, or "key=value,key=value"',
    isRequired: false,
    initial: [],
    parse: parseMetadata,
  } satisfies FieldSpec<readonly MetadataPair[]>,
  cidr_list: listField({
    ifAllBlank: 'refuse',
    description: 'CIDR blocks from which this secret ID may log in',
    default: [],
  }),
  token_bound_cidrs: listField({
    ifAllBlank: 'refuse',
    description: 'CIDR blocks from which issued tokens may be used',
    default: [],
  }),
  num_uses: integerField({
    description: "Maximum number of logins; defaults to the role's secret_id_num_uses",
    max: secretIdUsesMax,
  }),
  ttl: durationField({ description: "Lifetime of the secret ID; defaults to the role's secret_id_ttl" }),
};
export type SecretIdFieldValues = FieldValues<typeof secretIdFields>;

export const secretIdField = secretField(
  trimmedField(
    textField({
      description: 'Secret ID',
      default: '',
      max: roleOrSecretIdLengthMax,
    }),
  ),
);
export const secretIdAccessorField = textField({
  description: 'Accessor of the secret ID',
  default: '',
  max: roleOrSecretIdLengthMax,
});

/** Parses secret ID metadata. Vault clients send a JSON string; a plain object is also accepted. */
function parseMetadata(field: string, raw: unknown): readonly MetadataPair[] {
  const pairs = Object.entries(isObject(raw) ? raw : parseMetadataString(field, raw)).map(([key, value]) => {
    if (typeof value !== 'string') throw fieldError(field, `must contain only strings; "${key}" is not a string`);
    return { key, value };
  });
  if (pairs.length > metadataPairsMax) throw fieldError(field, `must have at most ${metadataPairsMax} keys`);
  const isValid = pairs.every(
    ({ key, value }) =>
      key !== '' &&
      key.length <= metadataKeyLengthMax &&
      value.length <= metadataValueLengthMax &&
      (key + value).isWellFormed(),
  );
  if (!isValid)
    throw fieldError(
      field,
      `must have keys of 1 to ${metadataKeyLengthMax} characters, and values of at most ${metadataValueLengthMax}`,
    );
  return pairs;
}

function parseMetadataString(field: string, raw: unknown): { readonly [key: string]: unknown } {
  if (typeof raw !== 'string') throw fieldError(field, 'must be a JSON object in a string');
  const source = raw.trim();
  if (source === '') return {};
  if (!source.startsWith('{')) return Object.fromEntries(source.split(',').map((pair) => parsePair(field, pair)));
  try {
    return JSON.parse(source);
  } catch (cause) {
    throw fieldError(field, 'must be a JSON object in a string', { cause });
  }
}

function parsePair(field: string, source: string): readonly [string, string] {
  const at = source.indexOf('=');
  if (at < 1) throw fieldError(field, 'must be a JSON object in a string, or "key=value,key=value"');
  return [source.slice(0, at).trim(), source.slice(at + 1).trim()];
}
