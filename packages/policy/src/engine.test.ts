import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { encodeCounter } from '@lockstep/contract/counter';
import type { Operation } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { MemoryState } from '@lockstep/contract/memory-state';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { applyPolicyFact } from './apply.ts';
import { defaultPolicyText } from './built-in.ts';
import { policyEngine } from './engine.ts';
import { type PolicyFact, policyFacts } from './facts.generated.ts';
import { passwordPolicyStorageKey, policyCountStorageKey, policyStorageKey } from './keys.ts';
import { policiesPerNamespaceMax } from './limits.ts';
import { readPolicy } from './read-policy.ts';

const readAll = 'path "kv/*" { capabilities = ["read"] }';
const engine = (): EngineHarness => tryEngine(policyEngine, { random: randomBytes });
async function refusalOf(request: Promise<unknown>): Promise<string> {
  try {
    await request;
  } catch (error) {
    if (error instanceof LockstepError) return `${error.code}: ${error.message}`;
    throw error;
  }
  return 'no error';
}

describe('validation', () => {
  it.each<[Operation, string, { readonly [name: string]: unknown }, string]>([
    ['write', 'policies/acl/root', { policy: readAll }, 'invalid-input: cannot update "root" policy'],
    ['write', 'policies/acl/ROOT', { policy: readAll }, 'invalid-input: cannot update "root" policy'],
    ['delete', 'policies/acl/root', {}, 'invalid-input: cannot delete "root" policy'],
    ['delete', 'policies/acl/default', {}, 'invalid-input: cannot delete "default" policy'],
    ['delete', 'policy/default', {}, 'invalid-input: cannot delete "default" policy'],
    ['write', 'policies/acl/web', {}, "invalid-input: 'policy' parameter not supplied or empty"],
    ['write', 'policy/web', {}, "invalid-input: 'policy' parameter not supplied or empty"],
    ['write', 'policies/acl/web', { policy: 'path "x" { capabilities = ["raed"] }' }, 'unknown capability "raed"'],
    [
      'write',
      'policies/acl/web',
      { policy: 'path "x" { capabilities = ["read\u0000"] }' },
      'invalid-input: policy must not contain a NUL character',
    ],
    ['read', 'policies/acl/nothing', {}, 'not-found: '],
    ['patch', 'policies/acl/web', {}, 'unsupported-operation: '],
  ])('%s %s', async (operation, path, body, message) => {
    expect(await refusalOf(engine().request(operation, path, body))).toContain(message);
  });

  it.each([' web', 'web ', 'ｗeb', 'KELVIN\u212a', 'a,b', 'a*', 'a\n'])(
    'rejects the name %j, except that deleting it succeeds as in Vault',
    async (name) => {
      expect(await engine().request('delete', `policies/acl/${name}`)).toEqual({});
      for (const operation of ['read', 'write'] as const) {
        const refusal = await refusalOf(engine().request(operation, `policies/acl/${name}`, { policy: readAll }));
        expect(refusal).toMatch(/^invalid-input: name must be ascii letters/);
      }
    },
  );

  it('rejects a new policy at the count limit but allows updates', async () => {
    const full = engine();
    await full.request('write', 'policies/acl/web', { policy: readAll });
    full.state.transact(2, (state) => state.put(policyCountStorageKey, encodeCounter(policiesPerNamespaceMax)));
    expect(await refusalOf(full.request('write', 'policies/acl/more', { policy: readAll }))).toMatch(
      /the limit of 10000 policies has been reached/,
    );
    expect(await refusalOf(full.request('write', 'policies/acl/web', { policy: readAll }))).toBe('no error');
  });

  it('concurrent writes cannot exceed the count limit', async () => {
    const full = engine();
    full.state.transact(1, (state) => state.put(policyCountStorageKey, encodeCounter(policiesPerNamespaceMax - 1)));
    const first = await full.decide('write', 'policies/acl/a', { policy: readAll });
    const second = await full.decide('write', 'policies/acl/b', { policy: readAll });
    expect(full.record(first).kind).toBe('applied');
    expect(full.record(second).kind).toBe('conflict');
  });
});

