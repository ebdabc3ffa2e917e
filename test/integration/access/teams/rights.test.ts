import type { HostList } from '@lockstep/reports/service-reports';
import type { TeamReaders } from '@lockstep/reports/team-reports';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { getAt } from '../../../support/get-at.ts';
import { grantPolicy, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { createTeam, job, logInAsHost, logInAsJob, logInOnHost, rule } from '../../workloads/services/team.fixture.ts';
import { changeMembers, createShop, grantAccess, readEntityId, setEnvironments } from './teams.fixture.ts';
import type { JsonObject } from '@lockstep/contract/json';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead, member, addPerson } = await createShop(node, 'rights');
for (const environment of ['staging', 'production']) {
  await admin.write(`secret/data/shop/${environment}/orders`, { data: { KEY: 'value' } });
  await admin.write(`pki/roles/shop-${environment}`, { allow_any_name: true, key_type: 'ec', ttl: '1h' });
}

type Request = readonly [method: string, path: string, body?: JsonObject];

/** The requests succeed in this order, and can be repeated. */
function listSecretRequests(environment: string): readonly Request[] {
  const path = `shop/${environment}`;
  return [
    ['POST', `secret/data/${path}`, { data: { a: 'b' } }],
    ['GET', `secret/data/${path}`],
    ['GET', `secret/data/${path}/orders`],
    ['POST', `secret/data/${path}/a`, { data: { a: 'b' } }],
    ['POST', `secret/data/${path}/a`, { data: { a: 'c' } }],
    ['POST', `secret/rollback/${path}/a`, { version: 1 }],
    ['POST', `secret/metadata/${path}/a`, { rotation_period: '720h' }],
    ['GET', `secret/metadata/${path}/a`],
    ['LIST', `secret/detailed-metadata/${path}/`],
    ['POST', `secret/move/${path}/a`, { to: `${path}/b` }],
    ['DELETE', `secret/data/${path}/b`],
    ['POST', `secret/undelete/${path}/b`, { versions: [3] }],
    ['POST', `secret/delete/${path}/b`, { versions: [1] }],
    ['POST', `secret/destroy/${path}/b`, { versions: [1] }],
    ['DELETE', `secret/metadata/${path}/b`],
    ['POST', `pki/issue/shop-${environment}`, { common_name: 'a.example.com' }],
  ];
}

function listDeployRequests(environment: string): readonly Request[] {
  const name = `shop-${environment}`;
  const files = { tls: { from: `pki/issue/${name}`, common_name: 'a.example.com', format: 'pem' } };
  return [
    ['POST', `sys/services/${name}-api`, { env_from: [`secret/shop/${environment}/orders`], files }],
    ['POST', `sys/hosts/groups/${name}/invite`, { name: `${name}-1` }],
    ['POST', `sys/services/${name}-api/rollout`, { now: true }],
    ['POST', `sys/hosts/groups/${name}/remove`, { name: `${name}-1` }],
    ['DELETE', `sys/services/${name}-api`],
  ];
}

async function sendAll(session: TestClient, requests: readonly Request[]): Promise<void> {
  for (const [method, path, body] of requests) await session.send(method, path, body);
}

async function expectDenials(session: TestClient, requests: readonly Request[], advice: string): Promise<void> {
  for (const [method, path, body] of requests) {
    const { status, text } = await session.call(method, path, { body });
    expect([status, text], `${method} ${path}`).toEqual([403, expect.stringContaining(advice)]);
  }
}

test('lets a member do everything in an open environment, and a lead in a protected one', async () => {
  await sendAll(member, [...listSecretRequests('staging'), ...listDeployRequests('staging')]);
  await sendAll(lead, [...listSecretRequests('production'), ...listDeployRequests('production')]);
  await member.read('sys/access/path?path=secret/shop/staging/orders');
});

