import { expect, test } from 'vitest';
import { parseSpiffeId } from './spiffe-id.ts';

// The cases follow SPIFFE-ID §2.
test.each([
  'spiffe://example.org',
  'spiffe://example.org/',
  'spiffe:///a',
  'SPIFFE://example.org/a',
  'https://example.org/a',
  'spiffe://Example.org/a',
  'spiffe://example.org:443/a',
  'spiffe://user@example.org/a',
  'spiffe://example.org/a/',
  'spiffe://example.org/a//b',
  'spiffe://example.org/a/../admin',
  'spiffe://example.org/./a',
  'spiffe://example.org/a?x=1',
  'spiffe://example.org/a#x',
  'spiffe://example.org/a%2Fb',
  'spiffe://example.org/ä',
  'spiffe://example.org/a\n',
  `spiffe://${'a'.repeat(256)}/a`,
  `spiffe://a/${'a'.repeat(2038)}`,
])('rejects %j', (uri) => {
  expect(parseSpiffeId(uri)).toBeUndefined();
});

test('keeps the case of the path, and accepts 2048 bytes', () => {
  expect(parseSpiffeId('spiffe://a_b-1.org/Ns/..a')).toMatchObject({ trustDomain: 'a_b-1.org', workloadId: 'Ns/..a' });
  expect(parseSpiffeId(`spiffe://a/${'a'.repeat(2037)}`)).toBeDefined();
});