describe('Vault-compatible responses', () => {
  it('round-trips a policy through the current and legacy paths', async () => {
    const tried = engine();
    expect(await tried.request('write', 'policies/acl/web', { policy: readAll })).toEqual({});
    expect(await tried.request('read', 'policies/acl/web')).toEqual({ data: { name: 'web', policy: readAll } });
    expect(await tried.request('read', 'policy/web')).toEqual({ data: { name: 'web', rules: readAll } });
    await tried.request('write', 'policy/other', { rules: readAll });
    expect(await tried.request('list', 'policies/acl')).toEqual({
      data: { keys: ['default', 'other', 'root', 'web'] },
    });
    const keys = ['default', 'other', 'root', 'web'];
    expect(await tried.request('read', 'policy')).toEqual({ data: { keys, policies: keys } });
    expect(await tried.request('delete', 'policies/acl/web')).toEqual({});
    expect(await tried.request('delete', 'policies/acl/web')).toEqual({});
    expect(await refusalOf(tried.request('read', 'policies/acl/web'))).toBe('not-found: ');
    expect(await tried.request('read', 'policies/acl/default')).toEqual({
      data: { name: 'default', policy: defaultPolicyText },
    });
    expect(await tried.request('read', 'policies/acl/root')).toEqual({ data: { name: 'root', policy: '' } });
  });

  it('lowercases names, and accepts base64 and the legacy rules field', async () => {
    const tried = engine();
    await tried.request('write', 'policies/acl/Team/Web', { policy: Buffer.from(readAll).toString('base64') });
    expect(await tried.request('read', 'policies/acl/team/WEB')).toEqual({
      data: { name: 'team/web', policy: readAll },
    });
    expect(await tried.request('write', 'policies/acl/old', { rules: readAll })).toEqual({
      warnings: ["'rules' is deprecated, please use 'policy' instead"],
    });
    await tried.request('delete', 'policy/TEAM/web');
    expect(await tried.request('list', 'policies/acl')).toEqual({ data: { keys: ['default', 'old', 'root'] } });
  });

  it('lists across pages', async () => {
    const tried = engine();
    tried.state.transact(1, (state) => {
      for (let i = 0; i < 2500; i++) state.put(policyStorageKey(`p${i}`), Buffer.from(readAll));
    });
    const reply = await tried.request('list', 'policies/acl');
    expect(reply.data?.['keys']).toHaveLength(2502);
  });
});

describe('readPolicy', () => {
  it('caches the compiled policy until its text changes', async () => {
    const tried = engine();
    expect(readPolicy(tried.state.readable, 'web')).toBeUndefined();
    await tried.request('write', 'policies/acl/web', { policy: readAll });
    const first = readPolicy(tried.state.readable, 'web');
    expect(first?.rules).toHaveLength(1);
    expect(readPolicy(tried.state.readable, 'web')).toBe(first);
    await tried.request('write', 'policies/acl/web', { policy: 'path "kv/*" { capabilities = ["deny"] }' });
    expect(readPolicy(tried.state.readable, 'web')?.rules[0]?.isDeny).toBe(true);
  });

  it('returns the built-in root and default policies, and a customized default', async () => {
    const tried = engine();
    expect(readPolicy(tried.state.readable, 'root')?.isRoot).toBe(true);
    expect(readPolicy(tried.state.readable, 'default')?.rules.map((rule) => rule.pattern.text)).toContain(
      'auth/token/lookup-self',
    );
    await tried.request('write', 'policies/acl/default', { policy: readAll });
    expect(readPolicy(tried.state.readable, 'default')?.rules).toHaveLength(1);
  });

  it('ignores a stored policy named root', () => {
    const state = new MemoryState();
    state.transact(1, (writable) =>
      writable.put(policyStorageKey('root'), Buffer.from('path "*" { capabilities = ["deny"] }')),
    );
    expect(readPolicy(state.readable, 'root')?.isRoot).toBe(true);
  });
});

it('apply is deterministic and maintains the policy count', () => {
  const history: readonly PolicyFact[] = [
    { type: 'policyWritten', allowsSlashes: false, name: 'a', text: readAll },
    { type: 'policyWritten', allowsSlashes: false, name: 'a', text: `${readAll} ` },
    { type: 'policyDeleted', name: 'b' },
    { type: 'policyWritten', allowsSlashes: false, name: 'b', text: readAll },
    { type: 'policyDeleted', name: 'a' },
    { type: 'policyDeleted', name: 'a' },
  ];
  const one = new MemoryState();
  const two = new MemoryState();
  for (const state of [one, two])
    history.forEach((fact, at) =>
      state.transact(at + 1, (writable) => applyPolicyFact(writable, policyFacts.decode(policyFacts.encode(fact)))),
    );
  expect(one.entries()).toEqual(two.entries());
  expect(one.entries().map(([key]) => key)).toEqual(['acl/b', 'count']);
  expect(one.readable.get(policyCountStorageKey)).toEqual(encodeCounter(1));
});

it('lists more than one page of password policies', async () => {
  const mount = engine();
  mount.state.transact(1, (state) => {
    for (let index = 0; index < 1001; index++) state.put(passwordPolicyStorageKey(`p${index}`), Buffer.from('x'));
  });
  expect((await mount.request('list', 'policies/password')).data?.['keys']).toHaveLength(1001);
});
