import { createHash, randomUUID } from 'node:crypto';
import { matchesGlob } from '@lockstep/contract/glob';
import { formatGoTime } from './go-time.ts';
import { formatPrintf } from './printf.ts';
import {
  checkOutputLength,
  formatValue,
  fromByteString,
  requireString,
  throwTemplateError,
  toByteString,
  type Value,
} from './values.ts';

/** Maximum length argument of the `random` template function. */
const templateRandomStringLengthMax = 256;

export interface TemplateFunctionContext {
  /** Generates a random alphanumeric string. */
  readonly randomString: (length: number) => string;
  readonly nowMs: number;
}

/** Calls a function of Go's text/template or of Vault. Throws `invalid-input` for invalid arguments. */
export function callFunction(name: string, values: readonly Value[], context: TemplateFunctionContext): Value {
  const [min, max, run] = requireFunction(name);
  if (values.length < min || values.length > max) {
    const count = min === max ? min : values.length < min ? `at least ${min}` : `at most ${max}`;
    throwTemplateError(`${name} takes ${count} arguments, and got ${values.length}`);
  }
  const value = run(values, context);
  checkOutputLength(name, formatValue(value).length);
  return value;
}

export function requireFunction(name: string): TemplateFunction {
  return (
    (Object.hasOwn(functions, name) ? functions[name] : undefined) ??
    throwTemplateError(`function "${name}" not defined`)
  );
}

type TemplateFunction = readonly [
  argumentsMin: number,
  argumentsMax: number,
  run: (values: readonly Value[], context: TemplateFunctionContext) => Value,
];

const functions: { readonly [name: string]: TemplateFunction } = {
  // Functions of Vault and OpenBao.
  random: [1, 1, ([length], { randomString }) => randomString(parseLength(length, templateRandomStringLengthMax))],
  truncate: [2, 2, ([length, text]) => requireString(text).slice(0, parseLength(length))],
  truncate_sha256: [2, 2, ([length, text]) => truncateWithHash(requireString(text), parseLength(length))],
  uppercase: defineStringFunction((text) => toByteString(fromByteString(text).toUpperCase())),
  lowercase: defineStringFunction((text) => toByteString(fromByteString(text).toLowerCase())),
  replace: [3, 3, ([from, to, text]) => requireString(text).replaceAll(requireString(from), () => requireString(to))],
  sha256: defineStringFunction(sha256),
  base64: defineStringFunction((text) => Buffer.from(text, 'latin1').toString('base64')),
  hex: defineStringFunction(encodeHex),
  decode_base64: defineStringFunction((text) => decode(text, 'base64')),
  decode_hex: defineStringFunction((text) => decode(text.toLowerCase(), 'hex')),
  glob: [2, 2, ([pattern, text]) => matchesGlob(requireString(pattern), requireString(text))],
  unix_time: [0, 0, (_, { nowMs }) => String(Math.floor(nowMs / 1_000))],
  unix_time_millis: [0, 0, (_, { nowMs }) => String(nowMs)],
  timestamp: [1, 1, ([layout], { nowMs }) => formatGoTime(requireString(layout), new Date(nowMs))],
  uuid: [0, 0, () => randomUUID()],
  // Built-in functions of Go's text/template.
  not: [1, 1, ([value]) => !value],
  eq: [2, Infinity, ([first, ...others]) => others.some((other) => compare(first, other) === 0)],
  ne: [2, 2, ([one, other]) => compare(one, other) !== 0],
  lt: [2, 2, ([one, other]) => compare(one, other) < 0],
  le: [2, 2, ([one, other]) => compare(one, other) <= 0],
  gt: [2, 2, ([one, other]) => compare(one, other) > 0],
  ge: [2, 2, ([one, other]) => compare(one, other) >= 0],
  len: defineStringFunction((text) => text.length),
  index: [
    2,
    2,
    ([text, index]) => slice(requireString(text), index).codePointAt(0) ?? throwTemplateError('index out of range'),
  ],
  slice: [1, 3, ([text, start, end]) => slice(requireString(text), start, end)],
  print: [0, Infinity, print],
  println: [0, Infinity, (values) => `${values.map(formatValue).join(' ')}\n`],
  printf: [1, Infinity, ([format, ...values]) => formatPrintf(requireString(format), values)],
  urlquery: defineEscaper(/[^\w.~-]/g, { ' ': '+' }, '%'),
  html: defineEscaper(/["'&<>]/g, { '"': '&#34;', "'": '&#39;', '&': '&amp;', '<': '&lt;', '>': '&gt;' }, ''),
  js: defineEscaper(/["'\\&<>=]|[^ -\u00FF]/g, { '"': '\\"', "'": "\\'", '\\': '\\\\' }, '\\u00'),
};

function defineStringFunction(run: (text: string) => Value): TemplateFunction {
  return [1, 1, ([text]) => run(requireString(text))];
}

/** Defines a function that replaces each `special` byte with its entry in `escapes`, or else with its hex code. */
function defineEscaper(
  special: RegExp,
  escapes: { readonly [byte: string]: string },
  hexPrefix: string,
): TemplateFunction {
  const escape = (byte: string): string => escapes[byte] ?? hexPrefix + encodeHex(byte).toUpperCase();
  return [0, Infinity, (values) => print(values).replace(special, escape)];
}

function parseLength(value: Value | undefined, max = Number.MAX_SAFE_INTEGER): number {
  if (typeof value === 'number' && value >= 1 && value <= max) return value;
  return throwTemplateError(`"${formatValue(value ?? '')}" is not a valid length`);
}

function sha256(text: string): string {
  return createHash('sha256').update(text, 'latin1').digest('hex');
}

function encodeHex(text: string): string {
  return Buffer.from(text, 'latin1').toString('hex');
}

function decode(text: string, encoding: 'hex' | 'base64'): string {
  const bytes = Buffer.from(text, encoding);
  return bytes.toString(encoding) === text ? bytes.toString('latin1') : throwTemplateError(`invalid ${encoding}`);
}

/**
 * Truncates text to `length`. The last eight characters of the result are a hash of the removed text, to keep different
 * inputs distinct.
 */
function truncateWithHash(text: string, length: number): string {
  if (length < 9) return throwTemplateError('truncate_sha256 needs a length of 9 or more');
  if (text.length <= length) return text;
  return text.slice(0, length - 8) + sha256(text.slice(length - 8)).slice(0, 8);
}

function compare(one: Value = '', other: Value = ''): number {
  if (typeof one !== typeof other) throwTemplateError('incompatible types for comparison');
  return Number(one > other) - Number(one < other);
}

function slice(text: string, start: Value = 0, end: Value = text.length): string {
  if (typeof start !== 'number' || typeof end !== 'number' || start < 0 || start > end || end > text.length)
    throwTemplateError('index out of range');
  return text.slice(start, end);
}

/** Like Go's `fmt.Sprint`, puts a space between two values if neither is a string. */
function print(values: readonly Value[]): string {
  const isSpaced = (index: number): boolean =>
    index > 0 && typeof values[index - 1] !== 'string' && typeof values[index] !== 'string';
  return values.map((value, index) => (isSpaced(index) ? ' ' : '') + formatValue(value)).join('');
}
