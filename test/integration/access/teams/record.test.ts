import { NamespaceId } from '@lockstep/contract/ids';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { grantPolicy, logInNewUser } from '../../../support/tenants.fixture.ts';
import { job, rule } from '../../workloads/services/team.fixture.ts';
import { changeMembers, createShop, defaultEnvironments, readEntityId, setEnvironments } from './teams.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const { admin, lead, member } = await createShop(node, 'record');

test('gives a new team two open environments and a protected one', async () => {
  expect(await member.read('sys/teams/shop')).toEqual({ name: 'shop', version: 1, environments: defaultEnvironments });
  expect(await admin.read('sys/access-rules/shop-production')).toMatchObject({
    requesters: ['shop-members'],
    approvers: ['shop-leads'],
    max_ttl: 4 * 3_600,
  });
});

test('makes the founder a lead, and lists to each person only her teams', async () => {
  const { session: founder } = await logInNewUser(admin, 'founder', ['admin']);
  await founder.write('sys/teams/mail', {});
  expect(await founder.send('LIST', 'sys/teams')).toMatchObject({
    data: { keys: ['mail', 'shop'], key_info: { mail: { role: 'lead', outdated: [] }, shop: { role: null } } },
  });
  expect(await member.send('LIST', 'sys/teams')).toMatchObject({
    data: { keys: ['shop'], key_info: { shop: { role: 'member' } } },
  });
  await founder.send('DELETE', 'sys/teams/mail');
  for (const path of ['identity/group/name/mail-leads', 'sys/policy/team/mail-dev', 'sys/service-owners/mail-dev'])
    expect(await admin.status('GET', path), path).toBe(404);
});

test.for([
  ['shop-eu', {}, 'without a hyphen'],
  ['Shop', {}, 'lower-case'],
  ['service', {}, 'reserved'],
  ['bad', { environments: { leads: {} } }, 'reserved'],
  ['bad', { environments: { 'eu-west': {} } }, 'without a hyphen'],
  ['bad', { environments: {} }, 'between 1 and 16'],
  [
    'bad',
    { environments: Object.fromEntries(Array.from({ length: 17 }, (_, at) => [`e${at}`, {}])) },
    'between 1 and 16',
  ],
  ['bad', { environments: { dev: 'open' } }, 'must map'],
  ['bad', { environments: { dev: { protected: true } } }, 'is unknown'],
  ['bad', { environments: { dev: { runs_on: [{ hosts: 'A' }] } } }, 'host group'],
  ['bad', { environments: { dev: { policies: ['root'] } } }, 'cannot include root'],
  ['bad', { members: ['mia'] }, 'is unknown'],
] as const)('refuses the team %s with %j', async ([name, body, message]) => {
  const { status, text } = await admin.call('POST', `sys/teams/${name}`, { body });
  expect([status, text]).toEqual([400, expect.stringContaining(message)]);
});

test('writes the largest team in one transaction', async () => {
  const services = (prefix: string): string[] =>
    Array.from({ length: 64 }, (_, at) => `${prefix}x${at}`.padEnd(63, 'x'));
  const names = Array.from({ length: 16 }, (_, at) => `e${at}`.padEnd(24, 'x'));
  const { session } = await logInNewUser(admin, 'large', ['admin']);
  await session.write('sys/teams/large', {
    environments: Object.fromEntries(names.map((one) => [one, { services: services(one) }])),
  });
  expect(await session.status('DELETE', 'sys/teams/large')).toBe(204);
});

test('adopts no object, and then writes none', async () => {
  await admin.write('identity/group/name/taken-staging', {});
  await expect(admin.write('sys/teams/taken', {})).rejects.toThrow(
    'identity/group/name/taken-staging, which already exists',
  );
  expect(await admin.status('GET', 'identity/group/name/taken-leads')).toBe(404);
});

