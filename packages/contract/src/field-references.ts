// References between the fields of one KV secret. The server, the CLI and the console all expand them with this module.
import { LockstepError } from './errors.ts';
import { type JsonObject, mergePatch } from './base/json.ts';
import { expandTemplate, parseTemplate, type Template, unknownExpressionProblem } from './reference-template.ts';

type Fields<Value> = { readonly [name: string]: Value };
/** Each field's template, after those of the fields to which it refers. */
type SortedTemplates = ReadonlyMap<string, Template>;

/** The template of each field that refers to others. See `reference-template.ts`. */
export type References = Fields<string>;

/** A secret's plain values, and the references from which some of them were expanded. */
export interface ReferringSecret<Value = JsonObject[string]> {
  readonly fields: Fields<Value | string>;
  readonly references: References;
}

/** Maximum total length of the values that references produce. No secret can be larger. */
export const expandedLengthMax: number = 1024 * 1024;
/** Maximum number of fields that a message names. It counts the others. */
const namedFieldsMax = 32;

/**
 * Returns `fields`, with the value of each field in `references` set to its expansion.
 *
 * @param before - The fields that the write replaces. Not even a reference with a default may lose one of them.
 * @throws {LockstepError} `invalid-input` for a cycle or a reference that cannot be expanded, and `too-large` beyond
 * {@link expandedLengthMax}. No error quotes a value.
 */
export function expandReferences<Value>(
  { fields, references }: ReferringSecret<Value>,
  before: Fields<unknown> = {},
): Fields<Value | string> {
  return expandTemplates(fields, parseReferences(references), before);
}

function expandTemplates<Value>(
  fields: Fields<Value>,
  templates: SortedTemplates,
  before: Fields<unknown>,
): Fields<Value | string> {
  if (templates.size === 0) return fields;
  const values = new Map<string, Value | string>(Object.entries(fields));
  let remainingLength = expandedLengthMax;
  for (const [field, template] of templates) {
    const removed = template.references.find(({ name }) => !values.has(name) && Object.hasOwn(before, name));
    if (removed !== undefined)
      throw createRefusal(field, `refers to ${removed.name}, which this write removes; change or remove ${field} too`);
    const expansion = expandTemplate(template, (name) => values.get(name), remainingLength);
    if (expansion.kind === 'refused') throw createRefusal(field, expansion.problem);
    if (expansion.kind === 'too-long')
      throw new LockstepError('too-large', `the references of ${field} expand to over 1 MiB`);
    values.set(field, expansion.value);
    remainingLength -= expansion.value.length;
  }
  return Object.fromEntries(values);
}

/**
 * Applies a JSON merge patch, and expands the references again. A field that the patch sets loses its reference, unless
 * the patch has a new one.
 *
 * @returns The secret, and the fields that refer to a patched one, whether or not their values differ.
 * @throws {LockstepError} As {@link expandReferences} does.
 */
export function patchReferringSecret(
  before: ReferringSecret,
  patch: ReferringSecret,
): ReferringSecret & { readonly followers: readonly string[] } {
  const kept = Object.entries(before.references).filter(([name]) => !Object.hasOwn(patch.fields, name));
  const references = { ...Object.fromEntries(kept), ...patch.references };
  const templates = parseReferences(references);
  const fields = expandTemplates(mergePatch(before.fields, patch.fields), templates, before.fields);
  const patched = [...Object.keys(patch.fields), ...Object.keys(patch.references)];
  return { fields, references, followers: findFollowers(templates, patched) };
}

/** Returns the fields that refer to a field in `changed`, directly or through others, and are not in it themselves. */
export function listFollowers(references: References, changed: readonly string[]): readonly string[] {
  return findFollowers(parseReferences(references), changed);
}

function findFollowers(templates: SortedTemplates, changed: readonly string[]): readonly string[] {
  const affected = new Set(changed);
  const followers: string[] = [];
  for (const [field, template] of templates) {
    if (affected.has(field) || !template.references.some(({ name }) => affected.has(name))) continue;
    affected.add(field);
    followers.push(field);
  }
  return followers.sort();
}

/** Returns the references whose expansion equals the value that their field has. */
export function selectHoldingReferences({ fields, references }: ReferringSecret<unknown>): References {
  const findValue = (name: string): unknown => (Object.hasOwn(fields, name) ? fields[name] : undefined);
  const holding = Object.entries(references).filter(([field, source]) => {
    const value = findValue(field);
    const template = parseTemplate(source);
    if (typeof value !== 'string' || template === undefined) return false;
    const expansion = expandTemplate(template, findValue, value.length);
    return expansion.kind === 'expanded' && expansion.value === value;
  });
  return Object.fromEntries(holding);
}

/** Returns the names to which a template refers, each once. */
export function listReferencedNames(template: string): readonly string[] {
  return [...new Set(parseTemplate(template)?.references.map(({ name }) => name))];
}

/** Returns the message that names the result of {@link listFollowers}, or no message if there are none. */
export function describeFollowers(followers: readonly string[]): readonly string[] {
  return followers.length === 0
    ? []
    : [`these fields followed the change, because they refer to a changed field: ${formatFieldNames(followers)}`];
}

export function formatFieldNames(names: readonly string[]): string {
  const omitted = names.length - namedFieldsMax;
  return names.slice(0, namedFieldsMax).join(', ') + (omitted > 0 ? ` and ${omitted} more` : '');
}

function parseReferences(references: References): SortedTemplates {
  const templates = new Map<string, Template>();
  for (const [field, source] of Object.entries(references)) {
    const template = parseTemplate(source);
    if (template === undefined) throw createRefusal(field, `${unknownExpressionProblem}; write $$ for a dollar sign`);
    templates.set(field, template);
  }
  return sortByDependency(templates);
}

/** Uses no recursion, because a chain can have thousands of fields. */
function sortByDependency(templates: ReadonlyMap<string, Template>): SortedTemplates {
  const sorted = new Map<string, Template>();
  const entered = new Set<string>();
  const path: { readonly field: string; readonly template: Template; next: number }[] = [];
  const enter = (field: string): void => {
    const template = templates.get(field);
    if (template === undefined || sorted.has(field)) return;
    if (entered.has(field)) {
      const names = path.map((step) => step.field);
      const cycle = formatFieldNames(names.slice(names.indexOf(field)));
      throw new LockstepError('invalid-input', `the references form a cycle through ${cycle}; give one a plain value`);
    }
    entered.add(field);
    path.push({ field, template, next: 0 });
  };
  for (const first of templates.keys()) {
    enter(first);
    for (let step = path.at(-1); step !== undefined; step = path.at(-1)) {
      const reference = step.template.references[step.next++];
      if (reference !== undefined) enter(reference.name);
      else {
        sorted.set(step.field, step.template);
        path.pop();
      }
    }
  }
  return sorted;
}

function createRefusal(field: string, problem: string): LockstepError {
  return new LockstepError('invalid-input', `${field} ${problem}`);
}
