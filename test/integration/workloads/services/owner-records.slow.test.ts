import type { PathReport } from '@lockstep/reports/access-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { grantPolicy, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { readCheck } from './diagnosis.fixture.ts';
import {
  anyPlace,
  createShopTenant,
  createTeam,
  job,
  logInAsHost,
  logInAsJob,
  logInOnHost,
  manageServices,
  rule,
} from './team.fixture.ts';

let node: TestNode;
let tenants = 0;

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

const path = 'sys/services/shop-orders';
const inJob = { owner: 'shop', runs_on: job };
const onHosts = { owner: 'shop', runs_on: { hosts: 'web' } };
const createShop = () => createShopTenant(node.client, `tenant-${++tenants}`);
const record = 'sys/service-owners/shop';
const refusal = `runs_on is not among the places of ${record}`;
const listOwnerResults = async (team: TestClient) =>
  (await readCheck(team)).steps.filter(({ kind }) => kind === 'owner').map(({ result }) => result);

test('a record needs sudo, an existing group and only known keys', async () => {
  const { admin } = await createShop();
  const operator = await grantPolicy(admin, 'operator', rule('sys/service-owners/*', 'create read update delete'));
  await admin.write('sys/service-owners/Shop', { runs_on: [job] });
  expect([
    await operator.status('POST', record, { body: { runs_on: [] } }),
    await operator.status('DELETE', record),
  ]).toEqual([403, 403]);
  for (const [body, message] of [
    [{ runs_on: [], policies: ['Root'] }, 'cannot include root'],
    [{ runs_on: [], run_on: [] }, 'is unknown'],
    [{}, 'runs_on'],
    [{ runs_on: [], token_bound_cidrs: ['office'] }, 'not an IP address'],
    [{ runs_on: [], token_max_ttl: '25h' }, 'token_max_ttl'],
    [{ runs_on: [job, { hosts: '*b' }] }, 'runs_on.1.hosts must be'],
  ] as const)
    expect(await admin.call('POST', record, { body })).toMatchObject({
      status: 400,
      text: expect.stringContaining(message),
    });
  expect((await admin.call('POST', `${record}s`, { body: { runs_on: [] } })).text).toContain('create the group');
  expect(await operator.read(record)).toEqual({
    runs_on: [job],
    policies: [],
    token_bound_cidrs: [],
    token_max_ttl: 0,
  });
  expect(await node.client.status('GET', record)).toBe(404);
});

test('narrowing a record refuses writes and logins, and fails the check', async () => {
  const { admin, team } = await createShop();
  await admin.write(record, { runs_on: [job] });
  for (const caller of [team, admin])
    expect((await caller.call('POST', path, { body: onHosts })).text).toContain(refusal);
  await team.write(path, inJob);
  expect(await listOwnerResults(team)).toEqual(['ok']);
  await admin.write(record, { runs_on: [] });
  expect(await listOwnerResults(team)).toEqual(['failed']);
  await expect(logInAsJob(admin, 'shop-orders')).rejects.toThrow(`outside the places of ${record}`);
  expect(await team.status('POST', path, { body: inJob })).toBe(403);
});

test('only sudo writes a service whose owner has no record', async () => {
  const { admin, team } = await createShop();
  await admin.send('DELETE', record);
  await expect(team.write(path, inJob)).rejects.toThrow('has no owner record');
  for (const caller of [admin, admin.with({ token: node.rootToken })]) await caller.write(path, inJob);
  await logInAsJob(admin, 'shop-orders');
  await expect(team.write(path, onHosts)).rejects.toThrow('has no owner record');
  await expect(team.write(path, { runs_on: job })).rejects.toThrow('owner');
  await team.send('DELETE', path);
});

