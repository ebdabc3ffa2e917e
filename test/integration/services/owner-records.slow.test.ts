import type { PathReport } from '@lockstep/contract/access-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { readCheck } from './diagnosis.fixture.ts';
import { createShopTenant, createTeam, job, logInAsJob, manageServices, rule } from './team.fixture.ts';

let node: TestNode;
let tenants = 0;

beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

const path = 'sys/services/shop-orders';
const inJob = { owner: 'shop', runs_on: job };
const onHosts = { owner: 'shop', runs_on: { hosts: 'web' } };
const createShop = () => createShopTenant(new Session(node, node.rootToken), `tenant-${++tenants}`);
const record = 'sys/service-owners/shop';
const refusal = `runs_on is not among the places of ${record}`;
const listOwnerResults = async (team: Session) =>
  (await readCheck(team)).steps.filter(({ kind }) => kind === 'owner').map(({ result }) => result);

test('a record needs sudo, an existing group and only known keys', async () => {
  const { admin } = await createShop();
  const operator = await admin.grant('operator', rule('sys/service-owners/*', 'create read update delete'));
  await admin.write('sys/service-owners/Shop', { runs_on: [job] });
  expect([await operator.status('POST', record, { runs_on: [] }), await operator.status('DELETE', record)]).toEqual([
    403, 403,
  ]);
  for (const [body, message] of [
    [{ runs_on: [], policies: ['Root'] }, 'cannot include root'],
    [{ runs_on: [], run_on: [] }, 'is unknown'],
    [{}, 'runs_on'],
    [{ runs_on: [job, { hosts: '*b' }] }, 'runs_on.1.hosts must be'],
  ] as const)
    expect(await admin.call('POST', record, body)).toMatchObject({
      status: 400,
      text: expect.stringContaining(message),
    });
  expect((await admin.call('POST', `${record}s`, { runs_on: [] })).text).toContain('create the group');
  expect(await operator.read('data', record)).toEqual({ runs_on: [job], policies: [] });
  expect(await new Session(node, node.rootToken).status('GET', record)).toBe(404);
});

test('narrowing a record refuses writes and fails the check, but stops no service', async () => {
  const { admin, team } = await createShop();
  await admin.write(record, { runs_on: [job] });
  for (const caller of [team, admin]) expect((await caller.call('POST', path, onHosts)).text).toContain(refusal);
  await team.write(path, inJob);
  expect(await listOwnerResults(team)).toEqual(['ok']);
  await admin.write(record, { runs_on: [] });
  expect(await listOwnerResults(team)).toEqual(['failed']);
  await logInAsJob(admin, 'shop-orders');
  expect(await team.status('POST', path, inJob)).toBe(403);
  await admin.send('DELETE', record);
  await team.write(path, onHosts);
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
  const subgroup = await admin.writeFor('data.id', 'identity/group', { name: 'interns' });
  const id = String(await admin.read('data.id', 'identity/group/name/shop'));
  await admin.write(`identity/group/id/${id}`, { name: 'store', member_group_ids: [subgroup] });
  await admin.write('identity/group', { name: 'shop' });
  for (const owner of ['store', 'SHOP', 'interns'])
    expect((await admin.call('POST', path, { ...onHosts, owner })).text).toContain(refusal);
});

