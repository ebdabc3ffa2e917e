import type { PathReport, PrincipalReport, UnusedReport } from '@lockstep/reports/access-reports';
import type { AccessRequestList } from '@lockstep/reports/access-requests';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { hasValidToken, issueSecretId, lookUpSelf, setUpFleet } from '../../../support/fleet.fixture.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, listPaths, startContainment } from '../containment/containment.fixture.ts';
import { allow, createTeam, decide, requestsPath, type Team } from './team.fixture.ts';

const node = await startTestNode();
const root = node.client;
const list = (client: TestClient): Promise<AccessRequestList> => client.read(`${requestsPath}?list=true`);
const findGroupId = (name: string): Promise<string> => root.read<string>(`identity/group/name/${name}`, 'data.id');

beforeAll(() => setUpFleet(root));
afterAll(() => node.close());

test('access lasts from the approval for its TTL, and each step is an event', async () => {
  const { name, mia, lee, request, canRead } = await createTeam(root);
  const events = await subscribeToEvents(node, 'access-request/*');
  onTestFinished(events.close);
  expect((await list(mia)).groups).toEqual([{ name, max_ttl: 3_600, can_request: true, emergency: true }]);
  const id = await request();
  node.advance(600_000);
  expect(await canRead()).toBe(false);
  expect((await list(lee)).requests).toMatchObject([{ id, state: 'pending', can_approve: true }]);
  await decide(lee, id, 'approve');
  await root.write(`identity/entity/name/${name}-mia`, { metadata: { desk: '4' } });
  expect(await canRead()).toBe(true);
  expect(await mia.write('sys/capabilities-self', { path: `secret/data/${name}` }, 'data.capabilities')).toContain(
    'read',
  );
  expect(JSON.stringify(await root.read(`identity/group/name/${name}`))).not.toContain(
    await lookUpSelf(mia, 'entity_id'),
  );
  await expect(decide(lee, id, 'approve')).rejects.toThrow('needs no decision');
  node.advance(300_000);
  expect(await canRead()).toBe(false);
  const metadata = { id, group: name, requester: `${name}-mia`, reason: 'repair' };
  for (const action of ['create', 'approve', 'end'])
    expect((await events.next()).data).toMatchObject({ event_type: `access-request/${action}`, event: { metadata } });
});

test('an approver can shorten the access, but not extend it', async () => {
  const { lee, request, canRead, writeRule } = await createTeam(root);
  const approve = (id: string, ttl: unknown) => lee.write(`${requestsPath}/${id}/approve`, { ttl });
  const id = await request();
  for (const ttl of ['6m', 0, '', null]) await expect(approve(id, ttl)).rejects.toThrow('ttl must');
  await writeRule({ max_ttl: '1m' });
  await expect(approve(id, '2m')).rejects.toThrow('max_ttl');
  expect(await approve(id, '30s')).toMatchObject({ state: 'active', ttl: 30 });
  expect(await canRead()).toBe(true);
  node.advance(30_000);
  expect(await canRead()).toBe(false);
  const emergency = await request({ emergency: true, ttl: '1m' });
  await expect(approve(emergency, '3s')).rejects.toThrow('emergency');
  await decide(lee, emergency, 'deny');
});

test('the requester sees why a request was denied or ended', async () => {
  const { mia, lee, request, grant } = await createTeam(root);
  const reason = 'Ask for the replica instead';
  const pastEmergency = (await decide(mia, await request({ emergency: true }), 'end')).id;
  for (const [id, action] of [
    [await request(), 'deny'],
    [pastEmergency, 'deny'],
    [await grant(), 'end'],
  ]) {
    await expect(lee.write(`${requestsPath}/${id}/${action}`, { reason: 'a\nb' })).rejects.toThrow('one line');
    await lee.write(`${requestsPath}/${id}/${action}`, { reason });
    expect(await mia.read(`${requestsPath}/${id}`, 'data.end_reason')).toContain(`it: ${reason}`);
  }
});

