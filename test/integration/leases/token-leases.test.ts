import { afterAll, beforeAll, expect, test } from 'vitest';
import { openRealNode, type RealCall, type RealNode, until } from '../../support/real-node.fixture.ts';

// Tokens can be listed and revoked by their issuing path, like other leases.
let node: RealNode;
beforeAll(async () => {
  node = await openRealNode();
  await node.call('POST', 'sys/auth/people', { body: { type: 'userpass' } });
  for (const name of ['ann', 'bob']) await node.call('POST', `auth/people/users/${name}`, { body: { password: name } });
});
afterAll(() => node.close());

async function dataOf(
  method: string,
  path: string,
  call: RealCall = {},
): Promise<{ readonly [name: string]: unknown }> {
  return (await node.call(method, path, call)).body['data'] as { readonly [name: string]: unknown };
}

async function logIn(name: string, at = 'people', password = name): Promise<string> {
  const { body } = await node.call('POST', `auth/${at}/login/${name}`, { token: '', body: { password } });
  return (body['auth'] as { readonly client_token: string } | undefined)?.client_token ?? '';
}

const isAlive = async (token: string): Promise<boolean> =>
  (await node.call('GET', 'auth/token/lookup-self', { token })).status === 200;

test('the lease API lists, looks up and revokes login tokens, but does not renew them', async () => {
  const [ann, bob] = [await logIn('ann'), await logIn('bob')];
  const below = async (path: string): Promise<unknown> => (await dataOf('LIST', `sys/leases/lookup/${path}`))['keys'];
  expect([await below(''), await below('auth'), await below('auth/people/login')]).toEqual([
    ['auth/'],
    expect.arrayContaining(['people/']),
    ['ann/', 'bob/'],
  ]);
  const [id] = (await below('auth/people/login/ann')) as readonly string[];
  const lease_id = `auth/people/login/ann/${id}`;
  expect(await dataOf('POST', 'sys/leases/lookup', { body: { lease_id } })).toMatchObject({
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
  const [ann, bob] = [await logIn('ann'), await logIn('bob')];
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
  for (let mistake = 0; mistake < 2; mistake++) expect(await logIn('ann', 'people', 'wrong')).toBe('');
  expect(await logIn('ann')).toBe('');
  const { accessor } = await dataOf('GET', 'sys/auth/people');
  expect(await dataOf('GET', 'sys/locked-users')).toEqual({
    by_namespace: [
      {
        namespace_id: 'root',
        namespace_path: '',
        counts: 1,
        mount_accessors: [{ mount_accessor: accessor, counts: 1, alias_identifiers: ['ann'] }],
      },
    ],
    total: 1,
  });
  expect((await node.call('POST', `sys/locked-users/${String(accessor)}/unlock/ann`)).status).toBe(204);
  expect((await dataOf('GET', 'sys/locked-users'))['total']).toBe(0);
  expect(await isAlive(await logIn('ann'))).toBe(true);
});

test('a moved mount keeps its data and revokes tokens issued under its old path', async () => {
  const before = await logIn('bob');
  await node.call('POST', 'sys/quotas/rate-limit/people', { body: { path: 'auth/people/', rate: 1_000 } });
  const body = { from: 'auth/people', to: 'auth/staff' };
  const { migration_id: id } = await dataOf('POST', 'sys/remount', { body });
  const after = await logIn('bob', 'staff');
  expect(await isAlive(after)).toBe(true);
  await until(async () => {
    const { migration_info: info } = await dataOf('GET', `sys/remount/status/${String(id)}`);
    return (info as { readonly status: string }).status === 'success';
  });
  expect([await isAlive(before), await isAlive(after), await logIn('bob')]).toEqual([false, true, '']);
  expect((await dataOf('GET', 'sys/quotas/rate-limit/people'))['path']).toBe('auth/staff/');
});

test('token_strictly_bind_ip binds a token to the login address', async () => {
  await node.call('POST', 'auth/staff/users/ann', { body: { token_strictly_bind_ip: true } });
  const token = await logIn('ann', 'staff');
  expect((await dataOf('GET', 'auth/token/lookup-self', { token }))['bound_cidrs']).toEqual(['127.0.0.1/32']);
});

test('the mount’s token_type sets the type of login tokens', async () => {
  const kindOf = async (token_type: string): Promise<unknown> => {
    await node.call('POST', 'sys/auth/staff/tune', { body: { token_type } });
    return (await dataOf('GET', 'auth/token/lookup-self', { token: await logIn('bob', 'staff') }))['type'];
  };
  expect([await kindOf('default-batch'), await kindOf('service')]).toEqual(['batch', 'service']);
});
