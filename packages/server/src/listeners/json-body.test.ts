import { parseExactJson } from '@lockstep/contract/json';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LockstepError } from '@lockstep/contract/errors';
import { parseJsonObject, scanJson, jsonDepthMax, jsonTokensMax } from './json-body.ts';
import { jsonScanPassesMax } from './limits.ts';

const parse = (text: string): unknown => parseJsonObject(Buffer.from(text)).data;
const buildNested = (depth: number): string => `${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`;

describe('invalid bodies', () => {
  test.each([
    ['{"a":', 'is not valid JSON'],
    ['{"a":1,}', 'is not valid JSON (at character 7)'],
    ["{'a':1}", 'is not valid JSON (at character 1)'],
    ['{"a":1} // x', 'is not valid JSON'],
    ['{"a":NaN}', 'is not valid JSON'],
    ['{"a":Infinity}', 'is not valid JSON'],
    ['{"a":"unfinished', 'is not valid JSON'],
    ['\ufeff{"a":1}', 'is not valid JSON'],
    ['[1,2]', 'must be a JSON object'],
    ['"text"', 'must be a JSON object'],
    ['{"__proto__":{"root":true}}', 'has the forbidden key "__proto__"'],
    ['{"a":[{"b":{"__proto__":1}}]}', 'has the forbidden key "__proto__"'],
    ['{"\\u005f_proto__":1}', 'has the forbidden key "__proto__"'],
    ['{"a":{"constructor":{"prototype":{}}}}', 'has the forbidden key "constructor.prototype"'],
    ['{9007199254740993:1}', 'is not valid JSON'],
    ['{"n":09007199254740993}', 'is not valid JSON'],
    [`{"n":0.${'1'.repeat(500)}}`, 'has a number with too many digits'],
  ])('%s: %s', (text, message) => {
    expect(() => parse(text)).toThrow(`request body ${message}`);
  });

  test('rejects invalid UTF-8', () => {
    expect(() => parseJsonObject(Buffer.from([0x7b, 0x22, 0xff, 0x22, 0x3a, 0x31, 0x7d]))).toThrow('is not UTF-8');
  });

  test('a parse error never quotes the body', () => {
    const message = (() => {
      try {
        parse('{"password": hunter2}');
      } catch (error) {
        return String(error) + JSON.stringify(error);
      }
      return '';
    })();
    expect(message).toContain('not valid JSON');
    expect(message).not.toContain('hunter2');
  });
});

describe('numbers round-trip exactly', () => {
  test.each([
    ['9007199254740991', 9_007_199_254_740_991],
    ['9007199254740992.000', 9_007_199_254_740_992],
    ['0.000000000000000000000100', 1e-22],
    ['-1.50E+3', -1500],
    ['0e999', 0],
    ['-0.0000000000000000', -0],
  ])('%s', (text, value) => expect(parse(`{"n":${text}}`)).toEqual({ n: value }));

  test.each([
    '9007199254740993',
    '-12345678901234567890',
    '1e309',
    '9007199254740993.0',
    '0.1234567890123456789',
    '1e-400',
    '90071992547409930e-1',
  ])('passes %s as a string instead of rounding it', (n) =>
    expect(parse(`{"é":${n},"a":[1,${n}]}`)).toEqual({ é: n, a: [1, n] }),
  );

  test('reproduces any number literal, also after duplicate keys and non-ASCII text', async () => {
    const literal = fc.stringMatching(/^-?(0|[1-9]\d{0,22})(\.\d{1,22})?([eE][+-]?\d{1,3})?$/);
    await fc.assert(
      fc.property(literal, literal, (a, b) => {
        const { data, readExactData } = parseJsonObject(Buffer.from(`{"€":[${b}],"€":[ ${a} ],"b":1.0,"b":\n${b}}`));
        expect(JSON.stringify(readExactData?.() ?? data)).toBe(`{"€":[${a}],"b":${b}}`);
        expect(JSON.stringify(parseExactJson(`[ ${a}\n]`))).toBe(`[${a}]`);
      }),
      { numRuns: 1_000 },
    );
  });

  test('accepts every finite double', async () => {
    await fc.assert(
      fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (n) => {
        // String conversion drops the sign of -0.
        const text = Object.is(n, -0) ? '-0' : String(n);
        expect(parse(`{"n":${text}}`)).toEqual({ n });
      }),
    );
  });
});

