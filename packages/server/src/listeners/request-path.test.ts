import { describe, expect, test } from 'vitest';
import { normalizeRequestPath, pathSegmentBytesMax } from '../request/routing/normalize-path.ts';
import { parseRequestPath } from './request-path.ts';
import { requestPathBytesMax, requestPathSegmentsMax } from '../limits.ts';

describe('rejects ambiguous paths', () => {
  test.each([
    ['/v1/kv/data/../../sys/raw', 'path contains relative segments'],
    ['/v1/kv/./x', 'path contains relative segments'],
    ['/v1/kv/%2e%2e/x', 'path contains relative segments'],
    ['/v1/kv/.%2E/x', 'path contains relative segments'],
    ['/v1/kv/%252e%252e/x', 'path contains relative segments'],
    ['/v1/kv/%25252e./x', 'path contains relative segments'],
    ['/v1/kv/..%2fsys', 'path contains relative segments'],
    ['/v1/kv/..;/x', 'path contains relative segments'],
    ['/v1/kv/..%3Ba=b/x', 'path contains relative segments'],
    ['/v1/..', 'path contains relative segments'],
    ['/v1/kv\\..\\x', 'path contains a backslash'],
    ['/v1/kv/%5cx', 'path contains a backslash'],
    ['/v1/kv/%00', 'path contains a control character'],
    ['/v1/kv/a%0ab', 'path contains a control character'],
    ['/v1/kv/a%7Fb', 'path contains a control character'],
    ['/v1/kv/%E2%80%AEabc', 'path contains a character that can not be printed'],
    ['/v1/kv/a%E2%80%8Bb', 'path contains a character that can not be printed'],
    ['/v1/kv/a%C2%A0b', 'path contains a character that can not be printed'],
    ['/v1/kv/a%EE%80%80b', 'path contains a character that can not be printed'],
    ['/v1/kv/%zz', 'path has an invalid percent-encoding or is not UTF-8'],
    ['/v1/kv/%', 'path has an invalid percent-encoding or is not UTF-8'],
    ['/v1/kv/%ff', 'path has an invalid percent-encoding or is not UTF-8'],
    ['/v1/kv/%c0%ae%c0%ae/x', 'path has an invalid percent-encoding or is not UTF-8'],
    ['/v1/kv/%ed%a0%80', 'path has an invalid percent-encoding or is not UTF-8'],
    ['/v1/kv/e%cc%81', 'path must be Unicode in normal form C'],
  ])('%s: %s', (target, message) => {
    expect(() => parseRequestPath(target)).toThrow(message);
  });
});

test.each([
  ['/v1/kv/data/a?version=1', 'kv/data/a'],
  ['/v1/kv//data///a/', 'kv/data/a'],
  ['/v1/kv%2Fdata%2fa', 'kv/data/a'],
  ['/v1/kv/data/a%20b+c', 'kv/data/a b+c'],
  ['/v1/kv/data/%C3%A9', 'kv/data/é'],
  ['/v1/kv/data/%D7%90%D7%91', 'kv/data/אב'],
  ['/v1/kv/data/%F0%9F%98%80', 'kv/data/😀'],
  ['/v1/kv/data/.hidden/...', 'kv/data/.hidden/...'],
  ['/v1/kv/data/100%25', 'kv/data/100%'],
  ['/v1/', ''],
])('parses %s as %s', (target, path) => {
  expect(parseRequestPath(target)).toBe(path);
});

test.each(['/', '/v1', '/v2/x', '/ui/', '//v1/x'])('%s is outside /v1/', (target) => {
  expect(parseRequestPath(target)).toBeUndefined();
});

describe('accepts each length at its limit and rejects one more', () => {
  test('segments', () => {
    expect(normalizeRequestPath('a/'.repeat(requestPathSegmentsMax))).toHaveLength(requestPathSegmentsMax * 2 - 1);
    expect(() => normalizeRequestPath('a/'.repeat(requestPathSegmentsMax + 1))).toThrow(
      `path has more than ${requestPathSegmentsMax} segments`,
    );
  });
  test('segment size', () => {
    expect(normalizeRequestPath('é'.repeat(pathSegmentBytesMax / 2))).toHaveLength(pathSegmentBytesMax / 2);
    expect(() => normalizeRequestPath(`${'é'.repeat(pathSegmentBytesMax / 2)}a`)).toThrow(
      `longer than ${pathSegmentBytesMax} bytes`,
    );
  });
  test('path size', () => {
    const long = `${`${'a'.repeat(500)}/`.repeat(8)}`;
    const rest = requestPathBytesMax - long.length;
    expect(normalizeRequestPath(long + 'b'.repeat(rest))).toHaveLength(requestPathBytesMax);
    expect(() => normalizeRequestPath(long + 'b'.repeat(rest + 1))).toThrow(
      `path is longer than ${requestPathBytesMax} bytes`,
    );
  });
});