describe('a member of shop and of a subgroup of billing', () => {
  const api = 'sys/services/billing-api';
  const billing = { owner: 'billing', runs_on: { github: { repository: 'acme/billing', branch: 'main' } } };

  async function createBilling(): Promise<{ readonly admin: TestClient; readonly ann: TestClient }> {
    const { admin, team: ann } = await createShop();
    await admin.write('sys/policies/acl/billing', { policy: rule('sys/services/billing-*', 'create update delete') });
    const subgroup = await admin.write(
      'identity/group',
      {
        name: 'billing-developers',
        policies: ['billing'],
        member_entity_ids: [await ann.read('auth/token/lookup-self', 'data.entity_id')],
      },
      'data.id',
    );
    await admin.write('identity/group/name/billing', { member_group_ids: [subgroup] });
    await admin.write('sys/service-owners/billing', { runs_on: [billing.runs_on] });
    await admin.write(api, billing);
    return { admin, ann };
  }

  test("cannot change a service's owner without sudo", async () => {
    const { admin, ann } = await createBilling();
    for (const isDryRun of [true, false])
      await expect(ann.write(api, { ...inJob, dry_run: isDryRun })).rejects.toThrow('needs sudo');
    expect(await ann.status('PATCH', api, { body: inJob })).toBeGreaterThanOrEqual(400);
    await expect(logInAsJob(admin, 'billing-api')).rejects.toThrow('claim');
    await ann.write(api, { ...billing, owner: 'Billing' });
    await admin.write(api, inJob);
    await logInAsJob(admin, 'billing-api');
    // A rollback writes an earlier definition.
    await expect(ann.write(api, billing)).rejects.toThrow('needs sudo');
  });

  test("cannot create a service of billing's name with the owner shop", async () => {
    const { ann } = await createBilling();
    await ann.send('DELETE', api);
    for (const one of [api, 'sys/services/billing-new'])
      await expect(ann.write(one, inJob)).rejects.toThrow('whose policies do not allow');
    await expect(ann.write(api, { ...inJob, owner: 'billing-developers' })).rejects.toThrow('is not among the places');
    await ann.write(api, { ...billing, owner: 'billing-developers' });
  });

  test.each(['POST', 'DELETE'])("cannot take the service after a %s of its owner's group", async (method) => {
    const { admin, ann } = await createBilling();
    const id = String(await admin.read('identity/group/name/billing', 'data.id'));
    await admin.send(method, `identity/group/id/${id}`, method === 'POST' ? { name: 'finance' } : undefined);
    expect([await ann.status('POST', api, { body: inJob }), await ann.status('DELETE', api)]).toEqual([403, 403]);
  });
});

describe('the token limits of a record', () => {
  test.each([inJob, onHosts])('apply to the next login of an existing service in $runs_on', async (definition) => {
    const { admin, team } = await createShop();
    await team.write(path, definition);
    const logIn = async () =>
      definition === inJob
        ? logInAsJob(admin, 'SHOP-orders')
        : logInOnHost(await logInAsHost(admin, 'web'), 'web', 'shop-orders');
    const limits = { token_bound_cidrs: ['127.0.0.0/24'], token_max_ttl: 600 };
    await admin.write(record, { ...anyPlace, ...limits });
    expect(await admin.read(record)).toMatchObject(limits);
    const service = await logIn();
    await service.write('auth/token/renew-self', { increment: '1h' });
    expect(await service.read('auth/token/lookup-self', 'data.bound_cidrs')).toEqual(limits.token_bound_cidrs);
    expect(await service.read('auth/token/lookup-self', 'data.ttl')).toBeLessThanOrEqual(600);
    await admin.write(record, { ...anyPlace, token_bound_cidrs: ['127.9.0.0/16'] });
    await expect(logIn()).rejects.toThrow('permission denied');
    await expect(service.read('auth/token/lookup-self')).rejects.toThrow('token_bound_cidrs');
    await admin.write(record, anyPlace);
    expect(await (await logIn()).read('auth/token/lookup-self', 'data.ttl')).toBeGreaterThan(600);
  });

  test.each(['renamed', 'deleted'])('still apply after a group that inherits them is %s', async (change) => {
    const { admin } = await createShop();
    const id = await admin.write('identity/group', { name: 'checkout' }, 'data.id');
    await admin.write('identity/group/name/shop', { member_group_ids: [id] });
    await admin.write(record, { ...anyPlace, token_bound_cidrs: ['127.9.0.0/16'] });
    await admin.write(path, { ...inJob, owner: 'checkout' });
    await expect(logInAsJob(admin, 'shop-orders')).rejects.toThrow('permission denied');
    if (change === 'renamed') await admin.write(`identity/group/id/${id}`, { name: 'payments' });
    else await admin.send('DELETE', `identity/group/id/${id}`);
    await expect(logInAsJob(admin, 'shop-orders').then(() => 'logged in')).rejects.toThrow('permission denied');
  });

  test('all apply if a group inherits several records', async () => {
    const { admin, team } = await createShop();
    await team.write(path, inJob);
    await admin.send('DELETE', record);
    const members = { member_group_ids: [await admin.read('identity/group/name/shop', 'data.id')] };
    const addParent = async (name: string, limits: object): Promise<void> => {
      await admin.write(`identity/group/name/${name}`, members);
      await admin.write(`sys/service-owners/${name}`, { ...anyPlace, ...limits });
    };
    await addParent('wide', { token_bound_cidrs: ['127.0.0.0/16'], token_max_ttl: 300 });
    await addParent('narrow', { token_bound_cidrs: ['127.0.0.0/24', '127.9.0.0/16'], token_max_ttl: 600 });
    await addParent('unlimited', {});
    expect(await (await logInAsJob(admin, 'shop-orders')).read('auth/token/lookup-self')).toMatchObject({
      bound_cidrs: ['127.0.0.0/24'],
      explicit_max_ttl: 300,
    });
    await addParent('disjoint', { token_bound_cidrs: ['127.8.0.0/16'] });
    await expect(logInAsJob(admin, 'shop-orders')).rejects.toThrow('permission denied');
  });
});