test('rejects invalid rules and requests', async () => {
  const { name, lee, request, writeRule } = await createTeam(root);
  for (const change of [{ approvers: [] }, { requesters: 'nobody' }, { auth_mount: 'token' }, { max_ttl: 0 }])
    await expect(writeRule(change)).rejects.toThrow(Object.keys(change).join());
  for (const change of [{ ttl: '2h' }, { ttl: 0 }, { reason: ' ' }, { reason: 'a\nb' }])
    await expect(request(change)).rejects.toThrow(Object.keys(change).join());
  for (const client of [lee, root, root.with({ token: '' })])
    expect(await client.status('POST', requestsPath, { body: { group: name, reason: 'a' } })).toBe(403);
  await writeRule({ emergency: [] });
  await expect(request({ emergency: true })).rejects.toThrow('no access rule');
  await writeRule({ auth_mount: 'userpass' });
  await expect(request()).rejects.toThrow('auth/userpass');
});

test('an entity has at most ten open requests, which others cannot see and which lapse after a day', async () => {
  const { lee, request } = await createTeam(root);
  const other = await createTeam(root);
  const id = await request();
  await Promise.allSettled(Array.from({ length: 12 }, () => request()));
  expect([(await list(lee)).total, (await list(other.lee)).total]).toEqual([10, 0]);
  for (const action of ['approve', 'deny', 'end'])
    await expect(decide(other.lee, id, action)).rejects.toThrow('does not exist');
  node.advance(86_400_000);
  await expect(decide(lee, id, 'approve')).rejects.toThrow('lapsed');
  await request();
});

test("a new request replaces the oldest of an entity's 100, but spares emergencies and access grants", async () => {
  const { mia, request, grant } = await createTeam(root);
  const ids = [await request({ emergency: true }), await grant()];
  for (const id of ids) await decide(mia, id, 'end');
  while (ids.length <= 100) ids.push((await decide(mia, await request(), 'end')).id);
  const { keys = [] } = await list(mia);
  expect(ids.filter((id) => !keys.includes(id))).toEqual([ids[2]]);
  await decide(root, ids[0] ?? '', 'approve');
});

test('nobody approves her own request, also not through a derived token or a temporary membership', async () => {
  const { name, mia, lee, request, writeRule } = await createTeam(root);
  await root.write('sys/policy/enroll', allow('auth/approle/role/*'));
  for (const who of ['mia', 'lee']) await root.write(`identity/entity/name/${name}-${who}`, { policies: 'enroll' });
  const other = await createTeam(root);
  await other.grant();
  await writeRule({ approvers: [`${name}-mia`, `${name}-lee`, other.name] });
  const id = await request();
  const forgedLee = await mia.obtainToken('auth/approle/login', await issueSecretId(mia, `${name}-lee`));
  for (const client of [mia, forgedLee]) await expect(decide(client, id, 'approve')).rejects.toThrow('your own');
  await expect(decide(other.mia, id, 'approve')).rejects.toThrow('does not exist');
  await expect(decide(root, id, 'approve')).rejects.toThrow('not an approver');
  const forgedMia = await lee.obtainToken('auth/approle/login', await issueSecretId(lee, `${name}-mia`));
  const forgedId = await forgedMia.write(requestsPath, { group: name, reason: 'a' }, 'data.id');
  await expect(decide(lee, forgedId, 'approve')).rejects.toThrow('your own');
  await decide(lee, id, 'approve');
});

test('an emergency applies at once, and is a condition until an approver reviews it', async () => {
  const { mia, lee, request, canRead } = await createTeam(root);
  const readConditions = (): Promise<unknown> => root.read('sys/mount-conditions', 'data.conditions');
  const first = await request({ emergency: true });
  const second = await request({ emergency: true });
  await decide(mia, first, 'end');
  expect(await canRead()).toBe(true);
  await decide(lee, second, 'deny');
  await expect(decide(mia, first, 'approve')).rejects.toThrow('your own');
  expect(await readConditions()).toEqual([{ path: requestsPath, condition: 'awaiting-review' }]);
  await decide(lee, first, 'approve');
  expect([await readConditions(), await canRead()]).toEqual([[], false]);
});

