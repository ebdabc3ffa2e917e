// Tokens, response wrapping, policies and identity.
import { defineHttp, get, post } from '../http-operation.ts';
import { getText, type MeasuredServer, policyName } from '../measured-server.ts';
import type { Operation } from '../operation.ts';
import { mountKv2, readSecret } from './kv.ts';

const newToken = { policies: [policyName], ttl: '1h' };
const wrapHeaders = { 'X-Vault-Wrap-TTL': '1h' };
const wrapped = { password: 'a wrapped password' };

/** Returns a policy whose rules contain `label`, so that no server can reuse the result of parsing another. */
function buildPolicy(label: string | number, ruleCount: number): string {
  return Array.from(
    { length: ruleCount },
    (_, n) => `path "kv2/data/team-${label}/app-${n}/*" { capabilities = ["read", "list"] }`,
  ).join('\n');
}

export const accessOperations: readonly Operation[] = [
  defineHttp({ name: 'token-lookup', count: 1_000, request: () => get('auth/token/lookup-self'), expect: policyName }),
  defineHttp({
    name: 'token-create',
    count: 300,
    request: () => post('auth/token/create', newToken),
    expect: '"client_token"',
  }),
  defineHttp({
    name: 'token-renew',
    count: 400,
    setUp: async (server) => await createTokens(server, 1),
    request: (_, [token]) => post('auth/token/renew-self', {}, token),
    expect: '"lease_duration"',
  }),
  defineHttp({
    name: 'token-revoke',
    count: 150,
    setUp: createTokens,
    request: (n, tokens) => post('auth/token/revoke-self', {}, tokens[n]),
    expect: 204,
  }),
  defineHttp({
    name: 'token-capabilities',
    count: 800,
    request: () => post('sys/capabilities-self', { paths: ['kv2/data/a'] }),
    expect: '"patch"',
  }),
  defineHttp({
    name: 'wrapping-wrap',
    count: 200,
    request: () => ({ ...post('sys/wrapping/wrap', wrapped), headers: wrapHeaders }),
    expect: '"creation_path"',
  }),
  defineHttp({
    name: 'wrapping-unwrap',
    count: 150,
    setUp: async (server, total) =>
      await server.fill(total, async (admin) =>
        getText(await admin.requestBody('POST', 'sys/wrapping/wrap', wrapped, wrapHeaders), 'wrap_info', 'token'),
      ),
    request: (n, tokens) => post('sys/wrapping/unwrap', {}, tokens[n]),
    expect: wrapped.password,
  }),
  defineHttp({
    name: 'policy-read',
    count: 1_000,
    request: () => get(`sys/policies/acl/${policyName}`),
    expect: 'capabilities',
  }),
  defineHttp({
    name: 'policy-write',
    count: 400,
    request: (n) => post(`sys/policies/acl/team-${n % 50}`, { policy: buildPolicy(n, 3) }),
    expect: 204,
  }),
  defineHttp({
    name: 'policy-write-1000-rules',
    count: 16,
    request: (n) => post('sys/policies/acl/large', { policy: buildPolicy(n, 1_000) }),
    expect: 204,
  }),
  defineHttp({
    name: 'policy-check-2000-rules',
    count: 200,
    setUp: async (server) => {
      await server.provide(mountKv2);
      const names = ['rules-a', 'rules-b'];
      for (const name of names) await server.write(`sys/policies/acl/${name}`, { policy: buildPolicy(name, 1_000) });
      return getText(await server.write('auth/token/create', { policies: [policyName, ...names] }), 'client_token');
    },
    request: (n, token) => ({ ...readSecret(n), token }),
    expect: '"password"',
  }),
  defineHttp({
    name: 'identity-check-50-groups',
    count: 500,
    setUp: logInAsMember,
    request: (n, token) => ({ ...readSecret(n), token }),
    expect: '"password"',
  }),
  defineHttp({
    name: 'identity-entity-write',
    count: 300,
    request: (n) => post('identity/entity', { name: `entity-${n}`, metadata: { team: 'shop' } }),
    expect: '"id"',
  }),
  defineHttp({
    name: 'identity-entity-read',
    count: 800,
    setUp: async (server) => await server.write('identity/entity', { name: 'read', metadata: { team: 'shop' } }),
    request: () => get('identity/entity/name/read'),
    expect: '"shop"',
  }),
];

async function createTokens(server: MeasuredServer, count: number): Promise<readonly string[]> {
  return await server.fill(count, (admin) => admin.requestField('client_token', 'POST', 'auth/token/create', newToken));
}

/** Returns the token of an entity that is a member of 50 groups, each with a policy of its own. */
async function logInAsMember(server: MeasuredServer): Promise<string> {
  await server.provide(mountKv2);
  await server.write('sys/auth/members', { type: 'userpass' });
  const login = { password: 'the password of a member' };
  await server.write('auth/members/users/member', { ...login, token_policies: [policyName] });
  const auth = await server.write('auth/members/login/member', login);
  for (let n = 0; n < 50; n++) {
    const name = `group-${n}`;
    await server.write(`sys/policies/acl/${name}`, { policy: buildPolicy(name, 3) });
    await server.write('identity/group', { name, policies: [name], member_entity_ids: [getText(auth, 'entity_id')] });
  }
  return getText(auth, 'client_token');
}
