// The filters of templates. They replace all of Liquid's own, which accept a missing value.
import { isUtf8 } from 'node:buffer';
import { encodeUrlComponent } from '@lockstep/contract/url-parts';
import { toValue } from 'liquidjs';
import { quoteForShell } from './shell-syntax.ts';
import { TemplateError } from './template-error.ts';

/** Maximum argument of the filter `indent`, which multiplies the size of a text of empty lines. */
const indentWidthMax = 32;

/** The number of declared parameters, after the value, is the number of arguments that a template must give. */
type Filter = (value: unknown, first: unknown, second: unknown) => unknown;

export const filters: ReadonlyMap<string, Filter> = new Map<string, Filter>([
  ['default', (value, fallback) => ((toValue(value) ?? '') === '' ? fallback : value)],
  ['json', (value) => toJson(value)],
  ['yaml', (value) => toJson(value).replace(/[^ -~]/gu, escapeForYaml)],
  ['properties', (value) => toText(value).replace(/[^!-~]|[\\=:#!]/g, escapeForProperties)],
  ['url_encode', (value) => encodeUrlComponent(toText(value))],
  ['raw', (value) => toText(value)],
  ['shell', (value) => quoteForShell(toText(value)) || "''"],
  ['base64_encode', (value) => (Buffer.isBuffer(value) ? value : Buffer.from(toText(value))).toString('base64')],
  ['base64_decode', (value) => decodeBase64(toText(value))],
  ['indent', (value, width) => indent(toText(value), width)],
  ['strip', (value) => toText(value).trim()],
  ['upcase', (value) => toText(value).toUpperCase()],
  ['downcase', (value) => toText(value).toLowerCase()],
  [
    'capitalize',
    (value) =>
      toText(value)
        .toLowerCase()
        .replace(/^./u, (first) => first.toUpperCase()),
  ],
  ['lstrip', (value) => toText(value).trimStart()],
  ['rstrip', (value) => toText(value).trimEnd()],
  ['strip_newlines', (value) => toText(value).replace(/[\r\n]+/g, '')],
  ['escape', (value) => toText(value).replace(/[&<>"'\t\n\r]/g, escapeForXml)],
  ['escape_once', (value) => toText(value).replace(/[<>"']|&(?!#?\w{1,32};)/g, escapeForXml)],
  ['url_decode', (value) => decodeURIComponent(toText(value).replaceAll('+', ' '))],
  ['append', (value, suffix) => toText(value) + toText(suffix)],
  ['prepend', (value, prefix) => toText(prefix) + toText(value)],
  ['replace', (value, search, text) => split(value, search).join(toText(text))],
  ['replace_first', (value, search, text) => replaceOne('indexOf', value, search, text)],
  ['replace_last', (value, search, text) => replaceOne('lastIndexOf', value, search, text)],
  ['remove', (value, search) => split(value, search).join('')],
  ['remove_first', (value, search) => replaceOne('indexOf', value, search, '')],
  ['remove_last', (value, search) => replaceOne('lastIndexOf', value, search, '')],
  ['split', (value, separator) => dropEmptyTail(split(value, separator))],
  ['join', (value, separator) => toList(value).map(toText).join(toText(separator))],
  ['first', (value) => toList(value).at(0)],
  ['last', (value) => toList(value).at(-1)],
  ['size', (value) => toSequence(value).length],
  [
    'slice',
    (value, start, length) =>
      toSequence(value)
        .slice(toInteger(start))
        .slice(0, Math.max(0, toInteger(length))),
  ],
  ['truncate', (value, length, ending) => truncate(toText(value), toInteger(length), toText(ending))],
]);

/** The filters whose last argument is optional, with its default. */
export const defaultArguments: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['join', ' '],
  ['slice', 1],
  ['truncate', '...'],
]);

/** Reports whether a filter searches its value for its first argument. */
export const isSearchingFilter = (name: string): boolean => /^(replace|remove|split)/.test(name);

/** Returns the number of characters that a filter would add by repeating an argument, without building the result. */
export function measureRepetition(name: string, [value, first, second]: readonly unknown[]): number {
  if (name === 'replace') return split(value, first).length * toText(second).length;
  return name === 'join' ? toList(value).length * toText(first).length : 0;
}

/** The filters that take far longer to replace a character than to copy it. */
export const escapingFilters: ReadonlySet<string> = new Set([
  'yaml',
  'properties',
  'url_encode',
  'url_decode',
  'shell',
  'indent',
  'escape',
  'escape_once',
]);

/**
 * Returns a string unchanged, and any other value as JSON.
 *
 * @throws {TemplateError} If the value is missing or binary.
 */
export function toText(value: unknown): string {
  const plain: unknown = toValue(value);
  return typeof plain === 'string' ? plain : toJson(plain);
}

function toJson(value: unknown): string {
  const plain: unknown = toValue(value);
  if (plain === null || plain === undefined) throw new TemplateError('a value is missing');
  if (Buffer.isBuffer(plain))
    throw new TemplateError('a decoded value is not UTF-8, so a filter cannot use it as text');
  return JSON.stringify(plain);
}

function toList(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new TemplateError('a filter needs a list');
  return value;
}

const toSequence = (value: unknown): string | readonly unknown[] => (typeof value === 'string' ? value : toList(value));

function toInteger(value: unknown): number {
  if (typeof value !== 'number' || !Number.isInteger(value)) throw new TemplateError('a filter needs a whole number');
  return value;
}

const split = (value: unknown, separator: unknown): readonly string[] => toText(value).split(toText(separator));
const dropEmptyTail = (parts: readonly string[]): readonly string[] => parts.slice(0, parts.findLastIndex(Boolean) + 1);

function replaceOne(find: 'indexOf' | 'lastIndexOf', ...values: readonly unknown[]): string {
  const [text = '', search = '', replacement = ''] = values.map(toText);
  const index = text[find](search);
  return index < 0 ? text : text.slice(0, index) + replacement + text.slice(index + search.length);
}

function truncate(text: string, length: number, ending: string): string {
  return text.length <= length ? text : text.slice(0, Math.max(0, length - ending.length)) + ending;
}

const escapeForXml = (character: string): string =>
  ({ '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' })[character] ?? `&#${character.codePointAt(0)};`;

const toHex = (character: string, digits: number): string =>
  (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(digits, '0');

/**
 * JSON is valid YAML, except that YAML forbids or folds some characters, and has no surrogate pairs (YAML 1.2,
 * section 5).
 */
function escapeForYaml(character: string): string {
  return character.length === 1 ? `\\u${toHex(character, 4)}` : `\\U${toHex(character, 8)}`;
}

/** The result is valid as a key and as a value of `java.util.Properties`, in ISO 8859-1 and in UTF-8. */
function escapeForProperties(character: string): string {
  if (character === '\n') return '\\n';
  return character >= ' ' && character <= '~' ? `\\${character}` : `\\u${toHex(character, 4)}`;
}

/**
 * Accepts both alphabets of RFC 4648, with line breaks and without padding. Returns bytes only if they are not UTF-8.
 */
function decodeBase64(text: string): string | Buffer {
  const compact = text.replace(/\s+/g, '').replace(/={1,2}$/, '');
  // `Buffer.from` skips what it cannot decode.
  if (/[^\w+/-]/.test(compact) || compact.length % 4 === 1) throw new TemplateError('a value is not base64');
  const bytes = Buffer.from(compact, 'base64');
  return isUtf8(bytes) ? bytes.toString() : bytes;
}

function indent(text: string, width: unknown): string {
  if (typeof width !== 'number' || !Number.isInteger(width) || width < 0 || width > indentWidthMax)
    throw new TemplateError(`indent needs a number from 0 to ${indentWidthMax}`);
  // Each of these characters ends a line in YAML 1.1, so the text after it could otherwise add a setting.
  return text.replace(/[\n\r\u0085\u2028\u2029](?=[^\n])/g, `$&${' '.repeat(width)}`);
}