describe('bounds', () => {
  test('depth', () => {
    expect(parse(buildNested(jsonDepthMax))).toBeDefined();
    expect(() => parse(buildNested(jsonDepthMax + 1))).toThrow(`nests deeper than ${jsonDepthMax} levels`);
  });

  test('inexact numbers', () => {
    expect(parse(`{"a":[${'1.0,'.repeat(4096)}1]}`)).toBeDefined();
    expect(() => parse(`{"a":[${'1.0,'.repeat(4097)}1]}`)).toThrow('more than 4096 numbers');
  });

  test('values', () => {
    const list = (length: number): string => `{"a":[${Array.from({ length }, () => 1).join(',')}]}`;
    expect(parse(list(jsonTokensMax - 3))).toBeDefined();
    expect(() => parse(list(jsonTokensMax - 2))).toThrow(`holds more than ${jsonTokensMax} values`);
  });

  test.each([
    ['brackets', '['.repeat(1 << 20)],
    ['empty objects', `[${'{},'.repeat(340_000)}{}]`],
    ['numbers', `[${'1,'.repeat(500_000)}1]`],
    ['strings', `[${'"",'.repeat(340_000)}""]`],
    ['escaped quotes', `["${'\\"'.repeat(500_000)}"]`],
    ['backslashes', `["${'\\\\'.repeat(500_000)}"]`],
    ['nested objects', '{"a":'.repeat(200_000)],
  ])('rejects a megabyte of %s in linear time', (_name, text) => {
    const bytes = Buffer.from(text);
    expect(() => parseJsonObject(bytes)).toThrow('request body');
    expect(countByteReads(bytes)).toBeGreaterThan(jsonDepthMax);
    expect(countByteReads(bytes)).toBeLessThanOrEqual(bytes.length * jsonScanPassesMax);
  });

  test('scans arbitrary input in linear time', async () => {
    const pieces = fc.constantFrom('"', '\\', '{', '}', '[', ',', ':', '1', 'a', ' ', '\\"', '"x":');
    await fc.assert(
      fc.property(fc.array(pieces, { maxLength: 400 }), (parts) => {
        const bytes = Buffer.from(parts.join(''));
        expect(countByteReads(bytes)).toBeLessThanOrEqual(bytes.length * jsonScanPassesMax);
      }),
      { numRuns: 2_000 },
    );
  });
});

/** Returns the number of byte reads in a scan, even if the scan throws. */
function countByteReads(bytes: Buffer): number {
  const cost = { byteReads: 0 };
  try {
    scanJson(bytes, cost);
  } catch (error) {
    expect(error).toBeInstanceOf(LockstepError);
  }
  return cost.byteReads;
}

test('accepts harmless constructor and prototype keys', () => {
  expect(parse(' {"constructor":"x","prototype":1,"a":{"constructor":{"b":1}}} ')).toEqual({
    constructor: 'x',
    prototype: 1,
    a: { constructor: { b: 1 } },
  });
});

test('treats null as an empty object and keeps the last duplicate key', () => {
  expect(parse('null')).toEqual({});
  expect(parse('{"a":1,"a":2}')).toEqual({ a: 2 });
});

test('agrees with JSON.parse on any object that round-trips', async () => {
  await fc.assert(
    fc.property(fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 5 })), (value) => {
      const text = JSON.stringify(value);
      fc.pre(!text.includes('__proto__') && !text.includes('constructor'));
      const unsafe = /(?<![\d.e+-])-?\d{16,}(?![\d.e])/i.test(text);
      if (!unsafe) expect(parse(text)).toEqual(JSON.parse(text));
    }),
    { numRuns: 300 },
  );
});