test('a member does not evade the record by naming another of her groups', async () => {
  const { admin, team } = await createShop();
  const members = { member_entity_ids: [await team.read('data.entity_id', 'auth/token/lookup-self')] };
  await admin.write('sys/policies/acl/lab', { policy: rule('sys/services/lab-*', 'create') });
  await admin.write('identity/group/name/lab', { ...members, policies: ['lab'] });
  await admin.write('identity/group/name/twin', { ...members, policies: ['shop'] });
  await admin.write('identity/group/name/staff', {
    member_group_ids: [await admin.read('data.id', 'identity/group/name/shop')],
  });
  await admin.write(record, { runs_on: [job] });
  await admin.write('sys/service-owners/lab', { runs_on: [{ hosts: '*' }] });
  for (const owner of ['staff', 'twin', 'lab'])
    expect((await team.call('POST', path, { ...onHosts, owner })).text).toContain(refusal);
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
    expect(await (await logInAsJob(admin, 'shop-orders')).read('data.data.key', secret)).toBe('one');
    expect(await team.status('GET', secret)).toBe(403);
    expect(await listOwnerResults(team)).toEqual(['ok']);
    expect((await team.call('POST', path, { ...inJob, env: { A: 'flat/shop/a' } })).text).toContain(
      `which the owner record ${record} does not have`,
    );
    expect((await team.call('POST', path, { ...production, ...onHosts })).text).toContain(refusal);
  });

  test('lets a member add only plain templates for what she cannot read', async () => {
    const { admin, team } = await delegate();
    await admin.write('sys/policies/acl/production', { policy: rule('*', 'read') });
    const [from, template] = ['secret/prod/orders', '{% if key > "m" %}{{ absent }}{% endif %}'];
    const write = async (caller: Session, entries: object): Promise<string> => {
      const { status, text } = await caller.call('POST', path, { ...inJob, ...entries });
      return status === 200 ? 'ok' : text;
    };
    const rejection = 'so its template may only insert fields';
    const sources = { own: 'flat/shop/orders', live: from };
    for (const entries of [
      { env: { A: { from, template } } },
      { files: { a: { from, template } } },
      { files: { a: { from: 'svid', template } } },
      { files: { a: { sources, template: '{{ own[live.key] }}' } } },
    ])
      expect(await write(team, entries)).toContain(rejection);
    expect(await write(team, { env: { A: { from, template: 'a:{{ key | url_encode }}' } } })).toBe('ok');
    expect(await write(team, { env: { A: { from: sources.own, template } } })).toBe('ok');
    expect(await write(team, { env: { A: { from, template } } })).toContain(rejection);
    expect(await write(admin, { env: { A: { from, template } } })).toBe('ok');
    expect(await write(team, { env: { A: { from, template }, B: { value: 'b' } } })).toBe('ok');
    expect(await write(team, { env: { A: { from, template: template.replace('"m"', '"n"') } } })).toContain(rejection);
  });

  test('fails the check once it is narrowed, but stops no service', async () => {
    const { admin, team } = await delegate();
    await team.write(path, production);
    await admin.write(record, { runs_on: [job], policies: ['other'] });
    expect(await listOwnerResults(team)).toEqual(['failed']);
    expect(await (await logInAsJob(admin, 'shop-orders')).status('GET', secret)).toBe(200);
  });

  test('does not help a member with a deny rule, or an outsider with sudo', async () => {
    const { admin, team } = await delegate();
    await admin.write('sys/policies/acl/shop', { policy: manageServices + rule('secret/data/prod/*', 'deny') });
    expect((await team.call('POST', path, production)).text).toContain('which a policy of your token denies');
    const outsider = await admin.grant('outsider', rule('sys/services/*', 'create update sudo'));
    expect((await outsider.call('POST', path, production)).text).toContain('which your token does not have');
  });

  test('gives nothing to a later group of the same name', async () => {
    const { admin } = await delegate();
    await admin.send('DELETE', 'identity/group/name/shop');
    const successor = await createTeam(admin, 'shop', manageServices);
    expect((await successor.call('POST', path, production)).text).toContain('belongs to an earlier group');
  });

  test('shows each team that could declare a service for a secret', async () => {
    const { admin } = await delegate();
    for (const name of ['lab', 'other']) await createTeam(admin, name, rule(`sys/services/${name}-*`, 'create'));
    await admin.write('sys/service-owners/lab', { runs_on: [job], policies: ['production'] });
    const { indirect } = (await admin.read('data', `sys/access/path?path=${secret}`)) as PathReport;
    const groups = indirect.items.filter(({ principal }) => principal.kind === 'group');
    expect(groups.map(({ principal }) => principal.name).sort()).toEqual(['lab', 'shop']);
  });

  test('states that an outsider with sudo needs access of its own', async () => {
    const { admin } = await delegate();
    await createTeam(admin, 'outsiders', rule('sys/services/*', 'create sudo'));
    const { indirect } = (await admin.read('data', `sys/access/path?path=${secret}`)) as PathReport;
    const grant = indirect.items.find(({ principal }) => principal.name === 'outsiders');
    expect(grant?.step.conditions.join()).toContain("has the service's needs");
  });

  test('keeps the needs of its services in unused and tighten', async () => {
    const { admin, team } = await delegate();
    await team.write(path, production);
    expect(JSON.stringify(await admin.read('data.unused', 'sys/access/unused'))).not.toContain('production');
    expect(await admin.read('data.policy', 'sys/access/tighten?policy=production')).toContain('secret/data/prod/');
  });
});