test('denies a member a protected environment, and says whom to ask', async () => {
  await expectDenials(
    member,
    listSecretRequests('production'),
    'lockstep access request --reason=TEXT shop-production',
  );
  await expectDenials(member, listDeployRequests('production'), 'the leads manage');
  const copies: readonly Request[] = [
    ['POST', 'secret/copy/shop/production/orders', { to: 'shop/dev/stolen' }],
    ['POST', 'secret/copy/shop/production', { to: 'shop/dev/stolen', recursive: true }],
    ['POST', 'secret/copy/shop/staging/orders', { to: 'shop/production/new' }],
  ];
  await expectDenials(member, copies, 'access request');
  const { session: outsider } = await logInNewUser(admin, 'outsider');
  expect((await outsider.call('GET', 'secret/data/shop/production/orders')).text).not.toContain('protected');
});

test('shows a member the names of protected secrets, and no custom metadata', async () => {
  const path = 'shop/production/mail';
  await lead.write(`secret/data/${path}`, { data: { PASSWORD: 'hunter2' } });
  await lead.write(`secret/metadata/${path}`, { custom_metadata: { note: 'was hunter1' } });
  expect(await member.send('LIST', 'secret/metadata/shop/')).toMatchObject({
    data: { keys: expect.arrayContaining(['production/']) },
  });
  expect(await member.send('LIST', 'secret/metadata/shop/production/')).toMatchObject({
    data: { keys: ['mail', 'orders'] },
  });
  expect(await member.read(`secret/subkeys/${path}`)).toMatchObject({
    subkeys: { PASSWORD: null },
    metadata: { custom_metadata: null },
  });
  const granted = await grantPolicy(admin, 'subkeys', rule('secret/subkeys/*', 'read'));
  for (const session of [lead, granted])
    expect((await session.call('GET', `secret/subkeys/${path}`)).text).toContain('hunter1');
  await lead.send('DELETE', `secret/data/${path}`);
  const deleted = await member.call('GET', `secret/subkeys/${path}`);
  expect([deleted.status, deleted.text.includes('hunter')]).toEqual([404, false]);
});

test('gives a service the owner and place of its environment, and shows it to members', async () => {
  await lead.write('sys/services/shop-production-web', { env_from: ['secret/shop/production/orders'] });
  expect(await admin.read('sys/services/shop-production-web')).toMatchObject({
    owner: 'shop-production',
    runs_on: { hosts: 'shop-production' },
  });
  for (const suffix of ['', '/check', '/status', '/rollout'])
    expect(JSON.stringify(await member.read(`sys/services/shop-production-web${suffix}`))).not.toContain('"value"');
  const service = await logInOnHost(
    await logInAsHost(admin, 'shop-production'),
    'shop-production',
    'shop-production-web',
  );
  expect(await service.read('secret/data/shop/production/orders', 'data.data')).toEqual({ KEY: 'value' });
});

test('keeps each service within one environment', async () => {
  await createTeam(admin, 'other', rule('sys/services/*', 'create read update'));
  const refusals = [
    [
      lead,
      'shop-dev-a',
      { env_from: ['secret/shop/production/orders'] },
      'the environment \\"shop-dev\\" does not have',
    ],
    [lead, 'shop-dev-a', { owner: 'shop-production' }, 'must be \\"shop-dev\\"'],
    [lead, 'shop-dev-a', { owner: 'shop-leads' }, 'must be \\"shop-dev\\"'],
    [lead, 'shop-dev-a', { runs_on: job }, 'a lead can add it'],
    [member, 'shop-dev-a', { runs_on: { hosts: 'shop-production' } }, 'runs only the services of'],
    [admin, 'foreign', { owner: 'other', runs_on: { hosts: 'shop-dev-eu' } }, 'runs only the services of'],
    [admin, 'shop-dev-a', { owner: 'other', runs_on: job }, 'must be \\"shop-dev\\"'],
    [admin, 'foreign', { owner: 'shop-dev', runs_on: { hosts: 'shop-dev' } }, 'is not of that environment'],
  ] as const;
  for (const [session, name, body, message] of refusals)
    await expectDenials(session, [['POST', `sys/services/${name}`, body]], message);
});

