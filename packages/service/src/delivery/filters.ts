// The filters of templates. They replace all of Liquid's own, which accept a missing value and escape for HTML.
import { isUtf8 } from 'node:buffer';
import { toValue } from 'liquidjs';
import { quoteForShell } from './shell-syntax.ts';
import { indentWidthMax } from './limits.ts';
import { TemplateError } from './template-error.ts';

/** The number of declared parameters, after the value, is the number of arguments that a template must give. */
type Filter = (value: unknown, argument: unknown) => unknown;

export const filters: ReadonlyMap<string, Filter> = new Map<string, Filter>([
  ['default', (value, fallback) => ((toValue(value) ?? '') === '' ? fallback : value)],
  ['json', (value) => toJson(value)],
  ['yaml', (value) => toJson(value).replace(/[^ -~]/gu, escapeForYaml)],
  ['properties', (value) => toText(value).replace(/[^!-~]|[\\=:#!]/g, escapeForProperties)],
  ['url_encode', (value) => encodeURIComponent(toText(value)).replace(/[!'()*]/g, (one) => `%${toHex(one, 2)}`)],
  ['shell', (value) => quoteForShell(toText(value)) || "''"],
  ['base64_encode', (value) => (Buffer.isBuffer(value) ? value : Buffer.from(toText(value))).toString('base64')],
  ['base64_decode', (value) => decodeBase64(toText(value))],
  ['indent', (value, width) => indent(toText(value), width)],
  ['strip', (value) => toText(value).trim()],
  ['upcase', (value) => toText(value).toUpperCase()],
  ['downcase', (value) => toText(value).toLowerCase()],
]);

/** The filters that take far longer to replace a character than to copy it. */
export const escapingFilters: ReadonlySet<string> = new Set(['yaml', 'properties', 'url_encode', 'shell', 'indent']);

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

const toHex = (character: string, digits: number): string =>
  (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(digits, '0');

/** JSON is valid YAML, except that YAML forbids or folds some characters, and has no surrogate pairs (YAML 1.2, section 5). */
function escapeForYaml(character: string): string {
  return character.length === 1 ? `\\u${toHex(character, 4)}` : `\\U${toHex(character, 8)}`;
}

/** The result is valid as a key and as a value of `java.util.Properties`, in ISO 8859-1 and in UTF-8. */
function escapeForProperties(character: string): string {
  if (character === '\n') return '\\n';
  return character >= ' ' && character <= '~' ? `\\${character}` : `\\u${toHex(character, 4)}`;
}

/** Accepts both alphabets of RFC 4648, with line breaks and without padding. Returns bytes only if they are not UTF-8. */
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
