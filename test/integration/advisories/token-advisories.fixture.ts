import { tokenBytesMax } from '@lockstep/server/listeners/limits';
import { text } from './text.fixture.ts';
import type { Advisory, Place } from './place.fixture.ts';

const otp = { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' };

async function tokenWith(place: Place, policy: string, fields: object = {}): Promise<string> {
  const name = place.fresh('policy');
  await place.must('POST', `sys/policies/acl/${name}`, { policy });
  return text(
    await place.must('POST', 'auth/token/create', { policies: [name], ttl: '1h', ...fields }),
    'client_token',
  );
}

async function wrapped(place: Place, ttl: string): Promise<string> {
  const headers = { 'X-Vault-Wrap-TTL': ttl };
  const { body } = await place.ask('POST', 'sys/wrapping/wrap', { headers, body: { held: 'back' } });
  return text(body['wrap_info'] ?? {}, 'token');
}

/** Advisories for tokens, leases and response wrapping. */
export const tokenAdvisories: readonly Advisory[] = [
  {
    name: 'restricts a child token to the bound CIDRs of its parent (Vault 1.0.2)',
    outcome: async (place) => {
      const role = place.fresh('bound');
      const bound = { token_bound_cidrs: '127.0.0.1/32', bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
      const policy = 'path "auth/token/create" { capabilities = ["update"] }';
      await place.must('POST', `sys/policies/acl/${role}`, { policy });
      await place.must('POST', `auth/approle/role/${role}`, { ...bound, role_id: role, token_policies: role });
      const parent = text(await place.must('POST', 'auth/approle/login', { role_id: role }, ''), 'client_token');
      const token = text(await place.must('POST', 'auth/token/create', {}, parent), 'client_token');
      const from = async (localAddress: string): Promise<number> =>
        await place.status('GET', 'auth/token/lookup-self', { token, localAddress });
      return [await from('127.0.0.1'), await from('127.0.0.2')];
    },
    expected: [200, 403],
  },
  {
    name: 'caps a lease at the TTL of its batch token (CVE-2020-25816)',
    outcome: async (place) => {
      await place.must('POST', 'ssh/roles/otp', otp);
      const policy = 'path "ssh/creds/otp" { capabilities = ["update"] }';
      const token = await tokenWith(place, policy, { type: 'batch', ttl: '60s' });
      const { status, body } = await place.ask('POST', 'ssh/creds/otp', { token, body: { ip: '127.0.0.1' } });
      return [status, Number(body['lease_duration']) <= 60];
    },
    expected: [200, true],
  },
  {
    name: 'enforces policy on lease revocation, including legacy paths (CVE-2026-45808)',
    outcome: async (place) => {
      await place.must('POST', 'ssh/roles/otp', otp);
      const { body } = await place.ask('POST', 'ssh/creds/otp', { body: { ip: '127.0.0.1' } });
      const lease_id = text(body, 'lease_id');
      const token = await tokenWith(place, 'path "sys/leases/revoke/database/*" { capabilities = ["update"] }');
      const tried = [
        await place.status('POST', 'sys/leases/revoke/database/a', { token, body: { lease_id } }),
        await place.status('POST', 'sys/leases/revoke', { token, body: { lease_id } }),
        await place.status('POST', `sys/revoke/${lease_id}`, { token }),
        await place.status('POST', 'sys/revoke-prefix/ssh', { token }),
      ];
      return [
        tried.every((status) => status >= 400),
        await place.status('POST', 'sys/leases/lookup', { body: { lease_id } }),
      ];
    },
    expected: [true, 200],
  },
  {
    name: 'rejects accessors, wrapping tokens and malformed tokens as credentials (B11, B64)',
    outcome: async (place) => {
      const accessor = text(await place.must('POST', 'auth/token/create', { ttl: '1m' }), 'accessor');
      const tokens = [accessor, await wrapped(place, '60s'), 'hvs.a b', 'hvs.a,b', 'x'.repeat(tokenBytesMax + 1)];
      return await Promise.all(tokens.map((token) => place.status('GET', 'secret/data/any', { token })));
    },
    expected: [403, 403, 400, 400, 400],
  },
  {
    name: 'unwraps a response once, and only with the exact token (CVE-2025-6014, B65)',
    outcome: async (place) => {
      const token = await wrapped(place, '60s');
      const unwrap = async (given: string): Promise<number> =>
        await place.status('POST', 'sys/wrapping/unwrap', { body: { token: given } });
      const near = [` ${token}`, `${token}\n`, token.toLowerCase(), `${token}=`];
      const refused = await Promise.all(near.map(unwrap));
      const other = text(await place.must('POST', 'auth/token/create', { ttl: '1m' }), 'client_token');
      return [...refused, await unwrap(other), await unwrap(token), await unwrap(token)];
    },
    expected: [400, 400, 400, 400, 400, 200, 400],
  },
  {
    name: 'reports a used or unknown wrapping token as invalid (B65, W7)',
    outcome: async (place) => {
      const over = await wrapped(place, '60s');
      const unwrap = async (token: string, body: object = {}): Promise<readonly unknown[]> => {
        const answer = await place.ask('POST', 'sys/wrapping/unwrap', { token, body: { ...body } });
        return [answer.status, ...(Array.isArray(answer.body['errors']) ? answer.body['errors'] : [])];
      };
      const [first] = await unwrap(over);
      const live = await wrapped(place, '60s');
      return [first, await unwrap(over), await unwrap('hvs.none'), await unwrap('hvs.none', { token: live })];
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
    outcome: async (place) =>
      await Promise.all(
        ['0', '-5', '10y', 'soon'].map(async (ttl) => {
          const headers = { 'X-Vault-Wrap-TTL': ttl };
          return await place.status('POST', 'sys/wrapping/wrap', { headers, body: { held: 'back' } });
        }),
      ),
    expected: [400, 400, 400, 400],
  },
];
