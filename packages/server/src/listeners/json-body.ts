import { isUtf8 } from 'node:buffer';
import { LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { parseExactJson } from '@lockstep/contract/json';
import type { ApiRequest, RequestFields } from '../request/api-request.ts';

/** Maximum JSON nesting depth. V8 can parse deeper than it can stringify, and Vault clients never exceed 10. */
export const jsonDepthMax = 64;
/** Maximum number of JSON tokens in a request body. It limits parsing time to about 3 ms. */
export const jsonTokensMax: number = 32 * 1024;
/**
 * Maximum number of numeric literals in a request body that must be kept as text to preserve their format, such as
 * `1.10`. Each costs as much to parse as 20 ordinary JSON tokens.
 */
const verbatimJsonNumbersPerBodyMax = 4 * 1024;
/**
 * Limits of a combined request: its items, its bytes, and the values of all fields.
 * With them, its audit lines hash each value separately and fit in a datagram.
 */
const combinedItemsMax = 32;
const combinedBytesMax = 8 * 1024;
const combinedValuesMax = 192;

/**
 * Parses an untrusted JSON object. The bytes are scanned first, because a crafted megabyte blocks `JSON.parse` for
 * hundreds of milliseconds. The last duplicate key wins, and `null` is treated as an empty object.
 *
 * @param target - The request, if `bytes` is its whole body. A request for certificates may then be an array of
 *   objects.
 * @throws {LockstepError} `invalid-input` for malformed JSON, exceeded limits or prototype-polluting keys.
 */
export function parseJsonObject(bytes: Buffer, target?: Pick<ApiRequest, 'operation' | 'path'>): RequestFields {
  if (!isUtf8(bytes)) throwInvalidBody('is not UTF-8');
  const found = scanJson(bytes, { byteReads: 0 });
  const value = parse(bytes);
  if (value === null) return { data: {} };
  if (found.isSuspicious) rejectForbiddenKeys(value);
  if (Array.isArray(value) && target?.operation === 'write' && /\/issue\/[^/]+$/.test(target.path))
    return parseCombinedItems(value, bytes.length, found);
  if (!isObject(value)) return throwInvalidBody('must be a JSON object');
  if (!found.hasInexactNumbers) return { data: value };
  const data = found.roundedNumbers.length === 0 ? value : JSON.parse(quoteRanges(bytes, found.roundedNumbers));
  const text = bytes.toString('utf8');
  let exactData: RequestFields['data'] | undefined;
  return { data, readExactData: () => (exactData ??= parseExactJson(text) as RequestFields['data']) };
}

function parseCombinedItems(items: readonly unknown[], byteCount: number, found: JsonScan): RequestFields {
  if (items.length === 0 || items.length > combinedItemsMax || byteCount > combinedBytesMax || !items.every(isObject))
    return throwInvalidBody(
      `must be a JSON object, or an array of 1 to ${combinedItemsMax} objects in ${combinedBytesMax} bytes`,
    );
  const values = items.flatMap((item) => Object.values(item).flat());
  if (values.length > combinedValuesMax || found.hasInexactNumbers || values.some((one) => typeof one === 'object'))
    throwInvalidBody(
      `is an array, so its fields can hold only ${combinedValuesMax} strings, booleans and plain numbers`,
    );
  return { data: { requests: items }, items };
}

type ByteRange = readonly [start: number, end: number];

/** Decodes `bytes`, and puts each of the ascending `ranges` in double quotes. */
function quoteRanges(bytes: Buffer, ranges: readonly ByteRange[]): string {
  return [0, ...ranges.flat()]
    .map((start, index, offsets) => bytes.toString('utf8', start, offsets[index + 1]))
    .join('"');
}

function throwInvalidBody(rule: string): never {
  throw new LockstepError('invalid-input', `request body ${rule}`);
}

function parse(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch (error) {
    // The parser's message quotes the body, which may contain a secret. Report only the position and drop the cause.
    const position = error instanceof Error ? / at position (\d+)/.exec(error.message)?.[1] : undefined;
    return throwInvalidBody(
      position === undefined ? 'is not valid JSON' : `is not valid JSON (at character ${position})`,
    );
  }
}

const quote = 0x22;
const backslash = 0x5c;

/** Machine-independent cost of a JSON scan, counted in byte reads. */
export interface JsonScanCost {
  byteReads: number;
}

interface JsonScan {
  /** Whether any string could be a prototype-polluting key. */
  readonly isSuspicious: boolean;
  /** Whether any number would change, in value or in format, if it were parsed as a double and printed again. */
  readonly hasInexactNumbers: boolean;
  /** Positions of the numbers that a double cannot represent exactly. */
  readonly roundedNumbers: readonly ByteRange[];
}

/** Enforces the limits on depth, tokens and digits. Reads each byte at most `jsonScanPassesMax` times. */
export function scanJson(bytes: Buffer, cost: JsonScanCost): JsonScan {
  let depth = 0;
  let tokens = 0;
  let isSuspicious = false;
  let inexactNumbers = 0;
  const roundedNumbers: ByteRange[] = [];
  const hasEscapes = bytes.includes(backslash);
  let at = 0;
  while (at < bytes.length) {
    const byte = bytes[at] ?? 0;
    cost.byteReads += 1;
    if (byte === quote) {
      const end = findStringEnd(bytes, at + 1, cost);
      isSuspicious ||= mayBeForbiddenKey(bytes, { start: at + 1, end, hasEscapes });
      at = end + 1;
      tokens += 1;
    } else if (byte === 0x7b || byte === 0x5b) {
      depth += 1;
      tokens += 1;
      if (depth > jsonDepthMax) throwInvalidBody(`nests deeper than ${jsonDepthMax} levels`);
      at += 1;
    } else if (byte === 0x7d || byte === 0x5d) {
      depth -= 1;
      at += 1;
    } else if (byte <= 0x20 || byte === 0x2c || byte === 0x3a) at += 1;
    else {
      const end = findLiteralEnd(bytes, at);
      cost.byteReads += end - at;
      if (byte === 0x2d || (byte >= 0x30 && byte <= 0x39)) {
        const kind = classifyNumber(bytes.toString('latin1', at, end));
        if (kind !== 'exact') inexactNumbers += 1;
        if (kind === 'rounded') roundedNumbers.push([at, end]);
      }
      at = end;
      tokens += 1;
    }
    if (tokens > jsonTokensMax) throwInvalidBody(`holds more than ${jsonTokensMax} values`);
    if (inexactNumbers > verbatimJsonNumbersPerBodyMax)
      throwInvalidBody(
        `has more than ${verbatimJsonNumbersPerBodyMax} numbers that a double would change; send them as strings`,
      );
  }
  return { isSuspicious, hasInexactNumbers: inexactNumbers > 0, roundedNumbers };
}

function findStringEnd(bytes: Buffer, start: number, cost: JsonScanCost): number {
  for (let at = start; ; at++) {
    const found = bytes.indexOf(quote, at);
    const end = found < 0 ? bytes.length : found;
    cost.byteReads += end - at;
    if (found < 0) return end;
    let escapes = 0;
    while (bytes[end - 1 - escapes] === backslash && end - 1 - escapes >= start) escapes += 1;
    cost.byteReads += escapes + 1;
    if (escapes % 2 === 0) return end;
    at = end;
  }
}

function findLiteralEnd(bytes: Buffer, start: number): number {
  let at = start + 1;
  while (at < bytes.length) {
    const byte = bytes[at] ?? 0;
    if (byte <= 0x20 || byte === 0x2c || byte === 0x3a || byte === quote) break;
    if (byte === 0x7b || byte === 0x7d || byte === 0x5b || byte === 0x5d) break;
    at += 1;
  }
  return at;
}

/** Numbers with up to 15 digits and no exponent always keep their value in a double. */
const digitsAlwaysExact = 15;
/** Maximum length of a number literal. No double needs more digits. */
const digitsMax = 400;

/** Returns how conversion to a double changes a number. Malformed numbers are left for the parser to reject. */
function classifyNumber(text: string): 'exact' | 'respelled' | 'rounded' {
  if (text.length > digitsMax) throwInvalidBody('has a number with too many digits');
  const printed = String(Number(text));
  if (printed === text) return 'exact';
  if (text.length <= digitsAlwaysExact && !/e/i.test(text)) return 'respelled';
  return normalizeDecimal(text) === normalizeDecimal(printed) ? 'respelled' : 'rounded';
}

/** Returns a number's canonical form (significant digits and exponent), or undefined if it is malformed. */
function normalizeDecimal(text: string): string | undefined {
  const [, whole = '', fraction = '', exponent = '0'] = /^-?(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text) ?? [];
  if (whole === '') return undefined;
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits === '') return '0';
  return `${digits.replace(/(?<!0)0+$/, '')}e${Number(exponent) - fraction.length + digits.length}`;
}