test('lets only a lead change a team, and only sudo create or delete one', async () => {
  const writer = await grantPolicy(admin, 'writer', rule('sys/teams/*', 'create update delete'));
  for (const session of [member, writer])
    expect(await setEnvironments(session, { production: { open: true } })).toMatch(/^403/);
  for (const session of [lead, writer]) {
    expect(await session.status('POST', 'sys/teams/other', { body: {} })).toBe(403);
    expect(await session.status('DELETE', 'sys/teams/shop')).toBe(403);
  }
  await expect(lead.with({ headers: { 'If-None-Match': '*' } }).write('sys/teams/shop', {})).rejects.toThrow(
    'already exists',
  );
});

test('refuses every write of a derived object, even with a root token', async () => {
  const root = node.client.with({ namespace: admin.namespace });
  const id = String(await admin.read('identity/group/name/shop-production', 'data.id'));
  const other = await admin.write('identity/group', { name: 'other' }, 'data.id');
  const members = { member_entity_ids: [await readEntityId(member)] };
  const policy = { policy: '# none' };
  const writes = {
    'sys/policies/acl/team/shop-dev': policy,
    'sys/policy/team/shop-members': policy,
    'sys/policies/acl/Team/SHOP-leads': policy,
    'sys/service-owners/Shop-Dev': { runs_on: [] },
    'sys/service-owners/shop-members': { runs_on: [] },
    'sys/access-rules/shop-production': { approvers: ['shop-members'], auth_mount: 'userpass' },
    'sys/access-rules/shop-leads': { approvers: ['shop-members'], auth_mount: 'userpass' },
    'identity/group/name/SHOP-production': members,
    [`identity/group/id/${id}`]: { name: 'renamed' },
  };
  const requests = [
    ...Object.entries(writes).flatMap(([path, body]) => [
      ['POST', path, body] as const,
      ['DELETE', path, undefined] as const,
    ]),
    ...[
      { id, ...members },
      { name: 'shop-production', ...members },
      { id: other, name: 'shop-dev' },
    ].map((body) => ['POST', 'identity/group', body] as const),
  ];
  for (const [method, path, body] of requests)
    expect((await root.call(method, path, { body })).text, `${method} ${path}`).toContain('only the server writes it');

  const accessor = await admin.read('sys/auth/jwt', 'data.accessor');
  const alias = { name: 'everyone', mount_accessor: accessor, canonical_id: id };
  expect(await root.status('POST', 'identity/group-alias', { body: alias })).toBe(400);
  const merge = {
    to_entity_id: await admin.write('identity/entity', {}, 'data.id'),
    from_entity_ids: [await readEntityId(lead)],
  };
  await expect(root.write('identity/entity/merge', merge)).rejects.toThrow('would add an entity to');
});

test('treats a policy below team/ that no team derives as any other', async () => {
  await admin.write('sys/policies/acl/team/web-dev', { policy: rule('kv/secret', 'list') });
  await admin.write('sys/policies/acl/broad', { policy: rule('kv/*', 'read') });
  expect(await (await admin.createToken({ policies: ['broad', 'team/web-dev'] })).status('GET', 'kv/secret')).toBe(403);
});

test('reports an outdated object, and repairs it with any write', async () => {
  const namespace = NamespaceId(String(await admin.read('identity/group/name/shop-dev', 'data.namespace_id')));
  const fact = policyFacts.encode({
    type: 'policyWritten',
    name: 'team/shop-dev',
    text: '# older',
    allowsSlashes: false,
  });
  const facts = [{ mount: getNamespaceMounts(namespace).policy, factVersion: newestFactVersion, fact }];
  await node.runtime.recordFacts({ facts, expects: [] });
  const membersId = String(await admin.read('identity/group/name/shop-members', 'data.id'));
  await changeMembers(node, admin, 'shop-production', { added: [membersId] });
  const expectOutdated = async (outdated: readonly string[]) =>
    expect(await lead.send('LIST', 'sys/teams')).toMatchObject({ data: { key_info: { shop: { outdated } } } });
  await expectOutdated(['sys/policies/acl/team/shop-dev', 'identity/group/name/shop-production']);
  expect(await lead.write('sys/teams/shop', {}, 'data.version')).toBe(1);
  await expectOutdated([]);
  expect(await member.status('GET', 'secret/data/shop/production/a')).toBe(403);
});

