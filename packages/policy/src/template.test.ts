import { describe, expect, it } from 'vitest';
import { buildAcl } from './acl.ts';
import { compilePolicy } from './compile.ts';
import type { TemplateEntity, TemplateIdentity } from '@lockstep/contract/identity-template';

const entity: TemplateEntity = {
  id: 'e-1',
  name: 'anna',
  metadata: new Map([
    ['team', 'blue'],
    ['wide', '*'],
    ['deep', 'a/b'],
    ['plus', '+'],
    ['none', ''],
    ['a.b', 'dotted'],
  ]),
  aliases: [
    {
      id: 'a-1',
      name: 'anna@github',
      mountAccessor: 'github_1',
      metadata: new Map([['org', 'acme']]),
      customMetadata: new Map([['desk', '7']]),
    },
    { id: 'a-2', name: 'anna@ldap', mountAccessor: 'ldap_1', metadata: new Map(), customMetadata: new Map() },
  ],
};
const identity: TemplateIdentity = {
  entity,
  groups: [{ id: 'g-1', name: 'ops.night', metadata: new Map([['area', 'eu']]) }],
};

function mayRead(path: string, rule: string, caller: TemplateIdentity = identity): boolean {
  const acl = buildAcl([compilePolicy(`path "${rule}" { capabilities = ["read"] }`)]).forIdentity(caller);
  return acl.allows(path, 'read', { parameters: {}, wrapSeconds: undefined });
}

describe('template expansion', () => {
  it.each([
    ['{{identity.entity.id}}', 'e-1'],
    ['{{ identity.entity.name }}', 'anna'],
    ['{{identity.entity.metadata.team}}', 'blue'],
    ['{{identity.entity.metadata.a.b}}', 'dotted'],
    ['{{identity.entity.aliases.github_1.id}}', 'a-1'],
    ['{{identity.entity.aliases.github_1.name}}', 'anna@github'],
    ['{{identity.entity.aliases.ldap_1.name}}', 'anna@ldap'],
    ['{{identity.entity.aliases.github_1.metadata.org}}', 'acme'],
    ['{{identity.entity.aliases.github_1.custom_metadata.desk}}', '7'],
    ['{{identity.groups.ids.g-1.name}}', 'ops.night'],
    ['{{identity.groups.names.ops.night.id}}', 'g-1'],
    ['{{identity.groups.names.ops.night.metadata.area}}', 'eu'],
    ['{{identity.entity.name}}-{{identity.entity.metadata.team}}', 'anna-blue'],
  ])('expands %s to %s', (template, value) => {
    expect(mayRead(`kv/${value}/x`, `kv/${template}/*`)).toBe(true);
    expect(mayRead(`kv/${value}x/x`, `kv/${template}/*`)).toBe(false);
  });
});

describe('a templated rule is ignored', () => {
  it.each([
    ['{{identity.entity.metadata.nothing}}'],
    ['{{identity.entity.metadata.constructor}}'],
    ['{{identity.entity.aliases.other.name}}'],
    ['{{identity.entity.aliases.ldap_1.metadata.org}}'],
    ['{{identity.groups.ids.g-2.name}}'],
    ['{{identity.entity.metadata.wide}}'],
    ['{{identity.entity.metadata.deep}}'],
    ['{{identity.entity.metadata.plus}}'],
    ['{{identity.entity.metadata.none}}'],
  ])('if %s is missing or would widen the rule', (template) => {
    for (const path of ['kv/', 'kv/a', 'kv/a/b', 'kv/*', 'kv/+', 'kv/undefined']) {
      expect(mayRead(path, `kv/${template}`)).toBe(false);
      expect(mayRead(path, `kv/${template}*`)).toBe(false);
    }
  });

  it('for a token without an entity, or before an identity is supplied', () => {
    const noIdentity: TemplateIdentity = { entity: undefined, groups: [] };
    expect(mayRead('kv/anna', 'kv/{{identity.entity.name}}', noIdentity)).toBe(false);
    const acl = buildAcl([compilePolicy('path "kv/{{identity.entity.name}}" { capabilities = ["read"] }')]);
    expect(acl.capabilities('kv/anna')).toEqual(['deny']);
  });
});

it('a deny rule expands values that contain wildcards or slashes', () => {
  const text = `path "kv/*" { capabilities = ["read"] }
    path "kv/{{identity.entity.metadata.deep}}" { capabilities = ["deny"] }
    path "kv/{{identity.entity.metadata.wide}}" { capabilities = ["deny"] }`;
  const acl = buildAcl([compilePolicy(text)]).forIdentity(identity);
  expect(acl.capabilities('kv/a/b')).toEqual(['deny']);
  expect(acl.capabilities('kv/anything')).toEqual(['deny']);
});

it('merges expanded and literal rules for the same path', () => {
  const text = `path "kv/anna" { capabilities = ["read"] }
    path "kv/{{identity.entity.name}}" { capabilities = ["update"] }
    path "kv/+" { capabilities = ["list"] }`;
  expect(
    buildAcl([compilePolicy(text)])
      .forIdentity(identity)
      .capabilities('kv/anna'),
  ).toEqual(['read', 'update']);
  const denied = `${text}\npath "kv/{{identity.entity.name}}" { capabilities = ["deny"] }`;
  expect(
    buildAcl([compilePolicy(denied)])
      .forIdentity(identity)
      .capabilities('kv/anna'),
  ).toEqual(['deny']);
});