test('a service whose auth method has moved is compared by its current path', async () => {
  const { admin, team } = await createShop();
  await admin.write(record, { runs_on: [job] });
  await team.write(path, inJob);
  await admin.write('sys/remount', { from: 'auth/jwt', to: 'auth/old' });
  expect(await listOwnerResults(team)).toEqual(['failed']);
  await admin.write(record, { runs_on: [{ ...job, mount: 'old' }] });
  expect(await listOwnerResults(team)).toEqual(['ok']);
});

test('a record binds a renamed group, a new group of its name, and a subgroup', async () => {
  const { admin } = await createShop();
  await admin.write(record, { runs_on: [job] });
  const subgroup = await admin.write('identity/group', { name: 'interns' }, 'data.id');
  const id = String(await admin.read('identity/group/name/shop', 'data.id'));
  await admin.write(`identity/group/id/${id}`, { name: 'store', member_group_ids: [subgroup] });
  await admin.write('identity/group', { name: 'shop' });
  for (const owner of ['store', 'SHOP', 'interns'])
    expect((await admin.call('POST', path, { body: { ...onHosts, owner } })).text).toContain(refusal);
});

test('a member does not evade the record by naming another of her groups', async () => {
  const { admin, team } = await createShop();
  const members = { member_entity_ids: [await team.read('auth/token/lookup-self', 'data.entity_id')] };
  await admin.write('sys/policies/acl/lab', { policy: rule('sys/services/lab-*', 'create') });
  await admin.write('identity/group/name/lab', { ...members, policies: ['lab'] });
  await admin.write('identity/group/name/twin', { ...members, policies: ['shop'] });
  await admin.write('identity/group/name/staff', {
    member_group_ids: [await admin.read('identity/group/name/shop', 'data.id')],
  });
  await admin.write(record, { runs_on: [job] });
  await admin.write('sys/service-owners/lab', { runs_on: [{ hosts: '*' }] });
  for (const owner of ['staff', 'twin', 'lab'])
    await expect(team.write(path, { ...onHosts, owner })).rejects.toThrow(
      owner === 'lab' ? 'whose policies do not allow' : 'has no owner record',
    );
  await team.write('sys/services/lab-a', { ...onHosts, owner: 'lab' });
});

