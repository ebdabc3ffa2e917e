import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { TestCallOptions } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';

// Tokens can be listed and revoked by their issuing path, like other leases.
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/auth/people', { body: { type: 'userpass' } });
  for (const name of ['ann', 'bob']) await node.call('POST', `auth/people/users/${name}`, { body: { password: name } });
});
afterAll(() => node.close());

async function fetchData(
  method: string,
  path: string,
  call: TestCallOptions = {},
): Promise<{ readonly [name: string]: unknown }> {
  return (await node.call(method, path, call)).body['data'] as { readonly [name: string]: unknown };
}

async function logIn(name: string, mount = 'people', password = name): Promise<string> {
  const { body } = await node.call('POST', `auth/${mount}/login/${name}`, { token: '', body: { password } });
  return (body['auth'] as { readonly client_token: string } | undefined)?.client_token ?? '';
}

const isAlive = async (token: string): Promise<boolean> =>
  (await node.call('GET', 'auth/token/lookup-self', { token })).status === 200;

test('the lease API lists, looks up and revokes login tokens, but does not renew them', async () => {
  const ann = await logIn('ann');
  const bob = await logIn('bob');
  const listKeys = async (path: string): Promise<unknown> =>
    (await fetchData('LIST', `sys/leases/lookup/${path}`))['keys'];
  expect([await listKeys(''), await listKeys('auth'), await listKeys('auth/people/login')]).toEqual([
    ['auth/'],
    expect.arrayContaining(['people/']),
    ['ann/', 'bob/'],
  ]);
  const [id] = (await listKeys('auth/people/login/ann')) as readonly string[];
  const lease_id = `auth/people/login/ann/${id}`;
  expect(await fetchData('POST', 'sys/leases/lookup', { body: { lease_id } })).toMatchObject({
    id: lease_id,
    path: 'auth/people/login/ann',
    renewable: true,
  });
  const renewed = await node.call('POST', 'sys/leases/renew', { body: { lease_id } });
  expect([renewed.status, renewed.text]).toEqual([400, expect.stringContaining('tokens cannot be renewed through')]);
  expect((await node.call('POST', 'sys/leases/revoke', { body: { lease_id } })).status).toBe(204);
  expect([await isAlive(ann), await isAlive(bob)]).toEqual([false, true]);
});

test('revoking a prefix revokes only the tokens issued under it', async () => {
  const ann = await logIn('ann');
  const bob = await logIn('bob');
  await node.call('POST', 'sys/leases/revoke-prefix/auth/people/login/ann');
  expect([await isAlive(ann), await isAlive(bob)]).toEqual([false, true]);
  await node.call('POST', 'sys/leases/revoke-prefix/auth/peop');
  expect(await isAlive(bob)).toBe(true);
  await node.call('POST', 'sys/leases/revoke-force/auth/people');
  expect(await isAlive(bob)).toBe(false);
});

test('lists and unlocks a user who reached the mount’s lockout threshold', async () => {
  const tuned = { user_lockout_config: { lockout_threshold: '2', lockout_duration: '1h' } };
  await node.call('POST', 'sys/auth/people/tune', { body: tuned });
  for (let attempt = 0; attempt < 2; attempt++) expect(await logIn('ann', 'people', 'wrong')).toBe('');
  expect(await logIn('ann')).toBe('');
  const { accessor } = await fetchData('GET', 'sys/auth/people');
  expect(await fetchData('GET', 'sys/locked-users')).toEqual({
    by_namespace: [
      {
        namespace_id: 'root',
        namespace_path: '',
        counts: 1,
        mount_accessors: [
          { mount_accessor: accessor, mount_path: 'auth/people/', counts: 1, alias_identifiers: ['ann'] },
        ],
      },
    ],
    total: 1,
  });
  expect((await node.call('POST', `sys/locked-users/${String(accessor)}/unlock/ann`)).status).toBe(204);
  expect((await fetchData('GET', 'sys/locked-users'))['total']).toBe(0);
  expect(await isAlive(await logIn('ann'))).toBe(true);
});

test('a moved mount keeps its data and revokes tokens issued under its old path', async () => {
  const before = await logIn('bob');
  await node.call('POST', 'sys/quotas/rate-limit/people', { body: { path: 'auth/people/', rate: 1_000 } });
  const body = { from: 'auth/people', to: 'auth/staff' };
  const { migration_id: id } = await fetchData('POST', 'sys/remount', { body });
  const after = await logIn('bob', 'staff');
  expect(await isAlive(after)).toBe(true);
  await waitUntil(async () => {
    const { migration_info: info } = await fetchData('GET', `sys/remount/status/${String(id)}`);
    return (info as { readonly status: string }).status === 'success';
  });
  expect([await isAlive(before), await isAlive(after), await logIn('bob')]).toEqual([false, true, '']);
  expect((await fetchData('GET', 'sys/quotas/rate-limit/people'))['path']).toBe('auth/staff/');
});

test('token_strictly_bind_ip binds a token to the login address', async () => {
  await node.call('POST', 'auth/staff/users/ann', { body: { token_strictly_bind_ip: true } });
  const token = await logIn('ann', 'staff');
  expect((await fetchData('GET', 'auth/token/lookup-self', { token }))['bound_cidrs']).toEqual(['127.0.0.1/32']);
});

test('the mount’s token_type sets the type of login tokens', async () => {
  const getTokenType = async (token_type: string): Promise<unknown> => {
    await node.call('POST', 'sys/auth/staff/tune', { body: { token_type } });
    return (await fetchData('GET', 'auth/token/lookup-self', { token: await logIn('bob', 'staff') }))['type'];
  };
  expect([await getTokenType('default-batch'), await getTokenType('service')]).toEqual(['batch', 'service']);
});

test.each([
  ['batch', 'default'],
  ['batch', 'service'],
  ['default-batch', 'default'],
])('a login with a use limit gets no batch token: mount %s, user %s', async (mountType, token_type) => {
  const mount = `auth/${mountType}-${token_type}`;
  await node.call('POST', `sys/${mount}`, { body: { type: 'userpass', config: { token_type: mountType } } });
  await node.call('POST', `${mount}/users/ann`, { body: { password: 'ann', token_type, token_num_uses: 1 } });
  expect(await node.call('POST', `${mount}/login/ann`, { token: '', body: { password: 'ann' } })).toMatchObject({
    status: 400,
    body: { errors: [expect.stringContaining('token_num_uses')] },
  });
});

test('a list has all leases, also beyond 1,000, and its pages have the same', async () => {
  await node.call('POST', 'sys/mounts/ssh', { body: { type: 'ssh' } });
  const role = { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' };
  await node.call('POST', 'ssh/roles/many', { body: role });
  await node.call('POST', 'auth/token/roles/many', { body: { allowed_policies: 'default' } });
  for (const [path, body] of [
    ['auth/token/create/many', { ttl: '1h' }],
    ['ssh/creds/many', { ip: '127.0.0.1' }],
  ] as const) {
    for (let batch = 0; batch < 21; batch++)
      await Promise.all(Array.from({ length: 50 }, () => node.client.write(path, body)));
    const list = async (query: string): Promise<readonly string[]> =>
      (await fetchData('LIST', `sys/leases/lookup/${path}/${query}`))['keys'] as readonly string[];
    const all = await list('');
    expect(new Set(all).size).toBe(1_050);
    const first = await list('?limit=1001');
    expect([first.length, [...first, ...(await list(`?after=${first.at(-1)}`))]]).toEqual([1_001, all]);
  }
});