const endings: { readonly [cause: string]: (team: Team, id: string) => Promise<unknown> } = {
  'the requester ends it': ({ mia }, id) => decide(mia, id, 'end'),
  'the approver ends it': ({ lee }, id) => decide(lee, id, 'end'),
  'the approver is contained': async ({ lee }) => startContainment(root, await lookUpSelf(lee, 'entity_id')),
  'the requester is contained': async ({ mia }) => startContainment(root, await lookUpSelf(mia, 'entity_id')),
  'the rule is deleted and written again': ({ name, writeRule }) =>
    root.send('DELETE', `sys/access-rules/${name}`).then(() => writeRule()),
  'her group leaves the rule and returns': ({ writeRule }) => writeRule({ requesters: [] }).then(() => writeRule()),
  'she leaves her group and returns': async ({ name, mia }) => {
    for (const ids of [[], [await lookUpSelf(mia, 'entity_id')]])
      await root.write(`identity/group/name/${name}-mia`, { member_entity_ids: ids });
  },
  'an entity is merged into hers': async ({ mia }) =>
    root.write('identity/entity/merge', {
      to_entity_id: await lookUpSelf(mia, 'entity_id'),
      from_entity_ids: [await root.write('identity/entity', {}, 'data.id')],
    }),
  'she is disabled and enabled': async ({ name }) => {
    for (const disabled of [true, false]) await root.write(`identity/entity/name/${name}-mia`, { disabled });
  },
};

test.each(Object.entries(endings))('access and its tokens end at once if %s', async (_cause, end) => {
  const team = await createTeam(root, 'auth/token/create-orphan');
  const id = await team.grant();
  const orphan = await team.mia.obtainToken('auth/token/create-orphan');
  await team.writeRule({ max_ttl: '2h' });
  expect([await team.canRead(), await hasValidToken(orphan)]).toEqual([true, true]);
  await end(team, id);
  expect([await team.canRead(), await hasValidToken(orphan)]).toEqual([false, false]);
  expect(await root.read(`${requestsPath}/${id}`, 'data.state')).toBe('ended');
});

test('parent groups, child namespaces and templates pass on the access and its end', async () => {
  const { name, mia, grant } = await createTeam(root);
  const child = root.with({ pathPrefix: 'child/' });
  await root.write('sys/namespaces/child');
  for (const client of [root, child]) {
    await client.write('sys/policy/orphans', allow('auth/token/create-orphan'));
    await client.write('identity/group/name/parent', {
      policies: 'orphans',
      member_group_ids: [await findGroupId(name)],
    });
  }
  await root.write(`auth/token/roles/${name}`);
  await root.write(
    'sys/policy/own',
    allow('auth/token/create', `auth/token/create/{{identity.groups.names.${name}.name}}`),
  );
  await root.write(`identity/entity/name/${name}-mia`, { policies: 'own' });
  const id = await grant();
  const tokens = [
    await mia.obtainToken('auth/token/create-orphan'),
    await mia.with({ pathPrefix: 'child/' }).obtainToken('auth/token/create-orphan', { policies: 'default' }),
    await mia.obtainToken(`auth/token/create/${name}`),
    await mia.createToken(),
  ];
  const tryAll = (): Promise<boolean[]> => Promise.all(tokens.map((token) => hasValidToken(token)));
  expect(await tryAll()).not.toContain(false);
  await decide(mia, id, 'end');
  expect(await tryAll()).toEqual([false, false, false, true]);
  expect(await mia.status('POST', `auth/token/create/${name}`, { body: {} })).toBe(403);
});

test('the expiry ends a subscription, and invalidates an earlier read', async () => {
  const { name, mia, grant } = await createTeam(root, 'sys/events/subscribe/*');
  await grant();
  const path = `secret/data/${name}`;
  const events = await subscribeToEvents(node, '*', mia.token);
  await root.write(path, { data: { key: '2' } });
  await events.next();
  const holders = [
    { token: mia.token, reads: { [path]: (await mia.call('GET', path)).headers['etag']?.toString() ?? '' } },
  ];
  expect(await mia.write('sys/revalidate', { holders })).toMatchObject({ holders: [{ changed: [] }] });
  node.advance(300_000);
  expect(await mia.write('sys/revalidate', { holders })).toMatchObject({ holders: [{ changed: [path] }] });
  await root.write(path, { data: { key: '3' } });
  await expect(events.next()).rejects.toThrow('ended');
});

