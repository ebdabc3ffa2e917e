import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant, grantPolicy, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';

type Match = { readonly [name: string]: string };

let node: TestNode;
let root: TestClient;
beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
});
afterAll(() => node.close());

async function search(session: TestClient, query: string): Promise<readonly Match[]> {
  return (await session.read(`sys/audit-query?limit=200&${query}`, 'data.requests')) as readonly Match[];
}

describe('filters', () => {
  const summarize = async (query: string): Promise<readonly string[]> =>
    (await search(root, query)).map(({ operation, path, outcome }) => `${operation} ${path} ${outcome}`).toReversed();

  test("find a user's logins and requests", async () => {
    await root.write('sys/auth/staff-eu', { type: 'userpass' });
    await root.write('auth/staff-eu/users/kim-lee', { password: 'pw' });
    const anonymous = root.with({ token: '' });
    await anonymous.call('POST', 'auth/staff-eu/login/kim-lee', { body: { password: 'wrong' } });
    const kim = root.with({
      token: await anonymous.write('auth/staff-eu/login/kim-lee', { password: 'pw' }, 'auth.client_token'),
    });
    await kim.write('cubbyhole/a', { a: 'b' });
    const { request_id: id } = await kim.send('LIST', 'cubbyhole');
    await kim.call('GET', 'cubbyhole/none');
    await kim.call('GET', 'sys/mounts');
    const [failed, ...others] = [
      'update auth/staff-eu/login/kim-lee refused',
      'update auth/staff-eu/login/kim-lee succeeded',
      'create cubbyhole/a succeeded',
      'list cubbyhole/ succeeded',
      'read cubbyhole/none succeeded',
      'read sys/mounts refused',
    ];
    expect(await summarize('user=kim-lee&remote_address=127.0.0.0/8')).toEqual([failed, ...others]);
    expect(await summarize('user=kim-lee&outcome=refused')).toEqual([failed, others[4]]);
    expect(await summarize('user=kim-lee&operation=write&outcome=succeeded')).toEqual(others.slice(0, 2));
    expect(await summarize(`request_id=${String(id)}&path=cubbyhole`)).toEqual([others[2]]);
    for (const query of ['user=kim', 'outcome=unknown', 'remote_address=127.0.0.2'])
      expect(await summarize(query), query).toEqual([]);
  });

  test('ignore the metadata that a client chose', async () => {
    const claimed = { username: 'boss', role: 'boss', role_name: 'boss', cert_name: 'boss', common_name: 'boss' };
    await root.write('sys/auth/approle', { type: 'approle' });
    await root.write('auth/approle/role/web', { role_id: 'id' });
    const metadata = JSON.stringify(claimed);
    const secretId = await root.write('auth/approle/role/web/secret-id', { metadata }, 'data.secret_id');
    const token = await root
      .with({ token: '' })
      .write('auth/approle/login', { role_id: 'id', secret_id: secretId }, 'auth.client_token');
    for (const session of [root.with({ token }), await root.createToken({ meta: claimed })])
      await session.send('GET', 'auth/token/lookup-self');
    expect(await summarize('role=web')).toEqual([
      'update auth/approle/login succeeded',
      'read auth/token/lookup-self succeeded',
    ]);
    expect([await summarize('user=boss'), await summarize('role=boss')]).toEqual([[], []]);
  });

  test("find a workload's login and tokens by SPIFFE ID and host", async () => {
    const domain = { trust_domain: 'example.org' };
    const spiffe_id = 'spiffe://example.org/nginx';
    for (const table of ['mounts', 'auth']) await root.write(`sys/${table}/spiffe`, { type: 'spiffe' });
    await root.write('sys/auth/userpass', { type: 'userpass' });
    await root.write('sys/policies/acl/any', { policy: 'path "*" { capabilities = ["update"] }' });
    await root.write('spiffe/config', { ...domain, jwt_signing_algorithm: 'ES256' });
    await root.write('spiffe/role/nginx', { template: '/nginx' });
    await root.write('auth/spiffe/config', { ...domain, profile: 'local', mount: 'spiffe', audience: 'a' });
    await root.write('auth/spiffe/role/nginx', { workload_id_patterns: 'nginx', token_policies: 'any' });
    for (const name of ['web-1', 'web-2']) {
      const { session, entityId } = await logInNewUser(root, name, ['any']);
      await root.write(`identity/entity/id/${entityId}`, { name });
      const jwt = await session.write('spiffe/role/nginx/mintjwt', { audience: 'a' }, 'data.token');
      const workload = root.with({
        token: await root.with({ token: '' }).write('auth/spiffe/login', { jwt }, 'auth.client_token'),
      });
      await (await workload.createToken({})).send('GET', 'auth/token/lookup-self');
    }
    await (await root.createToken({ no_parent: true, meta: { spiffe_id } })).send('GET', 'auth/token/lookup-self');
    expect(await search(root, `spiffe_id=${spiffe_id}`)).toHaveLength(6);
    const paths = ['auth/token/lookup-self', 'auth/token/create', 'auth/spiffe/login'];
    expect(await search(root, 'host=web-2')).toMatchObject(paths.map((path) => ({ path, spiffe_id, host: 'web-2' })));
  });

  test.each(['outcome=failed', 'remote_address=web', 'remote_address=127.0.0.1/99'])('reject %s', async (query) => {
    expect(await root.status('GET', `sys/audit-query?${query}`)).toBe(400);
  });
});

