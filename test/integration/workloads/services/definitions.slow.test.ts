import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import { createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import {
  createTeam,
  job,
  jobClaims,
  listServiceObjects,
  logInAsHost,
  logInAsJob,
  logInOnHost,
  manageServices,
  prepareNamespace,
  rule,
} from './team.fixture.ts';

let node: TestNode;
let root: TestClient;
let tenants = 0;

beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
});
afterAll(() => node.close());

const tls = { from: 'pki/issue/web', common_name: 'orders.example.com', format: 'pem' };
const orders = {
  owner: 'shop',
  runs_on: { hosts: 'web' },
  env: { API: 'secret/shop/orders' },
  files: { 'tls.pem': tls },
};
const path = 'sys/services/shop-orders';

/** Returns the administrator and a member of the group `shop`, in a new namespace. */
async function createShop(): Promise<{ readonly admin: TestClient; readonly team: TestClient }> {
  const admin = await createKvTenant(root, `tenant-${++tenants}`);
  await prepareNamespace(admin);
  await admin.write('secret/data/shop/orders', { data: { key: 'value' } });
  const policy = manageServices + rule('secret/data/shop/*', 'read') + rule('pki/issue/web', 'update');
  return { admin, team: await createTeam(admin, 'shop', policy) };
}

const listChanges = (team: TestClient, definition: object): Promise<unknown> =>
  team.send('POST', path, { ...definition, dry_run: true }).then((body) => getAt(body, 'data.changed'));

async function listDrift(admin: TestClient): Promise<readonly string[]> {
  const steps = await admin.read(`${path}/check?kinds=owner,derived,certificate`, 'data.steps');
  return (steps as readonly { kind: string; result: string; message: string }[])
    .filter(({ result }) => result !== 'ok')
    .map(({ kind, message }) => `${kind}: ${message}`);
}

test('a team declares a service, whose hosts obtain its token but read no secret', async () => {
  const { admin, team } = await createShop();
  expect(getAt(await team.send('POST', path, orders), 'data')).toMatchObject({
    version: 1,
    derived: [
      'sys/policies/acl/service/shop-orders',
      'auth/spiffe/role/service-shop-orders',
      'pki/roles/service-shop-orders',
    ],
    delivery: {
      files: { 'tls.pem': { from: 'pki/issue/service-shop-orders' } },
      spiffe: { role: 'spiffe/role/hosts-web' },
    },
  });
  await team.write('sys/services/shop-cart', { owner: 'shop', runs_on: { hosts: 'other' } });
  const host = await logInAsHost(admin, 'web');
  const service = await logInOnHost(host, 'web', 'shop-orders');
  expect(await service.read('secret/data/shop/orders', 'data.data.key')).toBe('value');
  expect(await service.read(path, 'data.name')).toBe('shop-orders');
  await service.write('pki/issue/service-shop-orders', { common_name: 'orders.example.com' });
  expect(await host.status('GET', 'secret/data/shop/orders')).toBe(403);
  expect(await service.status('GET', 'secret/data/shop/cart')).toBe(403);
  expect(await service.status('POST', path, { body: orders })).toBe(403);
  await expect(logInOnHost(host, 'web', 'shop-cart')).rejects.toThrow('allowed_workloads');
  await expect(logInOnHost(host, 'other', 'shop-cart')).rejects.toThrow('permission denied');
  for (const name of ['shop-orders', 'shop-cart']) await team.send('DELETE', `sys/services/${name}`);
  expect(await listServiceObjects(admin)).toEqual([]);
});

test("a host receives the events of its group's definitions and secrets, and no others", async () => {
  const { admin, team } = await createShop();
  await team.write(path, orders);
  const { token, namespace } = await logInAsHost(admin, 'web');
  const subscriber = await subscribeToEvents({ http: node.http, rootToken: token, namespace }, '*');
  onTestFinished(subscriber.close);
  const next = (): Promise<string> =>
    subscriber.next().then(({ data }) => `${data.event_type} ${data.event.metadata['data_path']}`);
  await team.write('sys/services/shop-cart', { owner: 'shop', runs_on: job });
  await team.write(path, orders);
  for (const name of ['cart', 'orders']) await admin.write(`secret/data/shop/${name}`, { data: {} });
  expect(await next()).toBe('kv-v2/data-write secret/data/shop/orders');
  await team.write(path, { ...orders, peers: ['shop-cart'] });
  expect(await next()).toBe(`service/write ${path}`);
});