test('a service write ignores the membership, the sudo and the needs of an access grant', async () => {
  const { name, mia, grant } = await createTeam(root, 'sys/services/*', 'auth/token/create');
  const service = { owner: name, runs_on: { hosts: 'web' }, env: { KEY: `secret/${name}#key` } };
  const write = (client: TestClient, owner: string): Promise<unknown> =>
    client.write(`sys/services/${name}`, { ...service, owner });
  await grant();
  await expect(write(mia, name)).rejects.toThrow('permission denied');
  await root.write('sys/policy/deploy', { policy: 'path "sys/services/*" { capabilities = ["create"] }' });
  await root.write(`identity/group/name/${name}-mia`, { policies: 'deploy' });
  await expect(write(mia, name)).rejects.toThrow('not a member');
  await root.write('sys/policy/deploy', allow('sys/services/*'));
  await expect(write(mia, name)).rejects.toThrow('your token does not have');
  await expect(write(await mia.createToken({ policies: 'all' }), name)).rejects.toThrow('temporary access');
  await write(root, name);
});

test("a request needs the MFA that is enforced on the group's members", async () => {
  const { name, request } = await createTeam(root);
  const method = await root.write('identity/mfa/method/totp', { issuer: 'shop' }, 'data.method_id');
  await root.write('identity/mfa/login-enforcement/production', {
    mfa_method_ids: [method],
    identity_group_ids: [await findGroupId(name)],
  });
  await expect(request()).rejects.toThrow('MFA');
});

test('MFA on an auth mount hinders no other mount, and MFA on the group applies to each token', async () => {
  const { name, mia, request, writeRule, canRead } = await createTeam(root);
  await root.write(`sys/auth/${name}`, { type: 'userpass' });
  const accessor = await root.read<string>(`sys/auth/${name}`, 'data.accessor');
  const method_id = await root.write('identity/mfa/method/totp', { issuer: 'shop' }, 'data.method_id');
  const path = `identity/mfa/login-enforcement/${name}`;
  const enforcement = { mfa_method_ids: [method_id], auth_method_accessors: [accessor] };
  await root.write(path, enforcement);
  onTestFinished(async () => {
    await root.send('DELETE', path);
  });
  await request();

  await root.write(path, { ...enforcement, identity_group_ids: [await findGroupId(name)] });
  await writeRule({ auth_mount: name });
  const entity_id = await lookUpSelf(mia, 'entity_id');
  await root.write(`auth/${name}/users/mia`, { password: 'pw' });
  await root.write('identity/entity-alias', { name: 'mia', canonical_id: entity_id, mount_accessor: accessor });
  const url = await root.write('identity/mfa/method/totp/admin-generate', { method_id, entity_id }, 'data.url');
  const passcode = computePasscode(url, await node.runtime.confirmRead(performance.now() + 10_000));
  const verified = await mia
    .with({ headers: { 'X-Vault-MFA': `${method_id}:${passcode}` } })
    .obtainToken(`auth/${name}/login/mia`, { password: 'pw' });
  await verified.write(requestsPath, { group: name, reason: 'a', emergency: true });
  await verified.read(`secret/data/${name}`);
  expect(await canRead()).toBe(false);
  expect(await mia.write('sys/capabilities-self', { path: `secret/data/${name}` }, 'data.capabilities')).toEqual([
    'deny',
  ]);
});

test('a credential ends with an access grant that lifted the denial of an equivalent path', async () => {
  const { name, mia, grant } = await createTeam(root, 'auth/approle/role/jobs/secret-id');
  await root.write('sys/policy/roles', {
    policy: `path "auth/approle/*" { capabilities = ["update"] }
      path "auth/approle/role/+/secret-id" { capabilities = ["deny"] }`,
  });
  await root.write(`identity/entity/name/${name}-mia`, { policies: 'roles' });
  const secret_id = crypto.randomUUID();
  const register = (): Promise<unknown> => mia.write('auth/approle/role/jobs/custom-secret-id', { secret_id });
  await expect(register()).rejects.toThrow('permission denied');
  const id = await grant();
  await register();
  const login = await mia.obtainToken('auth/approle/login', { role_id: 'jobs-id', secret_id });
  await decide(mia, id, 'end');
  expect(await hasValidToken(login)).toBe(false);
});

