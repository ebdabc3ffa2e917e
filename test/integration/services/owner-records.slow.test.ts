import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { Session } from '../namespaces/tenants.fixture.ts';
import { readCheck } from './diagnosis.fixture.ts';
import { createShopTenant, job, logInAsJob, rule } from './team.fixture.ts';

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

test('a record needs sudo, an existing group and only runs_on', async () => {
  const { admin } = await createShop();
  const operator = await admin.grant('operator', rule('sys/service-owners/*', 'create read update delete'));
  await admin.write('sys/service-owners/Shop', { runs_on: [job] });
  expect([await operator.status('POST', record, { runs_on: [] }), await operator.status('DELETE', record)]).toEqual([
    403, 403,
  ]);
  for (const [body, message] of [
    [{ runs_on: [], policies: ['a'] }, 'is not supported yet'],
    [{ runs_on: [], run_on: [] }, 'is unknown'],
    [{}, 'runs_on'],
    [{ runs_on: [job, { hosts: '*b' }] }, 'runs_on.1.hosts must be'],
  ] as const)
    expect(await admin.call('POST', record, body)).toMatchObject({
      status: 400,
      text: expect.stringContaining(message),
    });
  expect((await admin.call('POST', `${record}s`, { runs_on: [] })).text).toContain('create the group');
  expect(await operator.read('data', record)).toEqual({ runs_on: [job] });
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