test("runs a service in a job that a lead has added, and a pipeline applies one environment's services", async () => {
  expect(await setEnvironments(lead, { dev: { open: true, runs_on: [job] } })).toMatch(/^200/);
  await member.write('secret/data/shop/dev/ci', { data: { A: 'b' } });
  await member.write('sys/services/shop-dev-ci', { env_from: ['secret/shop/dev/ci'] });
  expect(await (await logInAsJob(admin, 'shop-dev-ci')).read('secret/data/shop/dev/ci', 'data.data')).toEqual({
    A: 'b',
  });
  const pipeline = await addPerson('pipeline', 'shop-production');
  await pipeline.write('sys/services/shop-production-job', { env_from: ['secret/shop/production/orders'] });
  expect(await pipeline.status('GET', 'secret/data/shop/staging/orders')).toBe(403);
});

test('lists only the hosts that the caller may remove', async () => {
  const groups = ['shop-production', 'shop-staging-eu', 'web'];
  for (const group of groups) await admin.write(`sys/hosts/groups/${group}/invite`, { name: `${group}-h` });
  const list = async (session: TestClient, query = '') =>
    ((await session.read(`sys/hosts${query}`)) as HostList).hosts.map(({ group }) => group);
  expect(await list(member)).toEqual(['shop-staging-eu']);
  expect(await list(member, '?name=web-h')).toEqual([]);
  expect(await list(lead)).toEqual(['shop-production', 'shop-staging-eu']);
  await admin.write('sys/policies/acl/hosts', { policy: rule('sys/hosts', 'read') });
  expect(await list(await addPerson('monitor', 'shop-members', ['hosts']))).toEqual(groups);
  await member.call('POST', 'sys/hosts/groups/shop-staging/remove', { body: { name: 'shop-production-h' } });
  expect(await list(admin)).toEqual(groups);
});

test("says nothing about another team's host except that its name is taken", async () => {
  const invite = async (session: TestClient, group: string, name: string): Promise<string> =>
    (await session.call('POST', `sys/hosts/groups/${group}/invite`, { body: { name } })).text;
  await invite(admin, 'billing-hsm', 'invited');
  const token = await admin.write('sys/hosts/groups/billing-hsm/invite', { name: 'enrolled' }, 'data.wrapping_token');
  const { role_id, secret_id } = await admin.with({ token }).write('sys/wrapping/unwrap', {});
  await admin.with({ token: '' }).write('auth/approle/login', { role_id, secret_id });
  for (const name of ['invited', 'enrolled']) {
    const refusal = await invite(lead, 'shop-dev', name);
    expect(refusal).toContain('is taken; choose another name');
    expect(refusal).not.toMatch(/billing|contain|remove/);
  }
  expect(await invite(admin, 'shop-dev', 'invited')).toContain('billing-hsm');
});

test('gives temporary access to secrets, but not to services or hosts', async () => {
  const id = await grantAccess({ lead, member });
  await sendAll(member, listSecretRequests('production'));
  await expectDenials(member, listDeployRequests('production'), 'the leads manage');
  await sendAll(member, listDeployRequests('staging'));
  await member.write(`sys/access-requests/${id}/end`, {});
  expect(await member.status('GET', 'secret/data/shop/production/orders')).toBe(403);
});

test('removes no capability, and overrides no deny', async () => {
  const administrator = await addPerson('boss', 'shop-leads', ['admin']);
  for (const path of ['sys/teams/shop', 'sys/services/shop-dev-a', 'secret/data/shop/dev/a', 'sys/hosts'])
    expect(await administrator.write('sys/capabilities-self', { paths: [path] }, 'data.capabilities'), path).toContain(
      'sudo',
    );
  await admin.write('sys/policies/acl/barred', { policy: rule('secret/*', 'deny') });
  const barred = await addPerson('barred', 'shop-leads', ['barred']);
  expect(await barred.status('GET', 'secret/data/shop/staging/orders')).toBe(403);
  await expect(
    barred.write('sys/services/shop-staging-b', { env_from: ['secret/shop/staging/orders'] }),
  ).rejects.toThrow('403');
});

