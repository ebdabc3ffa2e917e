// Only the server writes the policies and roles that services and host groups derive.
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createShopTenant, job, listServiceObjects, logInAsHost, rule } from './team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
const { admin, team } = await createShopTenant(root, 'shop');
const files = { tls: { from: 'pki/issue/web', common_name: 'a.example.com', format: 'pem' } };
for (const [name, place] of Object.entries({ job, web: { hosts: 'web' }, pod: { kubernetes: 'shop/pod' } }))
  await team.write(`sys/services/shop-${name}`, { owner: 'shop', runs_on: place, files });
const objects = (await listServiceObjects(admin)).filter((path) => !/^sys\/(services|host-groups)\//.test(path));
const readAll = () => Promise.all(objects.map((path) => admin.read(path)));
const refusal = 'only the server writes it';
const edit = { policy: rule('*', 'read'), token_policies: ['admin'], jwt_ttl: 60 };
const paths = [...objects, 'sys/policy/service/shop-job', 'sys/policy/hosts-web'];

test.each(paths)('refuses to write or delete %s, even with a root token', async (path) => {
  for (const method of ['POST', 'PUT', 'DELETE', ...(path.startsWith('pki/') ? ['PATCH'] : [])]) {
    const body = method === 'DELETE' ? undefined : edit;
    expect((await admin.call(method, path, { body })).text).toContain(refusal);
    expect((await root.call(method, `shop/${path}`, { body })).text).toContain(refusal);
  }
  expect((await team.call('DELETE', path)).text).not.toContain('derived');
});

test.each<[string, (name: string) => string]>([
  ['in upper case', (name) => name.toUpperCase()],
  ['with percent-encoding', (name) => name.replace('s', '%73').replace('/', '%2F')],
  ['with a long s', (name) => name.replace('s', '%C5%BF')],
  ['with a final slash', (name) => `${name}/`],
  ['with an empty segment', (name) => `/${name}`],
  ['with spaces', (name) => `%20${name}%20`],
])('a name %s changes no derived object', async (_, spell) => {
  const before = await readAll();
  for (const path of paths.map((one) => one.replace(/(service[/-]|hosts-).*/, spell))) {
    await admin.call('POST', path, { body: edit });
    await admin.call('DELETE', path);
  }
  expect(await readAll()).toEqual(before);
});

test('a name in the body changes no derived object', async () => {
  const before = await readAll();
  for (const path of paths) {
    const [folder, name] = path.split(/(?=service[/-]|hosts-)/);
    await admin.call('POST', `${folder}other`, { body: { ...edit, name, role_name: name } });
  }
  expect(await readAll()).toEqual(before);
});

test("refuses every route that changes a host group's AppRole, but not those of its secret IDs", async () => {
  const { paths: routes } = await admin.send('GET', 'sys/internal/specs/openapi');
  const changes = Object.entries<object>(Object(routes))
    .filter(
      ([path]) =>
        /approle.*\{role_name\}/.test(path) && !/secret-id(-accessor)?($|\/)/.test(path.replace('bind-secret-id', '')),
    )
    .flatMap(([path, methods]) =>
      ['post', 'delete'].filter((one) => one in methods).map((method) => ({ method, path })),
    );
  expect(changes.length).toBeGreaterThan(20);
  for (const { method, path } of [...changes, { method: 'post', path: '/auth/approle/import/secret-ids/{role_name}' }])
    for (const name of ['hosts-web', 'Hosts-WEB'])
      expect((await root.call(method.toUpperCase(), `shop${path.replace('{role_name}', name)}`)).text, path).toContain(
        refusal,
      );
  await logInAsHost(admin, 'web');
});

test('follows a mount that moves, and reserves no name in another mount or namespace, or after a deletion', async () => {
  const { admin: other } = await createShopTenant(root, 'other');
  await other.write('sys/policies/acl/service/shop-job', edit);
  await other.write('sys/services/shop-web', { owner: 'shop', runs_on: job, files });
  await other.write('flat/roles/service-shop-web', edit);
  await other.write('auth/approle/role/service-shop-web', {});
  await other.write('sys/remount', { from: 'pki', to: 'moved/pki' });
  await expect(other.write('moved/pki/roles/service-shop-web', {})).rejects.toThrow(refusal);
  await other.send('DELETE', 'sys/services/shop-web');
  await other.write('moved/pki/roles/service-shop-web', {});
});
