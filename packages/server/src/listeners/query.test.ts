import { expect, test } from 'vitest';
import { parseQuery, queryParametersMax } from './query.ts';

test.each([
  ['a=%zz', 'query has an invalid percent-encoding'],
  ['a=%ff', 'query has an invalid percent-encoding'],
  ['__proto__=1', 'query has the forbidden parameter'],
  ['a&'.repeat(queryParametersMax) + 'b', `query has more than ${queryParametersMax} parameters`],
])('%s: %s', (query, message) => {
  expect(() => parseQuery(query)).toThrow(message);
});

test('decodes a form and collects repeated names into a list', () => {
  expect(parseQuery('a=1&b=x+y%26&a=2&c&&a=3&constructor=z')).toEqual({
    a: ['1', '2', '3'],
    b: 'x y&',
    c: '',
    constructor: 'z',
  });
});

test(`${queryParametersMax} parameters are allowed`, () => {
  expect(parseQuery(Array.from({ length: queryParametersMax }, (_, at) => `k${at}=1`).join('&'))).toHaveProperty(
    'k0',
    '1',
  );
});
