import { textOf } from './hcl-values.ts';
import { type Block, type Entry, quoted, refusalAt, type Value } from './hcl.ts';
import type { TemplateAlias, TemplateGroup, TemplateIdentity } from '@lockstep/contract/identity-template';

/**
 * Parses the `identity` block of a policy test file. All keys are optional: `id`, `name`, `metadata`, `aliases` (by
 * mount accessor, each with `id`, `name`, `metadata` and `custom_metadata`) and `groups` (by name, each with `id` and
 * `metadata`).
 */
export function readIdentity(text: string, value: Value): TemplateIdentity {
  const fields = fieldsOf(text, value, ['id', 'name', 'metadata', 'aliases', 'groups']);
  const aliases = entriesIn(text, fields.get('aliases')).map((entry) => aliasOf(text, entry));
  return {
    entity: {
      id: textIn(text, fields, 'id'),
      name: textIn(text, fields, 'name'),
      metadata: textsIn(text, fields),
      aliases,
    },
    groups: entriesIn(text, fields.get('groups'), groupForm).map((entry) => groupOf(text, entry)),
  };
}

const usualForm = '{ name = "…" }';
const groupForm = 'groups = { ops = { metadata = { area = "eu" } } }';

type FieldsOf = ReadonlyMap<string, Value>;

function aliasOf(text: string, { key, value }: Entry): TemplateAlias {
  const fields = fieldsOf(text, value, ['id', 'name', 'metadata', 'custom_metadata']);
  return {
    id: textIn(text, fields, 'id'),
    name: textIn(text, fields, 'name'),
    mountAccessor: key,
    metadata: textsIn(text, fields),
    customMetadata: textsIn(text, fields, 'custom_metadata'),
  };
}

function groupOf(text: string, { key, value }: Entry): TemplateGroup {
  const fields = fieldsOf(text, value, ['id', 'metadata'], groupForm);
  return { id: textIn(text, fields, 'id'), name: key, metadata: textsIn(text, fields) };
}

function fieldsOf(text: string, value: Value, known: readonly string[], form = usualForm): FieldsOf {
  const { entries } = blockOf(text, value, form);
  const unknown = entries.find(({ key }) => !known.includes(key));
  if (unknown !== undefined)
    throw refusalAt(text, unknown.at, `unknown key ${quoted(unknown.key)} (${known.join(', ')} are known)`);
  return new Map(entries.map((entry) => [entry.key, entry.value]));
}

function entriesIn(text: string, value: Value | undefined, form = usualForm): readonly Entry[] {
  return value === undefined ? [] : blockOf(text, value, form).entries;
}

function blockOf(text: string, value: Value, form: string): Block {
  if (value.kind !== 'block') throw refusalAt(text, value.at, `expected a block: ${form}`);
  return value;
}

function textIn(text: string, fields: FieldsOf, name: string): string {
  const value = fields.get(name);
  return value === undefined ? '' : textOf(text, value, name);
}

function textsIn(text: string, fields: FieldsOf, name = 'metadata'): ReadonlyMap<string, string> {
  return new Map(
    entriesIn(text, fields.get(name)).map((entry) => [entry.key, textOf(text, entry.value, quoted(entry.key))]),
  );
}
