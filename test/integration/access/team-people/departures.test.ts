import type { PathReport } from '@lockstep/reports/access-reports';
import type { TeamExposures, TeamPeople } from '@lockstep/reports/team-people';
import { afterAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { getAt } from '../../../support/get-at.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { grantPolicy } from '../../../support/tenants.fixture.ts';
import { logInOnHost, logInWithJwt, rule } from '../../workloads/services/team.fixture.ts';
import { createShop, setEnvironments } from '../teams/teams.fixture.ts';
import { hire, invite, password, readRefusal, remove, writeLeasingRole } from './people.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead, member } = await createShop(node, 'departures');
await admin.write('sys/teams/billing', {});

const put = (path: string, data: object, client = lead) => client.write(`secret/data/${path}`, { data });
const listNames = (items: TeamExposures['replace']) => items.map(({ kind, name }) => `${kind} ${name}`);
const isRevoked = async (serial: unknown, client = admin): Promise<boolean> =>
  (await client.read(`pki/cert/${String(serial)}`, 'data.revocation_time')) !== 0;

/** Invites a host, and logs in as it. */
async function enrollHost(inviter: TestClient, group: string, name: string): Promise<TestClient> {
  const token = await inviter.write(`sys/hosts/groups/${group}/invite`, { name }, 'data.wrapping_token');
  const { role_id, secret_id } = await inviter.with({ token }).write('sys/wrapping/unwrap', {});
  return await inviter.with({ token: '' }).obtainToken('auth/approle/login', { role_id, secret_id });
}

describe('a departure', () => {
  test('ends memberships, requests and leases, and deletes the login that the team created', async () => {
    await writeLeasingRole(admin, 'shop-dev');
    const lee = await hire(lead, 'lee');
    const issue = (client: TestClient) => client.write('pki/issue/shop-dev', { common_name: 'a' }, 'lease_id');
    const own = await issue(lee);
    const kept = await issue(member);
    const id = await lee.write('sys/access-requests', { group: 'shop-production', reason: 'a' }, 'data.id');
    await lead.write(`sys/access-requests/${id}/approve`, {});
    expect(await remove(lead, 'lee')).toMatchObject({
      groups: ['shop-members'],
      ended_requests: 1,
      revoked_leases: 1,
      is_login_deleted: true,
    });
    expect(await lead.read(`sys/access-requests/${id}`)).toMatchObject({ end_reason: 'the requester left the team' });
    expect(await lee.status('GET', 'auth/token/lookup-self')).toBe(403);
    expect(await admin.status('POST', 'auth/userpass/login/lee', { body: { password } })).toBe(400);
    const lookUp = (lease_id: unknown) => admin.status('POST', 'sys/leases/lookup', { body: { lease_id } });
    await waitUntil(async () => (await lookUp(own)) === 400, 'the revocation');
    expect(await lookUp(kept)).toBe(200);
  });

  test("keeps a login with another use, and neither touches nor names another team's objects", async () => {
    await writeLeasingRole(admin, 'billing-dev');
    await put('billing/dev/ledger', { key: 'a' }, admin);
    const kim = await hire(lead, 'kim');
    await admin.write('sys/teams/billing/people/add', { name: 'kim', invited_by: 'shop' });
    await kim.read('secret/data/billing/dev/ledger');
    await kim.write('pki/issue/billing-dev', { common_name: 'a' });
    await kim.write('sys/hosts/groups/billing-dev/invite', { name: 'ledger-1' });
    for (const group of ['shop-production', 'billing-production'])
      await kim.write('sys/access-requests', { group, reason: 'a' });
    const removed = await remove(lead, 'kim');
    expect(removed).toMatchObject({ ended_requests: 1, revoked_leases: 0, is_login_deleted: false });
    expect(removed).toMatchObject({ replace: [], review: [], gaps: [] });
    expect(await kim.status('GET', 'secret/data/billing/dev/ledger')).toBe(200);
    expect(await remove(lead, 'kim')).toMatchObject({ groups: [], is_login_deleted: false });
  });

  test('keeps a login that another invitation created, or that has a policy', async () => {
    await hire(admin, 'ida', {}, 'billing');
    await lead.write('sys/teams/shop/people/add', { name: 'ida' });
    await admin.write('sys/teams/billing/people/remove', { name: 'ida' });
    await hire(admin, 'jo');
    await admin.write('auth/userpass/users/jo/policies', { token_policies: ['own'] });
    for (const name of ['ida', 'jo'])
      expect(await remove(lead, name)).toMatchObject({ groups: ['shop-members'], is_login_deleted: false });
  });

  test('lists a secret that was read and then moved at its new path, its copies, and no field names', async () => {
    const value = 'https://search.example.com/key';
    await put('shop/staging/search', { URL: value });
    await put('shop/production/orders', { SEARCH_URL: value, OTHER: 'only in production' });
    await put('shop/staging/unread', { key: 'nobody has read this' });
    const max = await hire(lead, 'max');
    await max.read('secret/data/shop/staging/search');
    await put('shop/dev/written', { key: 'she chose this' }, max);
    for (const path of ['staging/unread', 'production/orders']) await max.read(`secret/subkeys/shop/${path}`);
    await lead.write('secret/move/shop/staging/search', { to: 'shop/staging/index' });
    const { replace, gaps } = await remove(lead, 'max');
    expect(listNames(replace)).toEqual([
      'secret secret/shop/dev/written',
      'secret secret/shop/staging/index',
      'copy secret/shop/production/orders#SEARCH_URL',
    ]);
    expect(gaps).toEqual([]);
  });

  test('lists the copies of the versions that she has read, of several secrets, and of no earlier version', async () => {
    const value = (name: string): string => `the-value-of-${name}`;
    await put('shop/dev/first', { key: value('earlier') });
    await put('shop/dev/first', { key: value('read') });
    const uma = await hire(lead, 'uma');
    await uma.read('secret/data/shop/dev/first');
    await put('shop/dev/first', { key: value('later') });
    await put('shop/dev/second', { key: value('written') }, uma);
    await put('shop/dev/second', { key: value('replacement') });
    await put('shop/production/copies', { EARLIER: value('earlier'), READ: value('read'), WRITTEN: value('written') });
    const { replace } = await remove(lead, 'uma');
    expect(listNames(replace.filter(({ kind }) => kind === 'copy'))).toEqual([
      'copy secret/shop/production/copies#READ',
      'copy secret/shop/production/copies#WRITTEN',
    ]);
  });

  test('lists her certificates, hosts, services and invited people, but not what those have read', async () => {
    await admin.write('pki/roles/shop-staging', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    await put('shop/staging/api', { key: 'a' });
    const noa = await hire(lead, 'noa', { lead: true });
    await hire(noa, 'friend');
    const serial = await noa.write('pki/issue/shop-staging', { common_name: 'a' }, 'data.serial_number');
    await lead.write('pki/issue/shop-staging', { common_name: 'b' });
    const definition = {
      owner: 'shop-staging',
      runs_on: { hosts: 'shop-staging' },
      env_from: ['secret/shop/staging/api'],
    };
    await noa.write('sys/services/shop-staging-api', definition);
    await enrollHost(lead, 'shop-staging', 'test-2');
    const service = await logInOnHost(
      await enrollHost(noa, 'shop-staging', 'test-1'),
      'shop-staging',
      'shop-staging-api',
    );
    await service.read('secret/data/shop/staging/api');
    const { replace, review } = await remove(lead, 'noa');
    expect(listNames(replace)).toEqual([`certificate pki/cert/${serial}`]);
    expect(listNames(review)).toEqual(['host test-1', 'service shop-staging-api', 'person friend']);
    expect(await service.status('GET', 'secret/data/shop/staging/api')).toBe(200);
  });

  test("revokes and lists her certificates, but only those of the team's roles", async () => {
    for (const role of ['shop-staging', 'billing-staging'])
      await admin.write(`pki/roles/${role}`, { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    const pia = await hire(lead, 'pia');
    await admin.write('sys/teams/billing/people/add', { name: 'pia', invited_by: 'shop' });
    const issue = (client: TestClient, role: string) =>
      client.write(`pki/issue/${role}`, { common_name: 'a' }, 'data.serial_number');
    const serials = [
      await issue(pia, 'shop-staging'),
      await issue(pia, 'billing-staging'),
      await issue(member, 'shop-staging'),
    ];
    const removed = await remove(lead, 'pia');
    expect(removed).toMatchObject({ revoked_certificates: 1, may_have_more_certificates: false });
    expect(await Promise.all(serials.map((serial) => isRevoked(serial)))).toEqual([true, false, false]);
    const detail = expect.stringMatching(/^for a, revoked on \d{4}-/);
    expect(removed.replace).toEqual([{ kind: 'certificate', name: `pki/cert/${serials[0]}`, detail }]);
  });

  test('revokes only the certificates of the environment that she loses', async () => {
    await admin.write('pki/roles/shop-production-web', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    const ria = await hire(lead, 'ria', { lead: true });
    const serials: unknown[] = [];
    for (const role of ['shop-production-web', 'shop-staging'])
      serials.push(await ria.write(`pki/issue/${role}`, { common_name: 'a' }, 'data.serial_number'));
    await lead.write('sys/teams/shop/people/remove', { name: 'ria', lead: true });
    expect(await Promise.all(serials.map((serial) => isRevoked(serial)))).toEqual([true, false]);
  });

  test('leaves further certificates to the leader, and spares those that she obtains after her return', async () => {
    const shop = await createShop(node, 'certificates');
    await shop.admin.write('pki/roles/shop-dev', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    const issue = () => shop.member.write('pki/issue/shop-dev', { common_name: 'a' }, 'data.serial_number');
    for (let round = 0; round < 10; round++) await Promise.all(Array.from({ length: 30 }, issue));
    expect(await shop.lead.write('sys/teams/shop/people/remove', { name: 'mia' })).toMatchObject({
      revoked_certificates: 128,
      may_have_more_certificates: true,
    });
    await shop.lead.write('sys/teams/shop/people/add', { name: 'mia' });
    const later = await issue();
    const countRevoked = async () => getAt(await shop.admin.send('LIST', 'pki/certs/revoked'), 'data.keys.length');
    await expect.poll(countRevoked, { timeout: 20_000 }).toBe(300);
    expect(await isRevoked(later, shop.admin)).toBe(false);
  });

  test("lets a lead revoke the members' certificates after a protection", async () => {
    const shop = await createShop(node, 'protection');
    await shop.admin.write('pki/roles/shop-staging', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
    const serials: unknown[] = [];
    for (const person of [shop.member, shop.lead])
      serials.push(await person.write('pki/issue/shop-staging', { common_name: 'a' }, 'data.serial_number'));
    await setEnvironments(shop.lead, { staging: {} });
    const path = 'sys/teams/shop/people/revoke-certificates';
    const body = { environments: ['staging'] };
    expect(await shop.member.status('POST', path, { body })).toBe(403);
    expect(await shop.lead.write(path, body)).toEqual({ revoked_certificates: 1 });
    expect(await Promise.all(serials.map((serial) => isRevoked(serial, shop.admin)))).toEqual([true, false]);
    expect(await shop.lead.write(path, body)).toEqual({ revoked_certificates: 0 });
  });

  test('lists what a host that she invited has read, if that host has been removed', async () => {
    await put('shop/dev/laptop', { key: 'a' });
    await lead.write('sys/services/shop-dev-laptop-api', {
      runs_on: { hosts: 'shop-dev-laptop' },
      env_from: ['secret/shop/dev/laptop'],
    });
    const oli = await hire(lead, 'oli');
    const host = await enrollHost(oli, 'shop-dev-laptop', 'laptop');
    const service = await logInOnHost(host, 'shop-dev-laptop', 'shop-dev-laptop-api');
    await service.read('secret/data/shop/dev/laptop');
    await oli.write('sys/hosts/groups/shop-dev-laptop/remove', { name: 'laptop' });
    expect(listNames((await remove(lead, 'oli')).replace)).toEqual(['secret secret/shop/dev/laptop']);
  });
});

describe('a name that stands for several', async () => {
  const shop = await createShop(node, 'namesakes');
  const path = 'sys/teams/shop/people/remove';
  const listNamed = async (name: string) =>
    (await shop.lead.read<TeamPeople>('sys/teams/shop/people/list')).people.filter((one) => one.name === name);
  const role = { role_type: 'jwt', user_claim: 'sub', groups_claim: 'groups', bound_audiences: ['lockstep'] };
  await shop.admin.write('auth/jwt/role/staff', role);

  test('withdraws an invitation, and leaves the person who has joined through a group', async () => {
    await invite(shop.lead, 'sam');
    const canonical_id = await shop.admin.write('identity/group', { name: 'staff', type: 'external' }, 'data.id');
    const mount_accessor = await shop.admin.read('sys/auth/jwt', 'data.accessor');
    await shop.admin.write('identity/group-alias', { name: 'staff', canonical_id, mount_accessor });
    await shop.lead.write('sys/teams/shop/people/add', { name: 'staff', group: true });
    await writeLeasingRole(shop.admin, 'shop-dev');
    const sam = await logInWithJwt(shop.admin, 'staff', { sub: 'sam', groups: ['staff'] });
    const serial = await sam.write('pki/issue/shop-dev', { common_name: 'a' }, 'data.serial_number');
    const body = { name: 'sam', invitation: true };
    expect(await shop.lead.write(path, body)).toMatchObject({ id: '', ended_invitations: ['sam'], revoked_leases: 0 });
    expect(await listNamed('sam')).toEqual([]);
    expect(await readRefusal(shop.lead, path, body)).toContain('no invitation named');
    expect(await isRevoked(serial, shop.admin)).toBe(false);
  });

  test('removes the one of two members whose ID is given, and nobody for another ID', async () => {
    await logInWithJwt(shop.admin, 'staff', { sub: 'mia', groups: [] });
    await shop.lead.write('sys/teams/shop/people/add', { name: 'mia', auth_mount: 'jwt' });
    const [first, second] = await listNamed('mia');
    const id = first?.id ?? '';
    await invite(shop.lead, 'kai');
    expect(await readRefusal(shop.lead, path, { name: 'mia' })).toContain('several people');
    expect(await readRefusal(shop.lead, path, { name: 'kai', id })).toContain('has that ID');
    expect(await readRefusal(shop.lead, path, { name: 'kai', id, invitation: true })).toContain('only to a person');
    expect(await listNamed('kai')).toHaveLength(1);
    await shop.lead.write(path, { name: 'mia', id });
    expect(await listNamed('mia')).toEqual([second]);
  });
});

test('a former lead keeps no protected environment to which she has admitted herself', async () => {
  await put('shop/production/kept', { key: 'a' });
  const pat = await hire(lead, 'pat', { lead: true });
  await pat.write('sys/teams/shop/people/add', { name: 'pat', environment: 'production' });
  await lead.write('sys/teams/shop/people/remove', { name: 'pat', lead: true });
  expect(await pat.status('GET', 'secret/data/shop/production/kept')).toBe(403);
  expect(await pat.status('GET', 'secret/subkeys/shop/production/kept')).toBe(200);
});

test('protecting an open environment lists what members have read there, and their hosts', async () => {
  const environments = { dev: { open: true }, staging: { open: true }, production: {} };
  await lead.write('sys/teams/shop', { environments: { ...environments, demo: { open: true } } });
  for (const path of ['shop/demo/read', 'shop/demo/leads', 'shop/dev/read']) await put(path, { key: 'a' });
  for (const path of ['demo/read', 'dev/read']) await member.read(`secret/data/shop/${path}`);
  await member.write('sys/hosts/groups/shop-demo-eu/invite', { name: 'demo-1' });
  await member.write('sys/hosts/groups/shop-dev/invite', { name: 'dev-1' });
  await writeLeasingRole(admin, 'shop-demo');
  await member.write('pki/issue/shop-demo', { common_name: 'a' });
  await lead.write('sys/teams/shop', { environments: { ...environments, demo: {} } });
  await waitUntil(
    async () => (await admin.status('LIST', 'sys/leases/lookup/pki/issue/shop-demo')) === 404,
    'the revocation',
  );
  const { replace, review } = await lead.read<TeamExposures>('sys/teams/shop/people/exposures?environments=demo');
  expect(listNames([...replace, ...review])).toEqual(['secret secret/shop/demo/read', 'host demo-1']);
});

describe('access reports', () => {
  const report = (client: TestClient, path: string) => client.read<PathReport>(`sys/access/path?path=${path}`);

  test('show a member her colleagues, services and hosts with an old version, and nothing of another team', async () => {
    const path = 'secret/data/shop/dev/mail';
    await put('shop/dev/mail', { key: 'old' });
    const definition = { owner: 'shop-dev', runs_on: { hosts: 'shop-dev' }, env_from: ['secret/shop/dev/mail'] };
    await lead.write('sys/services/shop-dev-mail', definition);
    const service = await logInOnHost(await enrollHost(lead, 'shop-dev', 'mail-1'), 'shop-dev', 'shop-dev-mail');
    const outsider = await hire(admin, 'outsider', {}, 'billing');
    await admin.write('sys/policies/acl/foreign', { policy: `path "${path}" { capabilities = ["read"] }` });
    await admin.write('identity/entity/name/outsider', { policies: ['foreign'] });
    for (const reader of [await hire(lead, 'colleague'), service, outsider]) await reader.read(path);
    await put('shop/dev/mail', { key: 'new' }, member);

    const seen = await report(member, path);
    const outdated = seen.current_version?.not_read_by.items.map(({ caller }) => caller) ?? [];
    expect(outdated.map(({ name }) => name).sort()).toEqual(['colleague', expect.stringContaining('shop-dev-mail')]);
    expect(outdated.flatMap(({ hosts }) => hosts.map(({ name }) => name))).toEqual(['host-mail-1']);
    expect(seen.can.items.map(({ principal }) => principal.name)).toEqual(
      expect.arrayContaining(['colleague', 'shop-dev', 'shop-leads']),
    );
    expect(JSON.stringify(seen)).not.toMatch(/outsider|billing|foreign/);
    expect(JSON.stringify(await report(admin, path))).toContain('outsider');
    expect(await member.status('POST', 'sys/access/principal', { body: { name: 'outsider' } })).toBe(404);
  });

  test('say whether a reader outside the team has an old version, without naming her', async () => {
    const path = 'secret/data/shop/production/smtp';
    await put('shop/production/smtp', { key: 'old' });
    const outsider = await grantPolicy(admin, 'smtp', `path "${path}" { capabilities = ["read"] }`);
    await outsider.read(path);
    await put('shop/production/smtp', { key: 'new' });
    const readVersion = async () => (await report(lead, path)).current_version;
    expect(await readVersion()).toMatchObject({ not_read_by: { total: 0 }, has_hidden_readers: true });
    await outsider.read(path);
    expect(await readVersion()).toMatchObject({ has_hidden_readers: false });
    const reviewer = await grantPolicy(admin, 'reviewer', rule(path, 'read') + rule('sys/access/path', 'read'));
    expect((await report(reviewer, path)).current_version).not.toHaveProperty('has_hidden_readers');
  });

  test('show a protected environment only to leads', async () => {
    await put('shop/production/mail', { key: 'a' });
    expect(await member.status('GET', 'sys/access/path?path=secret/shop/production/mail')).toBe(403);
    expect(await lead.status('GET', 'sys/access/path?path=secret/billing/dev/ledger')).toBe(403);
    const { can } = await report(lead, 'secret/shop/production/mail');
    expect(can.items.map(({ principal }) => principal.name)).toContain('shop-leads');
    const ofLead = await member.write('sys/access/principal', { name: 'ann' });
    expect(JSON.stringify(ofLead)).not.toContain('secret/data/shop/production');
  });

  test("list the leads, who can add people, wherever their team's groups have access", async () => {
    await put('shared/key', { key: 'a' }, admin);
    await admin.write('sys/policies/acl/shared', { policy: 'path "secret/data/shared/*" { capabilities = ["read"] }' });
    const id = await admin.read('identity/group/name/shop-production', 'data.id');
    await admin.write('identity/group/name/shared', { policies: ['shared'], member_group_ids: [id] });
    const { can } = await report(admin, 'secret/shared/key');
    const names = can.items.map(({ principal }) => principal.login_name ?? principal.name);
    expect(names).toEqual(expect.arrayContaining(['shop-leads', 'ann']));
    expect(names).not.toContain('mia');
  });
});
