// The template of a KV field that refers to other fields of its secret, such as `postgres://app:${PASSWORD}@db`.
// Templates are stored, so later releases must accept this syntax. The console runs this code in a browser.
import { encodeUrlComponent, fillsSeveralParts, listUrlParts } from './base/url-parts.ts';
import { encodeForPlace, listValuePlaces, type ValuePlace } from './value-places.ts';

/** One `${NAME}`, with an optional `|FILTER` and then an optional `:-default`. */
export interface Reference {
  readonly name: string;
  readonly filter: string | undefined;
  /** Replaces a missing or empty value, as in a shell. */
  readonly fallback: string | undefined;
}

export interface Template {
  /** The text before, between and after the references. */
  readonly texts: readonly string[];
  readonly references: readonly Reference[];
}

/** A problem completes a sentence that starts with the field's name. It quotes no value. */
export type Expansion =
  | { readonly kind: 'expanded'; readonly value: string }
  | { readonly kind: 'refused'; readonly problem: string }
  | { readonly kind: 'too-long' };

export const unknownExpressionProblem = 'has an expression other than ${NAME} or ${NAME:-default}';

const tokenPattern = /\$(?:\$|\{(?:([A-Za-z_]\w*)(?:\|(url_encode|raw))?(?::-([^${}]*))?\})?)/g;

/** Parses a template, in which `$$` is a dollar sign. Returns undefined if a `${` starts no reference. */
export function parseTemplate(source: string): Template | undefined {
  const texts: string[] = [];
  const references: Reference[] = [];
  let text = '';
  let offset = 0;
  for (const match of source.matchAll(tokenPattern)) {
    const [token, name, filter, fallback] = match;
    text += source.slice(offset, match.index);
    offset = match.index + token.length;
    if (token === '$$') {
      text += '$';
      continue;
    }
    if (name === undefined) return undefined;
    texts.push(text);
    references.push({ name, filter, fallback });
    text = '';
  }
  return { texts: [...texts, text + source.slice(offset)], references };
}

/** Reverses {@link parseTemplate}. */
export function formatTemplate({ texts, references }: Template): string {
  return texts.map((text, at) => text.replaceAll('$', () => '$$') + formatReference(references[at])).join('');
}

export function formatReference(reference: Reference | undefined): string {
  if (reference === undefined) return '';
  const { name, filter, fallback } = reference;
  return `\${${name}${filter === undefined ? '' : `|${filter}`}${fallback === undefined ? '' : `:-${fallback}`}}`;
}

/**
 * Replaces each reference with its value, which is never expanded itself. A value without a filter cannot change the
 * structure of a URL or a connection string.
 *
 * @param findValue - Returns undefined for a missing field.
 * @param lengthMax - Bounds the result, and with it the work.
 */
export function expandTemplate(template: Template, findValue: (name: string) => unknown, lengthMax: number): Expansion {
  const { texts, references } = template;
  const places = listValuePlaces(texts, 'anywhere');
  let value = texts[0] ?? '';
  for (const [at, reference] of references.entries()) {
    const inserted = expandReference(reference, findValue(reference.name), places[at], lengthMax - value.length);
    if (inserted.kind !== 'expanded') return inserted;
    value += inserted.value + (texts[at + 1] ?? '');
  }
  return value.length > lengthMax ? { kind: 'too-long' } : { kind: 'expanded', value };
}

/**
 * Adds the filter `raw` to each reference whose present value fills several parts of a URL, as `${PREFIX}` does in
 * `https://host/${PREFIX}` if it is `api/v1`. The author of a `.env` file has seen that value, and meant it so.
 */
export function markUrlText(template: Template, findValue: (name: string) => string | undefined): Template {
  const parts = listUrlParts(template.texts);
  const references = template.references.map((reference, at) => {
    const part = reference.filter === undefined ? parts[at] : undefined;
    const isUrlText = part !== undefined && fillsSeveralParts(findValue(reference.name) ?? '', part);
    return isUrlText ? { ...reference, filter: 'raw' } : reference;
  });
  return { ...template, references };
}

/** Names a field that does not exist. Text that does not look like a variable's name may be part of a password. */
export function describeMissingName(name: string): string {
  return /^[A-Z][A-Z\d_]+$/.test(name) ? name : 'a variable';
}

function expandReference(
  reference: Reference,
  found: unknown,
  place: ValuePlace | undefined,
  lengthMax: number,
): Expansion {
  const { name, filter, fallback } = reference;
  const refuse = (problem: string): Expansion => ({ kind: 'refused', problem });
  const usesFallback = (found ?? '') === '' && fallback !== undefined;
  // A default is the author's own text. An empty one is checked, because an empty value can change a connection string.
  if (usesFallback && fallback !== '') return { kind: 'expanded', value: fallback };
  if (found === undefined && !usesFallback)
    return refuse(`refers to ${describeMissingName(name)}, which the secret does not have`);
  const text = usesFallback ? '' : formatScalar(found);
  if (text === undefined) return refuse(`refers to ${name}, which is not a string, a number or a boolean`);
  if (text.length > lengthMax) return { kind: 'too-long' };
  if (filter === 'raw') return { kind: 'expanded', value: text };
  if ((filter ?? place?.urlPart) !== undefined && !text.isWellFormed())
    return refuse(`has ${name} in a URL, and that value is not valid Unicode`);
  if (filter === 'url_encode') return { kind: 'expanded', value: encodeUrlComponent(text) };
  if (place === undefined) return { kind: 'expanded', value: text };

  const insertion = encodeForPlace(text, place);
  const rawAdvice = `\${${name}|raw} to insert it as it is`;
  switch (insertion.kind) {
    case 'text':
      return { kind: 'expanded', value: insertion.text };
    case 'ambiguous':
      return refuse(
        `has ${name} in a URL, where that value is ambiguous: write \${${name}|url_encode} to percent-encode it, or ${rawAdvice}`,
      );
    case 'refused':
      return refuse(`has ${name} in ${insertion.within}, where that value ${insertion.problem}, or write ${rawAdvice}`);
    default:
      return insertion satisfies never;
  }
}

function formatScalar(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  const json = JSON.stringify(value);
  return /^[[{n]/.test(json) ? undefined : json;
}
