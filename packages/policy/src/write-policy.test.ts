// The expected capabilities are those of Vault 2.0.1, and of OpenBao 2.7.2 for allow_slashes_in_identity_templates.
import { randomBytes } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { type Acl, buildAcl } from './acl.ts';
import { policyEngine } from './engine.ts';
import { readPolicies } from './read-policy.ts';

const path = 'policies/acl/a';
const grant = (...paths: readonly string[]): string =>
  paths.map((one) => `path "${one}" {\n  capabilities = ["read"]\n}\n`).join('');
const createMount = (): EngineHarness => tryEngine(policyEngine, { random: randomBytes });
const readAcl = ({ state }: EngineHarness): Acl =>
  buildAcl(readPolicies(state.readable, ['a']).map(({ policy }) => policy));
const generated = grant(
  ...Array.from({ length: 1500 }, (_, at) => `secret/data/+/teams/team-${at}/services/+/production/*`),
);

test.each([
  ['*/a', '*/a', 'k/a'],
  ['s/*/b', 's/*/b', 's/k/b'],
  ['m/*/c/*', 'm/*/c/1', 'm/k/c/1'],
  ['n/+/*/d', 'n/1/*/d', 'n/1/2/d'],
  ['w/**', 'w/*a', 'w/a'],
  ['x+y/z', 'x+y/z', 'xay/z'],
])('accepts %s with a warning, and matches %s but not %s', async (rule, matched, unmatched) => {
  const mount = createMount();
  const { warnings } = await mount.request('write', path, { policy: grant(rule, 'other/*') });
  expect(warnings).toEqual([expect.stringContaining(`segment: "${rule}"`)]);
  const acl = readAcl(mount);
  expect([matched, unmatched, 'other/a'].map(acl.capabilities)).toEqual([['read'], ['deny'], ['read']]);
});

test('accepts a deny rule with a misplaced wildcard only on request', async () => {
  const mount = createMount();
  const policy = `${grant('s/*')} path "s/*/b" { capabilities = ["deny"] }`;
  await expect(mount.request('write', path, { policy })).rejects.toThrow('line 4, column 2');
  await mount.request('write', path, { policy, allow_ineffective_deny_rules: true });
  expect(readAcl(mount).capabilities('s/k/b')).toEqual(['read']);
});

test('accepts a generated policy of 1,500 rules, but none that is slow to compile', async () => {
  const mount = createMount();
  await mount.request('write', path, { policy: generated });
  await expect(mount.request('write', path, { policy: 'path "a" {}'.repeat(30_000) })).rejects.toThrow(
    'split the policy',
  );
  expect(readAcl(mount).capabilities('secret/data/eu/teams/team-1499/services/web/production/key')).toEqual(['read']);
});

test.each([
  [true, 'group/project', 'kv/group/project/a', 'read'],
  [false, 'group/project', 'kv/group/project/a', 'deny'],
  [true, 'group/+', 'kv/group/project/a', 'deny'],
  [true, 'group/', 'kv/group/project/a', 'deny'],
])('with allow_slashes_in_identity_templates=%s, the name %s on %s has %s', async (allows, name, asked, capability) => {
  const mount = createMount();
  const policy = grant('kv/{{identity.entity.name}}*');
  await mount.request('write', path, { policy, allow_slashes_in_identity_templates: allows });
  const identity = { entity: { id: 'a', name, metadata: new Map(), aliases: [] }, groups: [] };
  expect(readAcl(mount).forIdentity(identity).capabilities(asked)).toEqual([capability]);
});

test('reads allow_slashes_in_identity_templates back until a write omits it', async () => {
  const mount = createMount();
  const fields = { policy: grant('a'), allow_slashes_in_identity_templates: true };
  await mount.request('write', path, fields);
  expect((await mount.request('read', path)).data).toEqual({ name: 'a', ...fields });
  await mount.request('write', path, { policy: fields.policy });
  expect((await mount.request('read', path)).data).toEqual({ name: 'a', policy: fields.policy });
});
