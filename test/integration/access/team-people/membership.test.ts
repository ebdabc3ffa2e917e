import type { TeamPeople } from '@lockstep/reports/team-people';
import { afterAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { logInNewUser } from '../../../support/tenants.fixture.ts';
import { logInWithJwt } from '../../workloads/services/team.fixture.ts';
import { createShop } from '../teams/teams.fixture.ts';
import { accept, hire, invite, password, readRefusal } from './people.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead, member } = await createShop(node, 'people');
const add = 'sys/teams/shop/people/add';
const remove = 'sys/teams/shop/people/remove';
const production = 'secret/data/shop/production/orders';
const staging = 'secret/data/shop/staging/orders';
for (const path of [production, staging]) await lead.write(path, { data: { a: 'b' } });
const findAccessor = (mount: string) => admin.read<string>(`sys/auth/${mount}`, 'data.accessor');
const findEntityId = (name: string) => admin.read<string>(`identity/entity/name/${name}`, 'data.id');

describe('adding', () => {
  test('a lead invites a member, a lead and a pipeline, and each gets only that role', async () => {
    const people = [
      await hire(lead, 'new-member'),
      await hire(lead, 'new-lead', { lead: true }),
      await hire(lead, 'deploy', { environment: 'production' }),
    ];
    const statuses = people.map((one) => Promise.all([staging, production].map((path) => one.status('GET', path))));
    expect(await Promise.all(statuses)).toEqual([
      [200, 403],
      [200, 200],
      [403, 200],
    ]);
    await invite(lead, 'pending');
    const { people: listed } = await lead.read<TeamPeople>('sys/teams/shop/people/list');
    expect(listed.filter(({ name }) => /^(new|deploy|pending)/.test(name))).toMatchObject([
      { kind: 'person', name: 'deploy', role: 'guest', environments: ['production'] },
      { kind: 'person', name: 'new-lead', role: 'lead' },
      { kind: 'person', name: 'new-member', role: 'member' },
      { kind: 'invitation', name: 'pending', role: 'member' },
    ]);
    await lead.write(remove, { name: 'new-lead' });
  });

  test('a member, even with temporary access, adds and removes nobody', async () => {
    const id = await member.write('sys/access-requests', { group: 'shop-production', reason: 'a' }, 'data.id');
    await lead.write(`sys/access-requests/${id}/approve`, {});
    expect(await member.status('GET', production)).toBe(200);
    for (const path of [add, remove]) expect(await member.status('POST', path, { body: { name: 'mia' } })).toBe(403);
    await member.write(`sys/access-requests/${id}/end`, {});
  });

  test('adds an existing user without an invitation, and leaves her password and policies', async () => {
    await admin.write('auth/userpass/users/old', { password, token_policies: ['own'] });
    const membership = { role: 'member', environments: [] };
    expect(await lead.write(add, { name: 'Old' })).toEqual({ name: 'Old', state: 'added', ...membership });
    expect(await lead.write(add, { name: 'old' })).toEqual({ name: 'old', state: 'unchanged', ...membership });
    expect(await lead.with({ token: '' }).write('auth/userpass/login/old', { password }, 'auth')).toMatchObject({
      token_policies: ['default', 'own'],
      identity_policies: expect.arrayContaining(['team/shop-members']),
    });
  });

  test("a member's invitation that replaces a lead's makes no lead, and each response has the resulting role", async () => {
    await invite(lead, 'twice', { lead: true });
    expect(await (await hire(lead, 'twice')).status('GET', production)).toBe(403);
    expect(await lead.write(add, { name: 'Ann' })).toMatchObject({ role: 'lead' });
    const environments = ['production'];
    const guest = await lead.write(add, { name: 'thrice', environment: 'production' });
    expect(guest).toMatchObject({ state: 'invited', role: 'guest', environments });
    expect(await lead.write(add, { name: 'thrice' })).toMatchObject({ role: 'member', environments });
  });

  test.each([
    [{ name: 'a', policies: ['admin'] }, 'policies'],
    [{ name: 'a', groups: ['admins'] }, 'groups'],
    [{ name: 'a', environment: 'staging' }, 'must be protected'],
    [{ name: 'a', environment: 'leads' }, 'must be one of dev, staging, production'],
    [{ name: 'a', environment: 'production', lead: true }, 'does not apply to a lead'],
    [{ name: 'shop-members', group: true, lead: true }, 'no external group'],
    [{ name: '../a' }, 'name'],
    [{ name: 'host-web-1' }, 'reserved'],
  ])('refuses %j', async (body, message) => {
    expect(await readRefusal(lead, add, body)).toContain(message);
  });

  test('a lead cannot invite a name that is in use, prepared or contained', async () => {
    await admin.write('auth/jwt/role/people', { role_type: 'jwt', user_claim: 'sub', bound_audiences: ['lockstep'] });
    const atJwt = await logInWithJwt(admin, 'people', { sub: 'sam' });
    expect(await readRefusal(lead, add, { name: 'sam' })).toContain('in use at auth/jwt');
    await lead.write(add, { name: 'sam', auth_mount: 'jwt' });
    expect(await atJwt.status('GET', staging)).toBe(200);

    await admin.write('sys/users/invited/invite', { policies: ['admin'] });
    expect(await readRefusal(lead, add, { name: 'invited' })).toContain('someone else has invited');

    const early = await invite(lead, 'prepared');
    const canonical_id = await admin.write('identity/entity', { name: 'prepared', policies: ['admin'] }, 'data.id');
    const mount_accessor = await findAccessor('userpass');
    await admin.write('identity/entity-alias', { name: 'prepared', canonical_id, mount_accessor });
    expect(await readRefusal(lead, add, { name: 'prepared' })).toContain('is prepared');
    expect(await accept(lead, 'prepared', early)).toBe(400);

    await logInNewUser(admin, 'thief');
    await admin.write('sys/containment/contain', { principal: 'thief' });
    expect(await readRefusal(lead, add, { name: 'thief' })).toContain('contained');
    await admin.write('sys/users/thief/remove', {});
    expect(await readRefusal(lead, add, { name: 'thief' })).toContain('contained');
  });

  test('a lead cannot add a host, or choose a name by which a policy grants paths', async () => {
    await lead.write('sys/hosts/groups/shop-dev/invite', { name: 'one' });
    expect(await readRefusal(lead, add, { name: 'host-one' })).toContain('is a host');

    const policy = await admin.read<string>('sys/policies/acl/default', 'data.policy');
    const home = 'path "secret/data/home/{{identity.entity.name}}" { capabilities = ["read"] }';
    await admin.write('sys/policies/acl/default', { policy: policy + home });
    expect(await readRefusal(lead, add, { name: 'former' })).toContain('only an administrator can invite');
    expect(await readRefusal(admin, add, { name: 'former' })).toBe('accepted');
    await admin.write('sys/policies/acl/default', { policy });
  });

  test('an external group joins and leaves, and a departure says that it still gives access', async () => {
    const role = { role_type: 'jwt', user_claim: 'sub', groups_claim: 'groups', bound_audiences: ['lockstep'] };
    await admin.write('auth/jwt/role/staff', role);
    const canonical_id = await admin.write('identity/group', { name: 'staff', type: 'external' }, 'data.id');
    await admin.write('identity/group-alias', {
      name: 'staff',
      canonical_id,
      mount_accessor: await findAccessor('jwt'),
    });
    const eli = await logInWithJwt(admin, 'staff', { sub: 'eli', groups: ['staff'] });
    await lead.write(add, { name: 'staff', group: true });
    expect(await eli.status('GET', staging)).toBe(200);
    expect(await lead.send('POST', remove, { name: 'eli' })).toMatchObject({
      warnings: [expect.stringContaining('STILL HAS ACCESS through the group "staff"')],
    });
    const id = await lead.write(remove, { name: 'staff', group: true }, 'data.id');
    expect(await eli.status('GET', staging)).toBe(403);
    expect(await lead.read(`sys/teams/shop/people/exposures?id=${id}`)).toMatchObject({
      replace: [{ name: 'secret/shop/staging/orders' }],
    });
  });
});

describe('leads', () => {
  test('her invitations end when she stops being a lead, and stay ended', async () => {
    const second = await hire(lead, 'second', { lead: true });
    const secret = await invite(second, 'friend');
    expect(await lead.write(remove, { name: 'second', lead: true })).toMatchObject({
      ended_invitations: ['friend'],
      environments: ['production'],
      is_login_deleted: false,
    });
    expect([await second.status('GET', staging), await second.status('GET', production)]).toEqual([200, 403]);
    await lead.write(add, { name: 'second', lead: true });
    expect(await accept(lead, 'friend', secret)).toBe(400);
    await lead.write(remove, { name: 'second' });
  });

  test('the invitation of a lead ends with the external group that made her one', async () => {
    await lead.write(add, { name: 'staff', group: true, lead: true });
    const secret = await invite(await logInWithJwt(admin, 'staff', { sub: 'eli', groups: ['staff'] }), 'guest');
    await lead.write(remove, { name: 'staff', group: true });
    expect(await accept(lead, 'guest', secret)).toBe(400);
  });

  test('only an administrator removes the last lead, even if two leave at once', async () => {
    await admin.write('sys/teams/pair', {});
    const names = ['left', 'right'];
    const leads = await Promise.all(names.map((name) => hire(admin, name, { lead: true }, 'pair')));
    const path = 'sys/teams/pair/people/remove';
    const results = await Promise.all(leads.map((one, at) => readRefusal(one, path, { name: names[at] ?? '' })));
    expect(results.toSorted()).toEqual(['accepted', expect.stringContaining('is the last lead')]);
    await admin.write(path, { name: names[1 - results.indexOf('accepted')] });
    expect(await admin.read('sys/teams/pair/people/list')).toEqual({ people: [] });
  });

  test("a lead has no route to another team's people", async () => {
    await admin.write('sys/teams/other', {});
    for (const action of ['add', 'remove'])
      expect(await lead.status('POST', `sys/teams/other/people/${action}`, { body: { name: 'ann' } })).toBe(403);
    for (const list of ['list', 'exposures?environments=dev'])
      expect(await lead.status('GET', `sys/teams/other/people/${list}`)).toBe(403);
  });
});

describe('a login that a lead has invited, and may hold herself', () => {
  test('gets nothing from an administrator until she confirms it', async () => {
    await hire(lead, 'bob');
    const id = await findEntityId('bob');
    const other = await admin.write('identity/entity', { name: 'robert', policies: ['admin'] }, 'data.id');
    const [atJwt, atUserpass] = await Promise.all(['jwt', 'userpass'].map(findAccessor));
    const child = admin.with({ namespace: await admin.write('sys/namespaces/child', {}, 'data.path') });
    const grants = [
      [admin, 'identity/group/name/admins', { policies: ['admin'], member_entity_ids: [id] }],
      [child, 'identity/group/name/admins', { member_entity_ids: [id] }],
      [admin, 'identity/entity/name/bob', { policies: ['admin'] }],
      [admin, 'auth/userpass/users/bob', { token_policies: ['admin'] }],
      [admin, 'auth/userpass/users/bob/policies', { token_policies: ['more'] }],
      [admin, 'identity/entity-alias', { name: 'bob', canonical_id: id, mount_accessor: atJwt }],
      [admin, 'identity/entity-alias', { name: 'bob', canonical_id: other, mount_accessor: atUserpass }],
      [admin, 'identity/entity/merge', { from_entity_ids: [other], to_entity_id: id }],
    ] as const;
    await admin.write('identity/entity/name/bob', { metadata: { desk: '4' } });
    for (const [client, path, body] of grants)
      expect(await readRefusal(client, path, body), path).toContain('lockstep user confirm bob');
    expect(await lead.status('POST', 'sys/users/bob/confirm', { body: {} })).toBe(403);
    await admin.write('sys/users/bob/confirm', {});
    for (const [client, path, body] of grants.slice(0, 6))
      expect(await readRefusal(client, path, body)).toBe('accepted');
  });

  test("is confirmed by an administrator's reset, which ends the lead's use of it", async () => {
    const held = await hire(lead, 'cem');
    const secret = await admin.write('sys/users/cem/reset', {}, 'data.secret');
    await admin.with({ token: '' }).write('sys/users/cem/accept', { secret, password: 'another password' });
    await admin.write('identity/entity/name/cem', { policies: ['admin'] });
    expect(await held.status('GET', 'auth/token/lookup-self')).toBe(403);
  });

  test('joins another team only if its lead names the inviting team', async () => {
    await admin.write('sys/teams/billing', {});
    const otherLead = await hire(admin, 'bea', { lead: true }, 'billing');
    await hire(lead, 'dan');
    const path = 'sys/teams/billing/people/add';
    expect(await readRefusal(otherLead, path, { name: 'dan' })).toContain('--invited-by=shop');
    expect(await readRefusal(otherLead, path, { name: 'dan', invited_by: 'shop' })).toBe('accepted');
    // An administrator has invited her.
    expect(await readRefusal(lead, add, { name: 'bea' })).toBe('accepted');
  });
});
