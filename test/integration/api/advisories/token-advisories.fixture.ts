import { tokenBytesMax } from '@lockstep/server/listeners/limits';
import type { TestClient } from '../../../support/test-client.ts';
import { getStringField } from './string-field.fixture.ts';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';

const otp = { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' };

async function createToken(target: TestClient, policy: string, fields: object = {}): Promise<string> {
  const name = generateUniqueName('policy');
  await target.write(`sys/policies/acl/${name}`, { policy });
  return await target.write('auth/token/create', { policies: [name], ttl: '1h', ...fields }, 'auth.client_token');
}

async function createWrappingToken(target: TestClient, ttl: string): Promise<string> {
  const headers = { 'X-Vault-Wrap-TTL': ttl };
  const { body } = await target.call('POST', 'sys/wrapping/wrap', { headers, body: { held: 'back' } });
  return getStringField(body['wrap_info'] ?? {}, 'token');
}

/** Regression tests for published vulnerabilities in tokens, leases and response wrapping. */
export const tokenAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'restricts a child token to the bound CIDRs of its parent (Vault 1.0.2)',
    run: async (target) => {
      const role = generateUniqueName('bound');
      const bound = { token_bound_cidrs: '127.0.0.1/32', bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
      const policy = 'path "auth/token/create" { capabilities = ["update"] }';
      await target.write(`sys/policies/acl/${role}`, { policy });
      await target.write(`auth/approle/role/${role}`, { ...bound, role_id: role, token_policies: role });
      const parent = await target
        .with({ token: '' })
        .write('auth/approle/login', { role_id: role }, 'auth.client_token');
      const token = await target.with({ token: parent }).write('auth/token/create', {}, 'auth.client_token');
      const from = async (localAddress: string): Promise<number> =>
        await target.status('GET', 'auth/token/lookup-self', { token, localAddress });
      return [await from('127.0.0.1'), await from('127.0.0.2')];
    },
    expected: [200, 403],
  },
  {
    name: 'caps a lease at the TTL of its batch token (CVE-2020-25816)',
    run: async (target) => {
      await target.write('ssh/roles/otp', otp);
      const policy = 'path "ssh/creds/otp" { capabilities = ["update"] }';
      const token = await createToken(target, policy, { type: 'batch', ttl: '60s' });
      const { status, body } = await target.call('POST', 'ssh/creds/otp', { token, body: { ip: '127.0.0.1' } });
      return [status, Number(body['lease_duration']) <= 60];
    },
    expected: [200, true],
  },
  {
    name: 'enforces policy on lease revocation, including legacy paths (CVE-2026-45808)',
    run: async (target) => {
      await target.write('ssh/roles/otp', otp);
      const { body } = await target.call('POST', 'ssh/creds/otp', { body: { ip: '127.0.0.1' } });
      const lease_id = getStringField(body, 'lease_id');
      const token = await createToken(target, 'path "sys/leases/revoke/database/*" { capabilities = ["update"] }');
      const statuses = [
        await target.status('POST', 'sys/leases/revoke/database/a', { token, body: { lease_id } }),
        await target.status('POST', 'sys/leases/revoke', { token, body: { lease_id } }),
        await target.status('POST', `sys/revoke/${lease_id}`, { token }),
        await target.status('POST', 'sys/revoke-prefix/ssh', { token }),
      ];
      return [
        statuses.every((status) => status >= 400),
        await target.status('POST', 'sys/leases/lookup', { body: { lease_id } }),
      ];
    },
    expected: [true, 200],
  },
  {
    name: 'rejects accessors, wrapping tokens and malformed tokens as credentials (B11, B64)',
    run: async (target) => {
      const accessor = await target.write('auth/token/create', { ttl: '1m' }, 'auth.accessor');
      const tokens = [
        accessor,
        await createWrappingToken(target, '60s'),
        'hvs.a b',
        'hvs.a,b',
        'x'.repeat(tokenBytesMax + 1),
      ];
      return await Promise.all(tokens.map((token) => target.status('GET', 'secret/data/any', { token })));
    },
    expected: [403, 403, 400, 400, 400],
  },
  {
    name: 'unwraps a response once, and only with the exact token (CVE-2025-6014, B65)',
    run: async (target) => {
      const token = await createWrappingToken(target, '60s');
      const unwrap = async (candidate: string): Promise<number> =>
        await target.status('POST', 'sys/wrapping/unwrap', { body: { token: candidate } });
      const nearMatches = [` ${token}`, `${token}\n`, token.toLowerCase(), `${token}=`];
      const refused = await Promise.all(nearMatches.map(unwrap));
      const other = await target.write('auth/token/create', { ttl: '1m' }, 'auth.client_token');
      return [...refused, await unwrap(other), await unwrap(token), await unwrap(token)];
    },
    expected: [400, 400, 400, 400, 400, 200, 400],
  },
  {
    name: 'reports a used or unknown wrapping token as invalid (B65, W7)',
    run: async (target) => {
      const usedToken = await createWrappingToken(target, '60s');
      const unwrap = async (token: string, body: object = {}): Promise<readonly unknown[]> => {
        const response = await target.call('POST', 'sys/wrapping/unwrap', { token, body: { ...body } });
        return [response.status, ...(Array.isArray(response.body['errors']) ? response.body['errors'] : [])];
      };
      const [first] = await unwrap(usedToken);
      const live = await createWrappingToken(target, '60s');
      return [first, await unwrap(usedToken), await unwrap('hvs.none'), await unwrap('hvs.none', { token: live })];
    },
    expected: [
      200,
      [400, 'wrapping token is not valid or does not exist'],
      [400, 'wrapping token is not valid or does not exist'],
      [403, 'permission denied'],
    ],
  },
  {
    name: 'rejects invalid wrapping TTLs (B65)',
    run: async (target) =>
      await Promise.all(
        ['0', '-5', '10y', 'soon'].map(async (ttl) => {
          const headers = { 'X-Vault-Wrap-TTL': ttl };
          return await target.status('POST', 'sys/wrapping/wrap', { headers, body: { held: 'back' } });
        }),
      ),
    expected: [400, 400, 400, 400],
  },
];