test("does not bind a group's own services to the places of a team that it joins", async () => {
  const id = String(await admin.write('identity/group/name/staff', { type: 'external' }, 'data.id'));
  await admin.write('sys/services/staff-job', { owner: 'staff', runs_on: { hosts: 'staff' } });
  await changeMembers(node, admin, 'shop-members', { added: [id] });
  const service = await logInOnHost(await logInAsHost(admin, 'staff'), 'staff', 'staff-job');
  expect(await service.status('GET', 'sys/services/staff-job')).toBe(200);
});

test('reports what members read before a protection, and who else can read', async () => {
  const shop = await createShop(node, 'readers');
  await shop.admin.write('sys/policies/acl/developer', { policy: rule('secret/data/*', 'read') });
  await logInNewUser(shop.admin, 'dev', ['developer']);
  for (const name of ['read', 'seen']) await shop.lead.write(`secret/data/shop/staging/${name}`, { data: { a: 'b' } });
  await shop.lead.write('sys/services/shop-staging-api', { env_from: ['secret/shop/staging/read'] });
  await shop.member.read('secret/data/shop/staging/read');
  await shop.member.read('secret/subkeys/shop/staging/seen');
  await shop.lead.read('secret/data/shop/staging/seen');
  await setEnvironments(shop.lead, { staging: {} });
  expect(await shop.member.status('GET', 'secret/data/shop/staging/read')).toBe(403);
  const { environments } = (await shop.lead.read('sys/teams/shop/readers')) as TeamReaders;
  expect(Object.keys(environments)).toEqual(['staging', 'production']);
  expect(await shop.lead.read('sys/teams/shop/people/exposures?environments=staging')).toMatchObject({
    replace: [{ name: 'secret/shop/staging/read' }],
  });
  expect(environments['staging']?.other_readers).toContainEqual({
    kind: 'entity',
    name: 'dev',
    policies: ['developer'],
  });
  expect(new Set(environments['staging']?.other_readers.flatMap(({ policies }) => policies))).toEqual(
    new Set(['admin', 'developer']),
  );
  expect(await shop.member.status('GET', 'sys/teams/shop/readers')).toBe(403);
});

test('reports who else can obtain the credentials of a protected environment, or invite its hosts', async () => {
  const shop = await createShop(node, 'credentials');
  await shop.admin.write('sys/mounts/database', { type: 'database' });
  await shop.admin.write('pki/roles/shop-production-web', { key_type: 'ec' });
  const rules = {
    accounts: rule('database/creds/*', 'read'),
    certificates: rule('pki/issue/shop-production-web', 'update'),
    hosts: rule('sys/hosts/groups/shop-*', 'update'),
    unrelated: rule('database/creds/shop-dev', 'read') + rule('pki/issue/*', 'read'),
  };
  for (const [name, policy] of Object.entries(rules)) {
    await shop.admin.write(`sys/policies/acl/${name}`, { policy });
    await logInNewUser(shop.admin, name, [name]);
  }
  const { environments } = (await shop.lead.read('sys/teams/shop/readers')) as TeamReaders;
  expect(new Set(environments['production']?.other_readers.flatMap(({ policies }) => policies))).toEqual(
    new Set(['admin', 'accounts', 'certificates', 'hosts']),
  );
});