const protoKey = '__proto__';
const constructorKey = 'constructor';

function mayBeForbiddenKey(
  bytes: Buffer,
  { start, end, hasEscapes }: { readonly start: number; readonly end: number; readonly hasEscapes: boolean },
): boolean {
  const length = end - start;
  if (length < protoKey.length) return false;
  if (length === protoKey.length && bytes[start] === 0x5f) return bytes.toString('latin1', start, end) === protoKey;
  if (length === constructorKey.length && bytes[start] === 0x63)
    return bytes.toString('latin1', start, end) === constructorKey;
  // A forbidden key may be hidden behind JSON escapes, which take up to six bytes per character.
  return hasEscapes && length <= constructorKey.length * 6 && bytes.subarray(start, end).includes(backslash);
}

/** Rejects the keys used for prototype pollution, `__proto__` and `constructor.prototype`, at any depth. */
function rejectForbiddenKeys(value: unknown): void {
  if (Array.isArray(value)) for (const element of value) rejectForbiddenKeys(element);
  if (!isObject(value)) return;
  for (const [key, member] of Object.entries(value)) {
    if (key === protoKey) throwInvalidBody('has the forbidden key "__proto__"');
    if (key === constructorKey && isObject(member) && Object.hasOwn(member, 'prototype'))
      throwInvalidBody('has the forbidden key "constructor.prototype"');
    rejectForbiddenKeys(member);
  }
}
