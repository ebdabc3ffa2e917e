import type { ObjectHistory } from '@lockstep/reports/history-reports';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import { createShopTenant, job, rule } from './team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
const { admin, team } = await createShopTenant(root, 'shop');

const toRoute = (path: string): string => `sys/history?path=${encodeURIComponent(path)}`;
const read = async (path: string, session = admin) => (await session.read(toRoute(path))) as ObjectHistory;
const readVersions = async (path: string) => (await read(path)).versions;

test('authorizes like a read of the object', async () => {
  const names = ['open', 'denied', 'wrapped'];
  for (const name of names) await admin.write(`sys/policies/acl/${name}`, { policy: '# text' });
  const rules =
    rule('sys/polic*', 'read') +
    rule('sys/policies/acl/denied', 'deny') +
    rule('sys/policies/acl/wrapped', 'read', 'min_wrapping_ttl = "1m"');
  const reader = await grantPolicy(admin, 'reader', rules);
  for (const folder of ['sys/policy', 'sys/policies/acl'])
    for (const name of [...names, 'OPEN', 'DENIED', 'missing'])
      for (const session of [reader, team, admin.with({ token: '' }), admin.with({ namespace: '' })]) {
        const path = `${folder}/${name}`;
        expect(await session.status('GET', toRoute(path)), path).toBe(await session.status('GET', path));
      }
  const barred = await grantPolicy(admin, 'barred', rules + rule('sys/history', 'deny'));
  expect(await barred.status('GET', toRoute('sys/policy/open'))).toBe(403);
  for (const path of ['kv/secret', 'sys/services/a/check', 'sys/policy'])
    expect(await admin.status('GET', toRoute(path)), path).toBe(400);
});

test.for([toRoute('sys/policy/shop'), 'sys/service-health'])(
  '%s refuses a token without remaining uses, and one of another tenant',
  async (path) => {
    const limited = await admin.createToken({ num_uses: 1 });
    expect(await limited.status('GET', path)).toBe(200);
    const outsider = (await createKvTenant(root, `other-${path.length}`)).with({ namespace: admin.namespace });
    const statuses = await Promise.all([admin, limited, outsider].map((one) => one.status('GET', path)));
    expect(statuses).toEqual([200, 403, 403]);
  },
);

test('records each change of a policy under any spelling, and hides the authors of ancestor namespaces', async () => {
  await admin.write('sys/policy/Web', { rules: '# one' });
  await admin.write('sys/policies/acl/web', { policy: '# one' });
  expect(await admin.status('POST', 'sys/policies/acl/web', { body: { policy: 'path {' } })).toBe(400);
  await root.write('shop/sys/policies/acl/WEB', { policy: '# two' });
  await admin.send('DELETE', 'sys/policy/web');
  expect(await readVersions('sys/policy/wEb')).toMatchObject([
    { version: 3, deleted: true, data: null },
    { version: 2, data: { policy: '# two' }, author: { actor: '(ancestor namespace)', entity_id: '' } },
    { version: 1, data: { policy: '# one' }, author: { actor: 'token' } },
  ]);
});

test('gives a service and its history the same numbers, also after a deletion', async () => {
  const path = 'sys/services/shop-orders';
  const definition = { owner: 'shop', runs_on: job };
  const author = {
    actor: expect.stringContaining('member-of-shop'),
    entity_id: await team.read('auth/token/lookup-self', 'data.entity_id'),
  };
  await team.write(path, definition);
  await team.write(path, { ...definition, peers: ['a'], dry_run: true });
  await team.send('DELETE', path);
  expect(await team.write(path, definition, 'data.version')).toBe(3);
  expect((await read(path, team)).versions).toMatchObject([3, 2, 1].map((version) => ({ version, author })));
  expect((await readVersions('sys/policies/acl/service/shop-orders'))[0]).toMatchObject({ version: 3, author });
  await admin.write('sys/service-owners/Shop', { runs_on: [job] });
  expect(await readVersions('sys/service-owners/SHOP')).toMatchObject([{ data: { runs_on: [job] } }, { version: 1 }]);
});