test('lets a lead add places, but no foreign host group, auth mount, limit, policy or service', async () => {
  const runs_on = [{ hosts: 'shop-dev-eu' }, { kubernetes: 'shop/*' }, job];
  expect(await setEnvironments(lead, { dev: { runs_on } })).toMatch(/^200/);
  const privileged = [
    ...['web', '*', 'shop-*', 'shop-dev*', 'shop-devx'].map((hosts) => ({ runs_on: [{ hosts }] })),
    { runs_on: [{ ...job, mount: 'oidc' }] },
    { policies: ['admin'] },
    { token_max_ttl: '1h' },
    { token_bound_cidrs: ['10.0.0.0/8'] },
    { services: ['orders'] },
  ];
  for (const dev of privileged) {
    expect(await setEnvironments(lead, { dev }), JSON.stringify(dev)).toMatch(/^403.*needs sudo/);
    expect(await setEnvironments(admin, { dev })).toMatch(/^200/);
    expect(await setEnvironments(lead, { dev: { ...dev, open: true } })).toMatch(/^200/);
    if (!('runs_on' in dev))
      for (const without of [{}, undefined]) expect(await setEnvironments(lead, { dev: without })).toMatch(/^403/);
    await setEnvironments(admin, {});
  }
  expect(await setEnvironments(admin, { dev: { runs_on: [{ hosts: 'shop-production' }] } })).toContain(
    'runs only the services of',
  );
});

test('does not let a lead take existing objects by adding an environment', async () => {
  await admin.write('secret/data/shop/billing/key', { data: { a: 'b' } });
  await admin.write('secret/data/shop/key', { data: { a: 'b' } });
  await admin.write('pki/roles/shop-any-name', { allow_any_name: true });
  await admin.write('sys/hosts/groups/shop-edge-1/invite', { name: 'edge' });
  for (const name of ['billing', 'key', 'any', 'edge'])
    expect(await setEnvironments(lead, { [name]: {} }), name).toMatch(/^403.*would own/);
  expect(await setEnvironments(lead, { qa: {} })).toMatch(/^200/);
});

test('refuses an environment whose host group runs a foreign service', async () => {
  await admin.write('sys/services/legacy', { owner: 'other', runs_on: { hosts: 'shop-old' } });
  expect(await setEnvironments(admin, { old: {} })).toContain('which runs the service \\"legacy\\" of another owner');
});

test('gives no service to two environments', async () => {
  await admin.write('sys/teams/mail', { environments: { dev: { services: ['relay', 'shop-new-api'] } } });
  for (const service of ['relay', 'mail-dev-api', 'shop-staging'])
    expect(await setEnvironments(admin, { dev: { services: [service] } }), service).toContain('cannot adopt');
  expect(await setEnvironments(admin, { dev: { services: ['a'] }, qa: { services: ['a'] } })).toContain('cannot adopt');
  expect(await setEnvironments(admin, { new: {} })).toContain('would own the service');
});

test('deletes an environment only without services and hosts, and keeps its secrets', async () => {
  await setEnvironments(lead, { qa: {} });
  await lead.write('secret/data/shop/qa/a', { data: { a: 'b' } });
  await lead.write('sys/services/shop-qa-api', {});
  await lead.write('sys/hosts/groups/shop-qa/invite', { name: 'qa' });
  expect(await setEnvironments(lead, {})).toContain('still has the service');
  expect((await admin.call('DELETE', 'sys/teams/shop')).text).toContain('still has the service');
  await lead.send('DELETE', 'sys/services/shop-qa-api');
  expect(await setEnvironments(lead, {})).toContain('still has hosts');
  await lead.write('sys/hosts/groups/shop-qa/remove', { name: 'qa' });
  await expect.poll(() => setEnvironments(lead, {}), { timeout: 10_000 }).toMatch(/^200/);
  expect(await lead.status('GET', 'secret/data/shop/qa/a')).toBe(403);
  expect(await admin.read('secret/data/shop/qa/a', 'data.data')).toEqual({ a: 'b' });
});