test("an access grant does not keep a service's owner from skipping the slots of a rollout", async () => {
  const { name, mia, grant } = await createTeam(root, 'sys/services/*');
  await root.write(`sys/policy/${name}-own`, allow('sys/services/*', 'secret/*'));
  await root.write(`identity/group/name/${name}-mia`, { policies: `${name}-own` });
  await mia.write(`sys/services/${name}`, {
    owner: `${name}-mia`,
    runs_on: { hosts: 'web' },
    env: { KEY: `secret/${name}#key` },
  });
  await grant();
  expect(await mia.status('POST', `sys/services/${name}/rollout`, { body: { now: true } })).toBe(200);
});

describe('reports', () => {
  test('show who could obtain an access grant, and who has one', async () => {
    const { name, grant } = await createTeam(root);
    const readPath = (): Promise<PathReport> => root.read(`sys/access/path?path=secret/${name}`);
    const readMia = (): Promise<PrincipalReport> =>
      root.write('sys/access/principal', { name: `${name}-mia`, kind: 'entity' });
    const isMia = ({ principal }: Pick<PrincipalReport, 'principal'>): boolean =>
      principal.kind === 'entity' && principal.name === `${name}-mia`;
    const step = { action: 'take emergency access to', to: { name } };
    const { can, indirect } = await readPath();
    expect([can.items.filter(isMia), indirect.items.filter(isMia)]).toMatchObject([[], [{ step }]]);
    expect(indirect.items.map(({ principal }) => principal.name)).not.toContain(`${name}-lee`);
    expect((await readMia()).can_become.items).toMatchObject([step]);
    await grant();
    expect((await readPath()).can.items.filter(isMia)).toMatchObject([
      { conditions: expect.arrayContaining(['access-grant']), rules: [{ groups: [{ name }] }] },
    ]);
    expect((await readMia()).can.items.find(({ policy }) => policy.name === name)?.conditions).toContain(
      'access-grant',
    );
  });

  test('do not advise removing what a rule needs', async () => {
    const { name } = await createTeam(root);
    const countUnused = async (): Promise<number> => {
      const { policy, secret } = (await root.read<UnusedReport>('sys/access/unused')).unused;
      return [...policy.items, ...secret.items].filter(({ path }) => path.endsWith(name)).length;
    };
    expect(await countUnused()).toBe(0);
    await expect(root.read(`sys/access/tighten?policy=${name}`)).rejects.toThrow('access rule');
    await root.send('DELETE', `sys/access-rules/${name}`);
    expect(await countUnused()).toBe(2);
  });

  test('an impact check finds a use under an ended access grant', async () => {
    const { name, mia, grant, canRead } = await createTeam(root);
    const id = await grant();
    await canRead();
    await decide(mia, id, 'end');
    const changes = [{ operation: 'delete', path: `sys/policies/acl/${name}` }];
    expect(await root.write('sys/access/impact', { changes }, 'data.impacted.items')).toMatchObject([
      { path: `secret/data/${name}`, outcome: 'denied' },
    ]);
  });

  test('a containment lists what was read under an ended access grant, and what was approved', async () => {
    const { name, mia, lee, grant, canRead } = await createTeam(root);
    const id = await grant();
    await canRead();
    await decide(mia, id, 'end');
    const [requester, approver] = await Promise.all(
      [mia, lee].map(async (one) => containPrincipal(root, await lookUpSelf(one, 'entity_id'))),
    );
    expect(requester && listPaths(requester.replace)).toContain(`secret/data/${name}`);
    expect(JSON.stringify(approver)).toContain(`${id}/approve`);
  });

  test('a containment lists a denial that has closed the review of an emergency', async () => {
    const { lee, request } = await createTeam(root);
    const { id } = await decide(lee, await request({ emergency: true }), 'deny');
    expect(listPaths((await containPrincipal(root, await lookUpSelf(lee, 'entity_id'))).review)).toContain(
      `${requestsPath}/${id}/deny`,
    );
  });
});