test('only the declared branch of a repository logs in', async () => {
  const { team } = await createShop();
  const gitlab = { project_path: 'acme/shop', ref: 'main', ref_type: 'branch' };
  await team.write('sys/services/shop-hub', { owner: 'shop', runs_on: job });
  await team.write('sys/services/shop-lab', { owner: 'shop', runs_on: { gitlab: job.github } });
  await logInAsJob(team, 'shop-lab', gitlab);
  const svid = await (await logInAsJob(team, 'shop-hub')).send('POST', 'spiffe/role/service-shop-hub/mintjwt', {
    audience: 'a',
  });
  const [, claims = ''] = String(getAt(svid, 'data.token')).split('.');
  expect(JSON.parse(Buffer.from(claims, 'base64url').toString()).sub).toBe('spiffe://example.org/service/shop-hub');
  for (const change of [
    { ref: 'refs/pull/1/merge' },
    { ref: 'refs/tags/main' },
    { repository: 'acme/shop2' },
    { aud: 'other' },
  ])
    await expect(logInAsJob(team, 'shop-hub', { ...jobClaims, ...change })).rejects.toThrow(': 400 ');
  await expect(logInAsJob(team, 'shop-lab', { ...gitlab, ref_type: 'tag' })).rejects.toThrow(': 400 ');
});

describe('a repeated write', () => {
  test.each([{ hosts: 'web' }, job, { kubernetes: 'shop/orders' }])('records nothing on %j', async (place) => {
    const { admin, team } = await createShop();
    const definition = { ...orders, runs_on: place };
    const first = getAt(await team.send('POST', path, definition), 'data');
    const lines = node.audited.length;
    expect(getAt(await team.send('POST', path, definition), 'data')).toEqual(first);
    expect(node.audited.slice(lines)).not.toContain('autopilot');
    expect([await listChanges(team, definition), await listDrift(admin)]).toEqual([[], []]);
  });

  test('is refused once the owner has lost a need, and copies a changed PKI role', async () => {
    const { admin, team } = await createShop();
    await team.write(path, orders);
    await admin.send('PATCH', 'pki/roles/web', { ttl: '2h' });
    expect(await listDrift(admin)).toEqual([expect.stringMatching(/^certificate: .*changed in .*max_ttl/)]);
    await team.write(path, orders);
    expect(await admin.read('pki/roles/service-shop-orders', 'data.max_ttl')).toBe(7_200);
    await admin.send('PATCH', 'pki/roles/web', { allowed_domains: ['example.net'] });
    await admin.write('sys/policies/acl/shop', { policy: manageServices + rule('pki/issue/web', 'update') });
    expect(await listDrift(admin)).toEqual([
      expect.stringMatching(/^owner: .*secret\/data\/shop\/orders/),
      expect.stringMatching(/^certificate: .*orders.example.com not allowed/),
    ]);
    expect(await team.status('POST', path, { body: orders })).toBe(403);
  });
});

describe('a refused write', () => {
  test('never adopts an object, and leaves none behind', async () => {
    const { admin, team } = await createShop();
    for (const [taken, body] of Object.entries({
      'sys/policies/acl/service/shop-orders': { policy: rule('a', 'read') },
      'pki/roles/service-shop-orders': {},
      'auth/approle/role/hosts-web': {},
      'spiffe/role/hosts-web': { template: '/a' },
    })) {
      await admin.write(taken, body);
      const { status, text } = await team.call('POST', path, { body: orders });
      expect([status, text]).toEqual([400, expect.stringContaining(`${taken}, which already exists`)]);
      expect(await listServiceObjects(admin)).toEqual([taken]);
      await admin.send('DELETE', taken);
    }
    expect((await team.call('POST', path, { body: { ...orders, evn: {} } })).text).toContain('evn is unknown');
    await team.write(path, { ...orders, dry_run: true });
    expect(await listServiceObjects(admin)).toEqual([]);
  });

  test("leaves nothing if the objects exceed the namespace's storage quota", async () => {
    const { admin, team } = await createShop();
    await team.write('sys/services/shop-cart', { owner: 'shop', runs_on: job });
    const before = await listServiceObjects(admin);
    await root.write(`sys/quotas/namespace/${admin.namespace.slice(0, -1)}`, { max_storage_bytes: 1 });
    expect(await team.status('POST', path, { body: orders })).toBe(429);
    expect(await listServiceObjects(admin)).toEqual(before);
    await team.send('DELETE', 'sys/services/shop-cart');
    expect(await listServiceObjects(admin)).toEqual([]);
  });
});

