import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LockstepError } from '@lockstep/contract/errors';
import { parseHcl, hclNestingDepthMax } from './hcl.ts';

function refusalOf(text: string): string {
  try {
    parseHcl(text);
  } catch (error) {
    if (error instanceof LockstepError) return error.message;
    throw error;
  }
  return 'no error';
}

describe('syntax errors and their positions', () => {
  it.each([
    ['path "a" {', 'line 1, column 10: this block is not closed'],
    ['path "a" {\n  capabilities = ["read"\n}', 'line 3, column 1: "," or "]" must follow a list\'s element'],
    ['path "a" {\n  capabilities = ["read",', 'line 2, column 18: this list is not closed'],
    ['path "a" { x = "b\n" }', 'line 1, column 16: this string is not closed on its line'],
    ['path "a" { x = "\\q" }', 'line 1, column 16: this string has a control character or an unknown escape'],
    ['/* a', 'line 1, column 1: this comment is not closed'],
    ['x = <<EOT\na\nEOT', 'line 1, column 5: heredocs are not supported'],
    ["path 'a' {}", 'line 1, column 6: unexpected character "\'"'],
    ['path "a" {}\n\uFEFFpath "b" {}', 'line 2, column 1: unexpected invisible character U+FEFF'],
    ['path\u200B "a" {}', 'line 1, column 5: unexpected invisible character U+200B'],
    ['}', 'line 1, column 1: unmatched "}"'],
    ['path "a"', 'line 1, column 9: "=" or "{" must follow "path"'],
    ['path "a" = 1', 'line 1, column 1: "path" has more than one key before "="'],
    ['x = read', 'line 1, column 5: expected a value, found "read" (strings need double quotes)'],
    ['x =', 'line 1, column 4: expected a value, found end of input'],
    ['= 1', 'line 1, column 1: expected a key, found "="'],
    ['{"a": 1} {}', 'begins like JSON but is not valid JSON'],
    ['{"a": 1,}', 'begins like JSON but is not valid JSON'],
  ])('%j', (text, message) => {
    expect(refusalOf(text)).toBe(`policy: ${message}`);
  });

  it('rejects excessive nesting without a stack overflow', () => {
    const nested = (levels: number): string => `x = ${'['.repeat(levels)}${']'.repeat(levels)}`;
    expect(refusalOf(nested(hclNestingDepthMax))).toBe('no error');
    expect(refusalOf(nested(hclNestingDepthMax + 1))).toMatch(/nested deeper than 16 levels/);
    expect(refusalOf(nested(30_000))).toMatch(/nested deeper than 16 levels/);
  });

  it('either parses arbitrary input or throws a policy error', async () => {
    const piece = fc.constantFrom(
      'path',
      '"a"',
      '{',
      '}',
      '[',
      ']',
      '=',
      ',',
      ':',
      '"',
      '\\',
      '#',
      '/*',
      '*/',
      '\n',
      ' ',
      '1',
      'é',
      '\ud800',
    );
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.string(),
          fc.array(piece, { maxLength: 30 }).map((pieces) => pieces.join('')),
        ),
        (text) => {
          expect(refusalOf(text)).toMatch(/^(no error|policy: )/);
        },
      ),
    );
  });
});

describe('valid syntax', () => {
  it('parses three comment styles, escapes, numbers, booleans and trailing commas', () => {
    const document = parseHcl('# one\n// two\n/* three\n */ a "b" { c = ["d\\"\\n", 1, -2.5e3, 5m, true,] }');
    expect(document.entries).toEqual([
      {
        key: 'a',
        labels: ['b'],
        at: 26,
        value: {
          kind: 'block',
          at: 32,
          entries: [
            {
              key: 'c',
              labels: [],
              at: 34,
              value: {
                kind: 'list',
                at: 38,
                items: [
                  { kind: 'text', text: 'd"\n', at: 39 },
                  { kind: 'number', text: '1', at: 48 },
                  { kind: 'number', text: '-2.5e3', at: 51 },
                  { kind: 'number', text: '5m', at: 59 },
                  { kind: 'boolean', isTrue: true, at: 63 },
                ],
              },
            },
          ],
        },
      },
    ]);
  });

  it('parses any JSON object', async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 4 })), (object) => {
        expect(parseHcl(JSON.stringify(object)).entries.map((entry) => entry.key)).toEqual(Object.keys(object));
      }),
    );
  });
});