describe("a namespace's administrator", () => {
  let admin: TestClient;
  const listNamespaces = async (session: TestClient, query: string): Promise<readonly unknown[]> =>
    [...new Set((await search(session, query)).map(({ namespace = '' }) => namespace))].sort();

  beforeAll(async () => {
    admin = await createKvTenant(root, 'a');
    await createKvTenant(admin, 'child');
    await createKvTenant(root, 'ab');
  });

  test('finds the requests in the namespace and its descendants', async () => {
    expect(await listNamespaces(admin, 'path=kv/secret')).toEqual(['a/', 'a/child/']);
    expect(await listNamespaces(admin, 'namespace=child')).toEqual(['a/child/']);
    expect(await listNamespaces(admin.with({ namespace: 'a/child' }), '')).toEqual(['a/child/']);
    expect(await listNamespaces(root, 'path=kv/secret')).toEqual(['a/', 'a/child/', 'ab/']);
  });

  test('finds no other namespace, whatever the filters', async () => {
    const names =
      'namespace path operation accessor entity_id display_name role user outcome remote_address request_id';
    const empty = `${names} since until after node device`.replaceAll(' ', '=&');
    for (const query of ['', `${empty}=`, 'namespace=/', 'path=*', 'tenantId=root'])
      expect(await listNamespaces(admin, query), query).toEqual(['a/', 'a/child/']);
    for (const namespace of ['root', 'b', 'ab', '/ab', '..', '../ab', 'null'])
      expect(await search(admin, `namespace=${namespace}`), namespace).toEqual([]);
    const [foreign] = await search(root, 'namespace=ab');
    expect(await search(admin, `request_id=${foreign?.['request_id']}`)).toEqual([]);
    const cursor = await root.read('sys/audit-query?limit=1', 'data.next');
    expect(await listNamespaces(admin, `after=${String(cursor)}`)).toEqual(['a/', 'a/child/']);
    for (const namespace of ['', 'ab'])
      expect(await admin.with({ namespace }).status('GET', 'sys/audit-query')).toBe(403);
  });

  test('needs sudo', async () => {
    const reader = await grantPolicy(admin, 'reader', 'path "*" { capabilities = ["read"] }');
    expect(await reader.status('GET', 'sys/audit-query')).toBe(403);
  });

  test('does not find an earlier namespace with the same path, which its parent still finds', async () => {
    await createKvTenant(await createKvTenant(admin, 'again'), 'deep');
    for (const [parent, name] of [
      ['a/again', 'deep'],
      ['a', 'again'],
    ] as const) {
      await admin.with({ namespace: parent }).send('DELETE', `sys/namespaces/${name}`);
      await expect.poll(() => admin.with({ namespace: parent }).status('GET', `sys/namespaces/${name}`)).toBe(404);
    }
    await admin.write('sys/namespaces/again');
    expect(await search(admin.with({ namespace: 'a/again' }), '')).toEqual([]);
    expect(await listNamespaces(admin, 'namespace=again&path=kv/secret')).toEqual(['a/again/', 'a/again/deep/']);
  });

  test('cannot read or probe the HMAC of a chosen text', async () => {
    const hmac = await root.write('sys/audit-hash/file', { input: 'guess' }, 'data.hash');
    await admin.call('GET', 'auth/token/lookup/guess');
    // The path of an unauthenticated request is truncated in the middle of the HMAC, and followed by another.
    await admin.with({ token: '' }).call('GET', `${'x'.repeat(190)}/auth/token/lookup/guess`);
    const probe = `path=auth/token/lookup/${hmac.slice(0, 13)}*`;
    expect([await search(root, probe), await search(admin, probe)]).toMatchObject([[{ namespace: 'a/' }], []]);
    const all = await search(admin, '');
    expect(all.filter(({ path }) => path?.includes('lookup/hmac-sha256:…'))).toHaveLength(2);
    expect(JSON.stringify(all)).not.toMatch(/hmac-sha256:[\da-f]/);
    expect(await admin.status('GET', `sys/audit-query?accessor=${hmac}`)).toBe(400);
    expect(await admin.status('POST', 'sys/audit-hash/file', { body: { input: 'guess' } })).toBe(400);
  });

  test('can filter by a plain accessor, but sees none', async () => {
    const accessor = String(await admin.read('auth/token/lookup-self', 'data.accessor'));
    expect(await search(admin, `accessor=${accessor}&path=auth/token/lookup-self`)).toMatchObject([{ accessor: '' }]);
  });

  test("cannot fill the queue of the operators' searches", async () => {
    const flood = Array.from({ length: 12 }, () => admin.status('GET', 'sys/audit-query'));
    expect(await root.status('GET', 'sys/audit-query')).toBe(200);
    expect((await Promise.all(flood)).filter((status) => status !== 429 && status !== 200)).toEqual([]);
    expect(await admin.status('GET', 'sys/audit-query')).toBe(200);
  });
});
