// The expected values follow the documentation of golang.org/x/net/http/httpproxy, and Vault's api/client.go.
import { parseAddress } from '@lockstep/client/addresses';
import { expect, it } from 'vitest';
import { selectNodeProxy } from './proxy-variables.ts';

const select = (address: string, environment: { readonly [name: string]: string }): string | undefined =>
  selectNodeProxy(environment)(parseAddress(address, 8200))?.origin;

it.each(['socks5://user:hunter2@proxy', 'http://user:hunter2@'])('rejects %s without quoting it', (HTTPS_PROXY) => {
  expect(() => select('node', { HTTPS_PROXY })).toThrow(/^HTTPS_PROXY must be an http:\/\/ or https:\/\/ URL$/);
  expect(select('node', { HTTPS_PROXY, no_proxy: 'node' })).toBeUndefined();
});

it.each([
  ['node', { https_proxy: 'a:3128', HTTP_PROXY: 'b' }, 'http://a:3128'],
  ['node', { https_proxy: 'a', HTTPS_PROXY: 'https://b' }, 'https://b'],
  ['http://node', { HTTPS_PROXY: 'a' }, undefined],
  ['http://node', { http_proxy: 'a' }, 'http://a'],
  ['localhost', { HTTPS_PROXY: 'a', NO_PROXY: '*', VAULT_PROXY_ADDR: 'b', VAULT_HTTP_PROXY: 'c' }, 'http://b'],
])('selects the proxy for %s from %j', (address, environment, expected) => {
  expect(select(address, environment)).toBe(expected);
});

it.each([
  ['localhost', '', true],
  ['127.1.2.3', '', true],
  ['[::1]', '', true],
  ['node', '*', true],
  ['node.', ',', false],
  ['a.Example.test', 'other, EXAMPLE.test', true],
  ['example.test', 'example.test', true],
  ['badexample.test', 'example.test', false],
  ['example.test', '.example.test', false],
  ['a.example.test', '*.example.test', true],
  ['node', 'node:8200', true],
  ['node', 'node:443', false],
  ['192.0.2.9', '192.0.2.0/28', true],
  ['192.0.2.19', '192.0.2.0/28,192.0.2.0/99,2.19', false],
  ['[2001:db8::1]', '[2001:db8:0::1]:8200', true],
])('for %s and NO_PROXY=%s, connects directly: %s', (address, NO_PROXY, isDirect) => {
  expect(select(address, { HTTPS_PROXY: 'proxy', NO_PROXY }) === undefined).toBe(isDirect);
});