test("each derived write is audited with the caller and the request's ID", async () => {
  const { team } = await createShop();
  const { length } = node.audited;
  const id = await team.write(path, { owner: 'shop', runs_on: job }, 'request_id');
  const lines = node.audited
    .slice(length)
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const derived = lines.filter(({ request }) => request?.headers?.['x-correlation-id']?.[0] === id);
  const paths = [
    'sys/policies/acl/service/shop-orders',
    'auth/jwt/role/service-shop-orders',
    'spiffe/role/service-shop-orders',
  ];
  expect(derived.map(({ type, request }) => `${type} ${request.path}`).sort()).toEqual(
    paths.flatMap((one) => [`request ${one}`, `response ${one}`]).sort(),
  );
  const entity = await team.read('auth/token/lookup-self', 'data.entity_id');
  expect(new Set(derived.map(({ auth }) => auth.entity_id))).toEqual(new Set([entity]));
});

test('a team lists the services that it can read, without a list capability', async () => {
  const { admin, team } = await createShop();
  await admin.write('identity/group/name/other', {});
  for (const [name, owner] of Object.entries({ a: 'shop', 'shop-a': 'shop', 'shop-b': 'other', 'shop-c': 'shop' }))
    await admin.write(`sys/services/${name}`, { owner, runs_on: job });
  const list = async (session: TestClient, query = ''): Promise<unknown> =>
    getAt(await session.send('LIST', `sys/services${query}`), 'data');
  expect(await list(team, '?limit=2')).toMatchObject({
    keys: ['shop-a', 'shop-b'],
    key_info: { 'shop-a': { is_own: true }, 'shop-b': { is_own: false, owner: 'other' } },
  });
  expect(await list(team, '?after=shop-b')).toMatchObject({ keys: ['shop-c'] });
  expect(await list(admin)).toMatchObject({ keys: ['a', 'shop-a', 'shop-b', 'shop-c'] });
  expect(await team.with({ token: '' }).status('LIST', 'sys/services')).toBe(403);
  expect(
    await (await grantPolicy(admin, 'none', manageServices + rule('sys/services', 'deny'))).status(
      'LIST',
      'sys/services',
    ),
  ).toBe(403);
  expect(
    await (await createKvTenant(root, 'neighbor')).with({ namespace: admin.namespace }).status('LIST', 'sys/services'),
  ).toBeGreaterThanOrEqual(403);
});