test('adopts an earlier team without interrupting its service', async () => {
  const earlier = await createTeam(
    admin,
    'mail',
    rule('sys/services/mail-*', 'create read update') + rule('secret/data/mail/*', 'create read'),
  );
  await earlier.write('secret/data/mail/production/smtp', { data: { KEY: 'value' } });
  const definition = { owner: 'mail', runs_on: { hosts: 'relays' }, env_from: ['secret/mail/production/smtp'] };
  const delivery = await earlier.write('sys/services/mail-relay', definition, 'data.delivery');
  await earlier.write('sys/services/mail-dev-old', { ...definition, runs_on: job });
  const service = await logInOnHost(await logInAsHost(admin, 'relays'), 'relays', 'mail-relay');
  const read = (session: TestClient) => session.status('GET', 'secret/data/mail/production/smtp');

  await admin.write('sys/teams/mail', {});
  await changeMembers(node, admin, 'mail-members', { added: [await readEntityId(earlier)] });
  await earlier.write('sys/services/mail-dev-old', { ...definition, runs_on: job, require: ['KEY'] });
  await earlier.send('DELETE', 'sys/services/mail-dev-old');

  const production = { runs_on: [{ hosts: 'relays' }], services: ['mail-relay'] };
  await admin.write('sys/teams/mail', { environments: { production } });
  const adopted = await admin.write('sys/services/mail-relay', { ...definition, owner: 'mail-production' });
  expect(getAt(adopted, 'delivery')).toEqual(delivery);
  await expect(admin.write('sys/teams/mail', { environments: { production: {} } })).rejects.toThrow(
    'still owns the service',
  );
  expect([await read(service), await read(earlier)]).toEqual([200, 200]);
  const others = await admin.read('sys/teams/mail/readers', 'data.environments.production.other_readers');
  expect(others).toContainEqual({ kind: 'group', name: 'mail', policies: ['mail'] });

  await admin.send('DELETE', 'identity/group/name/mail');
  expect([await read(service), await read(earlier)]).toEqual([200, 403]);
  const mailLead = await addPerson('lee', 'mail-leads');
  await mailLead.write('sys/services/mail-relay', { env_from: definition.env_from, require: ['KEY'] });
  expect(await read(service)).toBe(200);
});

test('brings back no place that a lead has removed in a restore', async () => {
  const { admin, lead } = await createShop(node, 'restored-places');
  await setEnvironments(lead, { production: { runs_on: [{ kubernetes: 'old/*' }] } });
  const { bytes } = await node.client.call('GET', 'sys/storage/raft/snapshot');
  const runs_on = [{ kubernetes: 'new/*' }];
  await setEnvironments(lead, { production: { runs_on } });
  await node.client.write('sys/storage/raft/snapshot', bytes);
  expect(await lead.read('sys/teams/shop', 'data.environments.production')).toMatchObject({ runs_on });
  expect(await admin.read('sys/service-owners/shop-production')).toMatchObject({ runs_on });
  expect(await lead.send('LIST', 'sys/teams')).toMatchObject({ data: { key_info: { shop: { outdated: [] } } } });
});

test('undoes no removal and no protection in a restore', async () => {
  const shop = await createShop(node, 'restored');
  const leaver = await shop.addPerson('leaver', 'shop-members');
  const promoted = await shop.addPerson('promoted', 'shop-members');
  for (const name of ['dev', 'staging']) await shop.lead.write(`secret/data/shop/${name}/a`, { data: { a: 'b' } });
  const { bytes } = await node.client.call('GET', 'sys/storage/raft/snapshot');
  await changeMembers(node, shop.admin, 'shop-members', {
    removed: [await readEntityId(leaver), await readEntityId(promoted)],
  });
  await changeMembers(node, shop.admin, 'shop-leads', { added: [await readEntityId(promoted)] });
  await setEnvironments(shop.lead, { staging: {}, qa: {} });
  await node.client.write('sys/storage/raft/snapshot', bytes);

  const read = (name: string) =>
    Promise.all(
      [shop.lead, shop.member, promoted, leaver].map((one) => one.status('GET', `secret/data/shop/${name}/a`)),
    );
  expect(await read('dev')).toEqual([200, 200, 200, 403]);
  expect(await read('staging')).toEqual([200, 403, 403, 403]);
  expect(await shop.lead.read('sys/teams/shop', 'data.environments')).toEqual({
    dev: { open: true },
    staging: {},
    production: {},
  });
  expect(await shop.lead.send('LIST', 'sys/teams')).toMatchObject({ data: { key_info: { shop: { outdated: [] } } } });
});