describe('a record with policies', () => {
  const production = { ...inJob, env: { API: 'secret/prod/orders' } };
  const secret = 'secret/data/prod/orders';

  async function delegate(): ReturnType<typeof createShop> {
    const { admin, team } = await createShop();
    await admin.write(secret, { data: { key: 'one' } });
    await admin.write('sys/policies/acl/production', { policy: rule('secret/data/prod/*', 'read') });
    await admin.write(record, { runs_on: [job], policies: ['production'] });
    return { admin, team };
  }

  test("gives a service what its members cannot read, and nothing of the group's own", async () => {
    const { admin, team } = await delegate();
    await team.write(path, production);
    expect(await (await logInAsJob(admin, 'shop-orders')).read(secret, 'data.data.key')).toBe('one');
    expect(await team.status('GET', secret)).toBe(403);
    expect(await listOwnerResults(team)).toEqual(['ok']);
    expect((await team.call('POST', path, { body: { ...inJob, env: { A: 'flat/shop/a' } } })).text).toContain(
      `which the owner record ${record} does not have`,
    );
    expect((await team.call('POST', path, { body: { ...production, ...onHosts } })).text).toContain(refusal);
  });

  test('returns no value to a member whose template uses a secret that she cannot read', async () => {
    const { admin, team } = await delegate();
    await admin.write(secret, { data: { key: 'hidden-value' } });
    const template = '{% if key > "a" %}{{ [key] }}{% endif %}';
    const definition = { ...inJob, env: { A: { from: 'secret/prod/orders', template } } };
    const replies: unknown[] = [
      await team.send('POST', path, { ...definition, dry_run: true }),
      await team.send('POST', path, definition),
    ];
    for (const one of [path, `${path}/check`, `${path}/status`, 'sys/service-health'])
      replies.push(await team.read(one));
    expect(JSON.stringify(replies)).not.toContain('hidden-value');
  });

  test('fails the check and denies the path once it is narrowed', async () => {
    const { admin, team } = await delegate();
    await team.write(path, production);
    await admin.write(record, { runs_on: [job], policies: ['other'] });
    expect(await listOwnerResults(team)).toEqual(['failed']);
    expect(await (await logInAsJob(admin, 'shop-orders')).status('GET', secret)).toBe(403);
  });

  test('does not help a member with a deny rule, or an outsider with sudo', async () => {
    const { admin, team } = await delegate();
    await admin.write('sys/policies/acl/shop', { policy: manageServices + rule('secret/data/prod/*', 'deny') });
    expect((await team.call('POST', path, { body: production })).text).toContain('which a policy of your token denies');
    const outsider = await grantPolicy(admin, 'outsider', rule('sys/services/*', 'create update sudo'));
    expect((await outsider.call('POST', path, { body: production })).text).toContain('which your token does not have');
  });

  test('gives nothing to a later group of the same name', async () => {
    const { admin } = await delegate();
    await admin.send('DELETE', 'identity/group/name/shop');
    const { session: successor, entityId } = await logInNewUser(admin, 'successor');
    await admin.write('identity/group/name/shop', { policies: ['shop'], member_entity_ids: [entityId] });
    expect((await successor.call('POST', path, { body: production })).text).toContain('belongs to an earlier group');
  });

  test('shows each team that could declare a service for a secret', async () => {
    const { admin } = await delegate();
    for (const name of ['lab', 'other']) await createTeam(admin, name, rule(`sys/services/${name}-*`, 'create'));
    await admin.write('sys/service-owners/lab', { runs_on: [job], policies: ['production'] });
    const { indirect } = (await admin.read(`sys/access/path?path=${secret}`)) as PathReport;
    const groups = indirect.items.filter(({ principal }) => principal.kind === 'group');
    expect(groups.map(({ principal }) => principal.name).sort()).toEqual(['lab', 'shop']);
  });

  test('states that an outsider with sudo needs access of its own', async () => {
    const { admin } = await delegate();
    await createTeam(admin, 'outsiders', rule('sys/services/*', 'create sudo'));
    const { indirect } = (await admin.read(`sys/access/path?path=${secret}`)) as PathReport;
    const grant = indirect.items.find(({ principal }) => principal.name === 'outsiders');
    expect(grant?.step.conditions.join()).toContain("has the service's needs");
  });

  test('keeps the needs of its services in unused and tighten', async () => {
    const { admin, team } = await delegate();
    await team.write(path, production);
    expect(JSON.stringify(await admin.read('sys/access/unused', 'data.unused'))).not.toContain('production');
    expect(await admin.read('sys/access/tighten?policy=production', 'data.policy')).toContain('secret/data/prod/');
  });
});