describe('the tokens of a service', () => {
  const works = async (service: TestClient): Promise<boolean> =>
    (await service.status('GET', 'auth/token/lookup-self')) === 200;

  test('end when it moves or is deleted, and do not return with its name', async () => {
    const { admin, team } = await createShop();
    await team.write(path, orders);
    await team.write('sys/services/shop-cart', { owner: 'shop', runs_on: { hosts: 'web' } });
    const host = await logInAsHost(admin, 'web');
    const onHost = await logInOnHost(host, 'web', 'shop-orders');
    const cart = await logInOnHost(host, 'web', 'shop-cart');
    await team.write(path, { ...orders, env: {} });
    expect([await works(onHost), await onHost.status('GET', 'secret/data/shop/orders')]).toEqual([true, 403]);
    await team.write(path, { ...orders, runs_on: job });
    const inJob = await logInAsJob(team, 'shop-orders');
    expect([await works(onHost), await works(inJob), await works(cart)]).toEqual([false, true, true]);
    await expect(logInOnHost(host, 'web', 'shop-orders')).rejects.toThrow('allowed_workloads');
    await team.send('DELETE', path);
    await team.write(path, { ...orders, runs_on: job });
    expect([await works(inJob), await works(await logInAsJob(team, 'shop-orders'))]).toEqual([false, true]);
  });

  test('cannot be obtained with an SVID from an earlier place', async () => {
    const { admin, team } = await createShop();
    await team.write(path, orders);
    const host = await logInAsHost(admin, 'web');
    const mint = { audience: 'lockstep', workload: { name: 'shop-orders' } };
    const login = { jwt: await host.write('spiffe/role/hosts-web/mintjwt', mint, 'data.token') };
    expect(await host.with({ token: '' }).status('POST', 'auth/spiffe/login', { body: login })).toBe(200);
    await team.write(path, { ...orders, runs_on: { hosts: 'other' } });
    expect(await host.with({ token: '' }).status('POST', 'auth/spiffe/login', { body: login })).toBe(403);
    expect(await works(await logInOnHost(await logInAsHost(admin, 'other'), 'other', 'shop-orders'))).toBe(true);
  });

  test('are deleted with their leases, also beyond the first page of the scan', async () => {
    const { admin, team } = await createShop();
    await admin.send('PATCH', 'pki/roles/web', { generate_lease: true });
    await team.write(path, { ...orders, runs_on: job });
    const service = await logInAsJob(team, 'shop-orders');
    const lease = {
      lease_id: await service.write('pki/issue/service-shop-orders', { common_name: tls.common_name }, 'lease_id'),
    };
    for (let round = 0; round < 11; round++)
      await Promise.all(Array.from({ length: 50 }, () => logInAsJob(team, 'shop-orders')));
    const countTokens = async (): Promise<unknown> =>
      getAt(await admin.send('LIST', 'auth/token/accessors'), 'data.keys.length');
    expect([await admin.status('POST', 'sys/leases/lookup', { body: lease }), await countTokens()]).toEqual([200, 553]);
    await team.send('DELETE', path);
    await expect.poll(countTokens).toBe(2);
    await expect.poll(() => admin.status('POST', 'sys/leases/lookup', { body: lease })).toBe(400);
  });
});

describe('a service whose mounts have changed', () => {
  test('deletes its objects in a mount that has moved, and leaves those of a new mount', async () => {
    const { admin, team } = await createShop();
    await team.write(path, orders);
    await admin.write('sys/remount', { from: 'pki', to: 'moved' });
    await admin.write('sys/mounts/pki', { type: 'pki' });
    await admin.write('pki/roles/service-shop-orders', {});
    expect(await admin.read(path, 'data.derived')).toContain('moved/roles/service-shop-orders');
    await team.send('DELETE', path);
    expect(await admin.status('GET', 'moved/roles/service-shop-orders')).toBe(404);
    expect(await listServiceObjects(admin)).toEqual(['pki/roles/service-shop-orders']);
  });

  test('can be deleted without the mounts of its group, and repaired with new ones', async () => {
    const { admin, team } = await createShop();
    for (const one of [path, 'sys/services/shop-cart']) await team.write(one, orders);
    await admin.send('DELETE', 'sys/auth/approle');
    await admin.send('DELETE', 'sys/auth/spiffe');
    expect(await listDrift(admin)).toEqual([
      expect.stringContaining('at auth/spiffe/'),
      expect.stringContaining('at auth/approle/'),
    ]);
    await team.send('DELETE', 'sys/services/shop-cart');
    for (const type of ['approle', 'spiffe']) await admin.write(`sys/auth/${type}`, { type });
    await team.write(path, orders);
    expect(await listDrift(admin)).toEqual([]);
    expect(await admin.read('spiffe/role/hosts-web', 'data.allowed_workloads')).toEqual(['shop-orders']);
  });

  test('ends with its namespace', async () => {
    const { admin, team } = await createShop();
    for (const one of [path, 'sys/services/shop-cart']) await team.write(one, orders);
    await team.send('DELETE', path);
    const namespace = `sys/namespaces/${admin.namespace.slice(0, -1)}`;
    await root.send('DELETE', namespace);
    await expect.poll(() => root.status('GET', namespace)).toBe(404);
  });
});

test('concurrent writes to one group lose no service', async () => {
  const { admin, team } = await createShop();
  const names = ['shop-a', 'shop-b', 'shop-c', 'shop-d'];
  await Promise.all(names.map((name) => team.send('POST', `sys/services/${name}`, orders)));
  expect(await admin.read('spiffe/role/hosts-web', 'data.allowed_workloads')).toEqual(names);
});
