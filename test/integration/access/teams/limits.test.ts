import { readRetirement } from '@lockstep/auth/token/containment/retirements';
import { teamPolicyHeader } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { logInNewUser } from '../../../support/tenants.fixture.ts';
import { rule } from '../../workloads/services/team.fixture.ts';
import { changeMembers, createShop } from './teams.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const environments = Object.fromEntries(Array.from({ length: 16 }, (_, at) => [`e${at}`, {}]));

test('takes no access from an administrator who creates many teams, or whom leads add to them', async () => {
  const { admin, lead } = await createShop(node, 'many');
  const { session: firstLead } = await logInNewUser(admin, 'ada', ['admin']);
  const warnings: unknown[] = [];
  for (let at = 0; at < 12; at++)
    warnings.push((await firstLead.send('POST', `sys/teams/t${at}`, { environments }))['warnings']);
  expect(await firstLead.status('GET', 'sys/mounts')).toBe(200);
  expect(String(warnings.at(-1))).toContain('too many teams');
  await expect(lead.write('sys/teams/shop/people/add', { name: 'ada' })).rejects.toThrow('too many teams');
});

test("refuses environments for which a person's policies have no room", async () => {
  const { admin, lead } = await createShop(node, 'growth');
  const { session: ada } = await logInNewUser(admin, 'ada', ['admin']);
  const teams = Array.from({ length: 12 }, (_, at) => `sys/teams/t${at}`);
  for (const path of teams) {
    await admin.write(path, {});
    await admin.write(`${path}/people/add`, { name: 'ann', lead: true });
    await lead.write(`${path}/people/add`, { name: 'ada', lead: true });
  }
  const answers: string[] = [];
  for (const path of teams) answers.push((await lead.call('POST', path, { body: { environments } })).text);
  expect(answers[0]).toContain('e15');
  expect(answers.at(-1)).toMatch(/(ada|ann)\\" is in too many teams/);
  expect(await ada.status('GET', 'sys/mounts')).toBe(200);
  for (const path of teams) expect(await lead.status('GET', `${path}/people/list`)).toBe(200);
  await lead.write('sys/teams/t11', { environments: { dev: {}, staging: {}, production: {} } });
});

test('takes no other access from a person whose external groups are in too many teams together', async () => {
  const { admin, lead } = await createShop(node, 'external');
  await admin.write('sys/policies/acl/team/z', { policy: `${teamPolicyHeader}${rule('sys/auth', 'deny')}` });
  const { session: ada, entityId } = await logInNewUser(admin, 'ada', ['admin', 'team/z']);
  const groups = ['g0', 'g1', 'g2', 'g3'];
  for (const name of groups) {
    await admin.write(`identity/group/name/${name}`, { type: 'external' });
    await admin.write(`identity/group-alias`, {
      name,
      mount_accessor: await admin.read('sys/auth', 'data.userpass/.accessor'),
      canonical_id: await admin.read(`identity/group/name/${name}`, 'data.id'),
    });
    for (const team of ['a', 'b', 'c']) {
      await admin.write(`sys/teams/${name}${team}`, { environments });
      await admin.write(`sys/teams/${name}${team}/people/add`, { name, group: true, lead: true });
    }
  }
  for (const name of groups) await changeMembers(node, admin, name, { added: [entityId] });
  expect(await ada.status('GET', 'sys/mounts')).toBe(200);
  expect(await ada.status('GET', 'sys/auth')).toBe(403);
  await expect(lead.write('sys/teams/shop/people/add', { name: 'g0', group: true })).rejects.toThrow('too many teams');
});

test("keeps a member from using up the namespace's host groups", async () => {
  const { admin, lead, member } = await createShop(node, 'groups');
  const invite = (session: typeof member, group: string, name = group) =>
    session.write(`sys/hosts/groups/${group}/invite`, { name });
  for (let at = 0; at < 64; at++) await invite(member, `shop-dev-${at}`);
  await expect(invite(member, 'shop-dev-64')).rejects.toThrow('64 host groups');
  const definition = { runs_on: { hosts: 'shop-dev-64' }, env: { A: { value: 'b' } } };
  await expect(member.write('sys/services/shop-dev-a', definition)).rejects.toThrow('64 host groups');
  await invite(member, 'shop-dev-0', 'second');
  await invite(lead, 'shop-production');
  await invite(admin, 'shop-dev-64');
});

test("keeps a member from using up the namespace's services", async () => {
  const { admin, lead, member } = await createShop(node, 'services');
  const runs_on = { kubernetes: 'shop/a' };
  await lead.write('sys/teams/shop', { environments: { dev: { open: true, runs_on: [runs_on] }, production: {} } });
  for (let at = 0; at < 200; at++) await member.write(`sys/services/shop-dev-${at}`, {});
  await expect(member.write('sys/services/shop-dev-200', {})).rejects.toThrow('200 services');
  await member.write('sys/services/shop-dev-0', { env: { A: { value: 'b' } } });
  await lead.write('sys/services/shop-production-a', {});
  await admin.write('sys/services/shop-dev-200', {});
});

test("counts the removed hosts of all of an environment's groups in one share, within that of its team", async () => {
  const { admin } = await createShop(node, 'retirements');
  await admin.write('sys/teams/billing', {});
  const store = node.runtime.state(clusterMounts.token);
  const listKeys = async () => new Set(await store.keys({ prefix: 'retirement/', limit: 1_000 }));
  const listShares = async (group: string): Promise<ReadonlySet<string>> => {
    const before = await listKeys();
    for (const action of ['invite', 'remove']) await admin.write(`sys/hosts/groups/${group}/${action}`, { name: 'a' });
    const [key = ''] = (await listKeys()).difference(before);
    return new Set(readRetirement(store, key.slice('retirement/'.length))?.shares);
  };
  const own = await listShares('shop-dev-a');
  const countSeparate = async (group: string) => (await listShares(group)).difference(own).size;
  expect(await countSeparate('shop-dev-b')).toBe(0);
  expect(await countSeparate('shop-production')).toBe(1);
  expect(await countSeparate('billing-dev')).toBe(2);
});
