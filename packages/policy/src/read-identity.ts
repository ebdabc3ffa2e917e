import { requireHclString } from './hcl-values.ts';
import { type HclBlock, type HclEntry, quoteTruncated, createPolicySyntaxError, type HclValue } from './hcl.ts';
import type { TemplateAlias, TemplateGroup, TemplateIdentity } from '@lockstep/contract/identity-template';

/**
 * Parses the `identity` block of a policy test file. All keys are optional: `id`, `name`, `metadata`, `aliases` (by
 * mount accessor, each with `id`, `name`, `metadata` and `custom_metadata`) and `groups` (by name, each with `id` and
 * `metadata`).
 */
export function parseTestIdentity(text: string, value: HclValue): TemplateIdentity {
  const fields = parseFieldMap(text, value, ['id', 'name', 'metadata', 'aliases', 'groups']);
  const aliases = listEntries(text, fields.get('aliases')).map((entry) => parseAlias(text, entry));
  return {
    entity: {
      id: readString(text, fields, 'id'),
      name: readString(text, fields, 'name'),
      metadata: readStringMap(text, fields),
      aliases,
    },
    groups: listEntries(text, fields.get('groups'), groupExample).map((entry) => parseGroup(text, entry)),
  };
}

const defaultExample = '{ name = "…" }';
const groupExample = 'groups = { ops = { metadata = { area = "eu" } } }';

type FieldMap = ReadonlyMap<string, HclValue>;

function parseAlias(text: string, { key, value }: HclEntry): TemplateAlias {
  const fields = parseFieldMap(text, value, ['id', 'name', 'metadata', 'custom_metadata']);
  return {
    id: readString(text, fields, 'id'),
    name: readString(text, fields, 'name'),
    mountAccessor: key,
    metadata: readStringMap(text, fields),
    customMetadata: readStringMap(text, fields, 'custom_metadata'),
  };
}

function parseGroup(text: string, { key, value }: HclEntry): TemplateGroup {
  const fields = parseFieldMap(text, value, ['id', 'metadata'], groupExample);
  return { id: readString(text, fields, 'id'), name: key, metadata: readStringMap(text, fields) };
}

function parseFieldMap(text: string, value: HclValue, known: readonly string[], example = defaultExample): FieldMap {
  const { entries } = requireBlock(text, value, example);
  const unknown = entries.find(({ key }) => !known.includes(key));
  if (unknown !== undefined)
    throw createPolicySyntaxError(
      text,
      unknown.at,
      `unknown key ${quoteTruncated(unknown.key)} (${known.join(', ')} are known)`,
    );
  return new Map(entries.map((entry) => [entry.key, entry.value]));
}

function listEntries(text: string, value: HclValue | undefined, example = defaultExample): readonly HclEntry[] {
  return value === undefined ? [] : requireBlock(text, value, example).entries;
}

function requireBlock(text: string, value: HclValue, example: string): HclBlock {
  if (value.kind !== 'block') throw createPolicySyntaxError(text, value.at, `expected a block: ${example}`);
  return value;
}

function readString(text: string, fields: FieldMap, name: string): string {
  const value = fields.get(name);
  return value === undefined ? '' : requireHclString(text, value, name);
}

function readStringMap(text: string, fields: FieldMap, name = 'metadata'): ReadonlyMap<string, string> {
  return new Map(
    listEntries(text, fields.get(name)).map((entry) => [
      entry.key,
      requireHclString(text, entry.value, quoteTruncated(entry.key)),
    ]),
  );
}
