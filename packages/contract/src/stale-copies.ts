// Finds the plain fields of a KV secret that a write would leave with the old value of another field, such as a URL
// with the old password. The server, the CLI and the console share this module. It takes linear time.
import { createTextFinder } from './base/find-texts.ts';
import {
  embeddedValueLengthMax,
  type Extension,
  findExtension,
  isWithinNewValue,
  listPasswords,
  listValueSpans,
  type Span,
} from './contained-values.ts';
import { LockstepError } from './errors.ts';
import { expandReferences, formatFieldNames, type ReferringSecret } from './field-references.ts';
import { formatTemplate, markUrlText, type Reference } from './reference-template.ts';

/** A shorter value appears in other fields by chance, so it counts only in the place of a password. */
const longValueLengthMin = 16;

type Fields = { readonly [name: string]: unknown };

export interface StaleCopy {
  readonly field: string;
  /** The changed fields whose old values it has. */
  readonly sources: readonly string[];
  /** The reference that would make it follow them. Undefined if a source is ambiguous, or no reference can name it. */
  readonly template: string | undefined;
}

/** @param after - The secret after the write, with its references expanded. */
export function findStaleCopies(before: Fields, after: ReferringSecret<unknown>): readonly StaleCopy[] {
  const sourcesByValue = indexChangedFields(before, after.fields);
  if (sourcesByValue.size === 0) return [];
  const unchanged = Object.entries(after.fields).flatMap(([field, text]) =>
    typeof text === 'string' && text === before[field] && !Object.hasOwn(after.references, field)
      ? { field, text }
      : [],
  );
  const longest = unchanged.reduce((length, { text }) => Math.max(length, text.length), 0);
  const findLongValues = createTextFinder(
    [...sourcesByValue.keys()].filter(
      ({ length }) => length >= longValueLengthMin && length <= Math.min(longest, embeddedValueLengthMax),
    ),
  );
  return unchanged.flatMap(({ field, text }) => {
    const spans = listValueSpans(text, longValueLengthMin, findLongValues);
    const copies = spans.flatMap((span) => {
      const source = sourcesByValue.get(span.value);
      return source === undefined || isWithinNewValue(text, span, source.extension) ? [] : { ...span, ...source };
    });
    return copies.length === 0 ? [] : describeCopy(field, text, copies);
  });
}

/** Returns a clause that names the fields, and no value. */
export function describeStaleCopies(copies: readonly StaleCopy[]): string {
  const fields = formatFieldNames(copies.map(({ field }) => field));
  const sources = formatFieldNames([...new Set(copies.flatMap((copy) => copy.sources))]);
  return `${fields} ${copies.length === 1 ? 'has' : 'have'} the old value of ${sources}`;
}

/**
 * Turns the copies into references, and expands them.
 *
 * @throws {LockstepError} `invalid-input` if a copy has no template, and as {@link expandReferences} does.
 */
export function followStaleCopies<Value>(
  secret: ReferringSecret<Value>,
  copies: readonly StaleCopy[],
): ReferringSecret<Value> {
  const added = copies.map(({ field, sources, template }) => {
    if (template !== undefined) return [field, template] as const;
    throw new LockstepError('invalid-input', `${field} cannot follow ${formatFieldNames(sources)}; set its value too`);
  });
  const references = { ...secret.references, ...Object.fromEntries(added) };
  return { fields: expandReferences({ fields: secret.fields, references }), references };
}

/** Reports whether a field is a URL or a connection string with a password. */
export function containsPassword(value: unknown): boolean {
  return typeof value === 'string' && listPasswords(value).some(({ start, end }) => end > start);
}

interface Source {
  readonly name: string;
  /** True if fields with the same old value end with different ones. */
  readonly isAmbiguous: boolean;
  readonly extension: Extension | undefined;
}

/** Returns the changed fields by their old values. */
function indexChangedFields(before: Fields, after: Fields): ReadonlyMap<string, Source> {
  const named = Object.entries(before).flatMap(([name, value]) => {
    const text = toText(value);
    return text === '' ? [] : { name, text };
  });
  const sources = new Map<string, Source>();
  for (const [text, fields] of Map.groupBy(named, (one) => one.text)) {
    const isShort = text.length < longValueLengthMin;
    const names = fields.map(({ name }) => name);
    const remaining = (isShort ? selectPossiblePasswords(names, text) : names).filter((name) =>
      Object.hasOwn(after, name),
    );
    const changed = remaining.filter((name) => toText(after[name]) !== text);
    const [first] = changed;
    if (first === undefined) continue;
    // An unchanged field with a long value is itself a copy. One with a short value may be the source instead.
    const isAmbiguous = (isShort ? remaining : changed).some((name) => after[name] !== after[first]);
    sources.set(text, {
      name: first,
      isAmbiguous,
      extension: isShort ? undefined : findExtension(text, toText(after[first])),
    });
  }
  return sources;
}

/**
 * Of the fields that have a short value, returns those that a password could be a copy of. A password can equal a
 * user's or a database's name, as with `postgres`, and a setting such as `usePassword=true` has no password.
 */
function selectPossiblePasswords(names: readonly string[], value: string): readonly string[] {
  if (/^(?:true|false)$/i.test(value)) return [];
  const possible = names.filter(
    (name) => !/(?:user|name|host|port|(?<![a-z])db|database|schema)$/i.test(name) || isPassword(name),
  );
  return possible.some(isPassword) ? possible.filter(isPassword) : possible;
}

function isPassword(name: string): boolean {
  return /pass|pwd/i.test(name);
}

function toText(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

/** Of copies that overlap, the first and longest counts. */
function describeCopy(field: string, text: string, copies: readonly (Span & Source)[]): StaleCopy {
  const texts: string[] = [];
  const references: Reference[] = [];
  const oldValues = new Map<string, string>();
  let canFollow = true;
  let offset = 0;
  for (const { start, end, value, name, isAmbiguous } of copies.toSorted(
    (a, b) => a.start - b.start || b.end - a.end,
  )) {
    if (start < offset) continue;
    texts.push(text.slice(offset, start));
    references.push({ name, filter: undefined, fallback: undefined });
    if (!oldValues.has(name)) canFollow &&= !isAmbiguous && /^[A-Za-z_]\w*$/.test(name);
    oldValues.set(name, value);
    offset = end;
  }
  const template = markUrlText({ texts: [...texts, text.slice(offset)], references }, (name) => oldValues.get(name));
  return { field, sources: [...oldValues.keys()], template: canFollow ? formatTemplate(template) : undefined };
}