test('follows a group through a rename and the deletion of a member', async () => {
  const member = await admin.write('identity/entity', {}, 'data.id');
  const id = await admin.write('identity/group', { name: 'Old', member_entity_ids: [member] }, 'data.id');
  await admin.write('identity/group/name/Old', { member_entity_ids: [member] });
  await admin.write(`identity/group/id/${id}`, { name: 'new', policies: ['shop'] });
  await admin.send('DELETE', `identity/entity/id/${member}`);
  const changes = [{ members: { removed: [member] } }, { data: { name: 'new', policies: ['shop'] } }];
  const creation = { data: { name: 'Old' }, members: { added: [member] } };
  expect(await readVersions(`identity/group/id/${id}`)).toMatchObject([...changes, creation]);
  expect(await readVersions('identity/group/name/NEW')).toMatchObject(changes);
  expect(await readVersions('identity/group/name/old')).toMatchObject([{ deleted: true }, creation]);
});

test('follows an access rule through the rename and the deletion of its group', async () => {
  const id = await admin.write('identity/group/name/live', {}, 'data.id');
  const body = { requesters: ['shop'], approvers: ['shop'], auth_mount: 'userpass' };
  for (const name of ['Live', 'live']) await admin.write(`sys/access-rules/${name}`, body);
  const data = await admin.read('sys/access-rules/live');
  await admin.write(`identity/group/id/${id}`, { name: 'production' });
  await admin.send('DELETE', `identity/group/id/${id}`);
  for (const name of ['live', 'production'])
    expect(await readVersions(`sys/access-rules/${name}`)).toMatchObject([{ deleted: true }, { data }]);
});

test('keeps 20 versions, or two large ones, and says how many it omits', async () => {
  const path = 'sys/policies/acl/busy';
  await Promise.all(Array.from({ length: 23 }, (_, at) => admin.send('POST', path, { policy: `# ${at}` })));
  expect(await read(path)).toMatchObject({ omitted: 3, versions: { length: 20 } });
  for (const letter of 'abc') await admin.write(path, { policy: `# ${letter.repeat(300_000)}` });
  expect(await read(path)).toMatchObject({ omitted: 24, versions: { length: 2 } });
});

test('drops the oldest deleted objects before they fill a storage quota, but no existing object', async () => {
  const small = await createKvTenant(root, 'small');
  await root.write('sys/quotas/namespace/small', { max_storage_bytes: 200_000 });
  for (let at = 0; at < 30; at++) {
    await small.write(`sys/policy/p${at}`, { policy: `# ${'a'.repeat(10_000)}` });
    await small.send('DELETE', `sys/policy/p${at}`);
    if (at === 0) await small.write('sys/policy/p0', { policy: '# again' });
  }
  expect(await small.status('GET', toRoute('sys/policy/p1'))).toBe(404);
  expect((await read('sys/policy/p29', small)).versions).toHaveLength(2);
  expect((await read('sys/policy/p0', small)).versions).toHaveLength(3);
});

test('accepts one of several concurrent writes of a service with the same cas', async () => {
  const path = 'sys/services/shop-contended';
  const write = (cas: number | null, id: number) =>
    team.status('POST', path, { body: { owner: 'shop', runs_on: job, env: { ID: { value: `${cas}-${id}` } }, cas } });
  for (const cas of [1, -1, null]) expect(await write(cas, 0)).toBe(400);
  for (const cas of [0, 1]) {
    const statuses = await Promise.all([0, 1, 2, 3].map((id) => write(cas, id)));
    expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 400, 400, 400]);
    expect(await team.read(path, 'data.env.ID.value')).toBe(`${cas}-${statuses.indexOf(200)}`);
  }
});
