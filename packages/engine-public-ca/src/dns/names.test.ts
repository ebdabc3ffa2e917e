import { expect, it } from 'vitest';
import { isDnsName, isInZone, parseDnsServer } from './names.ts';

it.each(['', 'a..b', 'a.', '*.a', 'A', 'a b', 'a\n', 'ä', 'a'.repeat(64), `${'a.'.repeat(126)}ab`])(
  'rejects the name %j',
  (text) => expect(isDnsName(text)).toBe(false),
);

it('compares whole labels with a zone', () => {
  const names = ['example.com', 'a.example.com', 'anexample.com', 'com'];
  expect(names.filter((name) => isInZone(name, 'example.com'))).toEqual(['example.com', 'a.example.com']);
});

it.each<readonly [string, object | undefined]>([
  ['NS1.example.com.', { host: 'NS1.example.com.', port: 53 }],
  ['127.0.0.1:5353', { host: '127.0.0.1', port: 5353 }],
  ['::1', { host: '::1', port: 53 }],
  ['[::1]:54', { host: '::1', port: 54 }],
  ...['', ':53', 'a:0', 'a:65536', '[a]:53', 'dns://a', '/run/a'].map((text) => [text, undefined] as const),
])('parses the server %j', (text, endpoint) => expect(parseDnsServer(text)).toEqual(endpoint));
