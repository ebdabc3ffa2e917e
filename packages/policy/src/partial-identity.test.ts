import { expect, test } from 'vitest';
import { buildAcl } from './acl.ts';
import { compilePolicy } from './compile.ts';

test.each([
  ['capabilities = ["read", "delete"]', ['read']],
  ['capabilities = ["read", "update"]', ['read', 'update']],
  ['capabilities = ["read", "update"]\nmin_wrapping_ttl = "1s"', ['deny']],
])('an unresolved template with %j narrows a wider grant to %j', (body, expected) => {
  const policy = compilePolicy(`path "kv/*" { capabilities = ["read", "update"] }
    path "kv/Teams/{{identity.groups.names.a.id}}" { ${body} }`);
  const acl = buildAcl([policy]).forIdentity({ entity: undefined, groups: [], isPartial: true });
  expect(acl.capabilities('kv/Teams/1')).toEqual(expected);
  expect(acl.capabilities('kv/other')).toEqual(['read', 'update']);
});
