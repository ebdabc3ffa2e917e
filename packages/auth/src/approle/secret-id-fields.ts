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
import type { MetadataPair } from './facts.generated.ts';
import { idLengthMax, metadataKeyLengthMax, metadataPairsMax, metadataValueLengthMax, usesMax } from './limits.ts';

export const secretIdFields: {
  readonly metadata: FieldSpec<readonly MetadataPair[]>;
  readonly cidr_list: FieldSpec<readonly string[]>;
  readonly token_bound_cidrs: FieldSpec<readonly string[]>;
  readonly num_uses: FieldSpec<number | undefined>;
  readonly ttl: FieldSpec<number | undefined>;
} = {
  metadata: {
    type: 'string',
    description: 'Shown with each token that the secret id gives: a JSON object of texts, or "key=value,key=value"',
    isRequired: false,
    initial: [],
    parse: parseMetadata,
  },
  cidr_list: listField({ description: 'Logins with it may come from these networks only', default: [] }),
  token_bound_cidrs: listField({ description: 'Its tokens may be used from these networks only', default: [] }),
  num_uses: integerField({ description: "How often it is good; the role's number unless given", max: usesMax }),
  ttl: durationField({ description: "How long it is good; the role's time unless given" }),
};
export type SecretIdValues = FieldValues<typeof secretIdFields>;

export const secretIdField: FieldSpec<string> = textField({
  description: 'The secret id',
  default: '',
  max: idLengthMax,
});
export const accessorField: FieldSpec<string> = textField({
  description: "The secret id's accessor",
  default: '',
  max: idLengthMax,
});

/** Vault's clients send JSON in a text; an object is clear enough as well. */
function parseMetadata(field: string, raw: unknown): readonly MetadataPair[] {
  const pairs = Object.entries(isObject(raw) ? raw : objectOf(field, raw)).map(([key, value]) => {
    if (typeof value !== 'string') throw fieldError(field, `must contain only strings; "${key}" is not a string`);
    return { key, value };
  });
  if (pairs.length > metadataPairsMax) throw fieldError(field, `must have at most ${metadataPairsMax} keys`);
  const isSound = pairs.every(
    ({ key, value }) =>
      key !== '' &&
      key.length <= metadataKeyLengthMax &&
      value.length <= metadataValueLengthMax &&
      (key + value).isWellFormed(),
  );
  if (!isSound)
    throw fieldError(
      field,
      `must have keys of 1 to ${metadataKeyLengthMax} characters, and values of at most ${metadataValueLengthMax}`,
    );
  return pairs;
}

function objectOf(field: string, raw: unknown): { readonly [key: string]: unknown } {
  if (typeof raw !== 'string') throw fieldError(field, 'must be a JSON object in a string');
  const spelled = raw.trim();
  if (spelled === '') return {};
  if (!spelled.startsWith('{')) return Object.fromEntries(spelled.split(',').map((pair) => pairOf(field, pair)));
  try {
    return JSON.parse(spelled);
  } catch (cause) {
    throw fieldError(field, 'must be a JSON object in a string', { cause });
  }
}

function pairOf(field: string, spelled: string): readonly [string, string] {
  const at = spelled.indexOf('=');
  if (at < 1) throw fieldError(field, 'must be a JSON object in a string, or "key=value,key=value"');
  return [spelled.slice(0, at).trim(), spelled.slice(at + 1).trim()];
}
