import { expect, test } from 'vitest';
import { buildAcl } from './acl.ts';
import { compilePolicy, rootPolicy } from './compile.ts';
import { formatResultantAcl } from './resultant-acl.ts';

test('matches the response of OpenBao 2.7', () => {
  const text = `path "kv/*" { capabilities = ["update", "read"] }
    path "a/+/b" { capabilities = ["read"] }
    path "x" { capabilities = ["deny"] }
    path "p" { capabilities = ["update"] allowed_parameters = { "a" = ["x"] } }
    path "*" { capabilities = ["sudo"] }`;
  expect(
    formatResultantAcl(buildAcl([compilePolicy(text), compilePolicy('path "kv/*" { capabilities = ["list"] }')])),
  ).toEqual({
    root: false,
    exact_paths: { x: { capabilities: ['deny'] }, p: { capabilities: ['update'], allowed_parameters: { a: ['x'] } } },
    glob_paths: { 'kv/': { capabilities: ['list', 'read', 'update'] }, '': { capabilities: ['sudo'] } },
  });
  expect(formatResultantAcl(buildAcl([rootPolicy]))).toEqual({ root: true });
});
