import type {
  ImpactReport,
  LookupReport,
  PathReport,
  PrincipalReport,
  ProposedChange,
  UnusedReport,
} from '@lockstep/reports/access-reports';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import type { TestClient } from '../../../support/test-client.ts';
import {
  addWorkload,
  createChildNamespace,
  logInWorkload,
  obtainSession,
  reportImpact,
  reportPath,
  reportTighten,
  rule,
  type Session,
  writePolicy,
} from './reports.fixture.ts';

let node: TestNode;
const agent = new HttpClient();
let root: TestClient;
let shop: TestClient;
let orders: Session;
let alice: Session;

beforeAll(async () => {
  node = await startTestNode();
  root = node.client.with({ agent });
  shop = await createChildNamespace(root, 'shop', 'prod/stripe', 'prod/old', 'home/alice');
  await writePolicy(shop, 'prod', rule('kv/data/prod/*', 'read', 'delete'), rule('ssh/issue/*', 'update'));
  await writePolicy(shop, 'home', rule('kv/data/home/{{identity.entity.name}}', 'read'));
  await shop.write('sys/mounts/ssh', { type: 'ssh' });
  await shop.write('ssh/config/ca', { generate_signing_key: true, key_type: 'ed25519' });
  for (const name of ['used', 'idle'])
    await shop.write(`ssh/roles/${name}`, {
      key_type: 'ca',
      allow_user_certificates: true,
      default_user: 'app',
      allowed_users: 'app',
    });
  orders = await addWorkload(shop, 'orders', 'prod');
  await shop.write('sys/auth/userpass', { type: 'userpass' });
  await shop.write('auth/userpass/users/alice', { password: 'correct horse', token_policies: ['home'] });
  alice = await obtainSession(shop, 'auth/userpass/login/alice', { password: 'correct horse' });
  await shop.write(`identity/entity/id/${alice.entityId}`, { name: 'alice' });
  const { id } = await shop.write<{ readonly id: string }>('identity/group/name/oncall', {
    member_entity_ids: [alice.entityId],
  });
  await shop.write('identity/group/name/sre', { member_group_ids: [id], policies: ['prod'] });
  for (const { api } of [orders, alice]) await api.read('kv/data/prod/stripe');
  await orders.api.write('ssh/issue/used', { key_type: 'ed25519' });
});
afterAll(async () => {
  agent.destroy();
  await node.close();
});

const listWhoCan = ({ can }: PathReport): readonly string[] =>
  can.items
    .map(({ principal: { kind, name, login_name: login }, conditions }) =>
      [kind, login ?? name, ...conditions].join(' '),
    )
    .sort();
const listImpacted = ({ impacted }: ImpactReport): readonly string[] =>
  impacted.items.map((one) => `${one.change} ${one.outcome} ${one.caller.name} ${one.display_path}`).sort();
const remove = (path: string): ProposedChange => ({ operation: 'delete', path });
const write = (path: string, fields: Record<string, unknown>): ProposedChange => ({ operation: 'write', path, fields });
const lookUp = <T = PrincipalReport>(name: string, api = shop): Promise<T> => api.write('sys/access/lookup', { name });

describe('path', () => {
  test.each(['shop/kv/prod/stripe', 'shop/kv/data/prod/stripe'])(
    'reports who can read %s, and who did',
    async (path) => {
      const report = await reportPath(root, path);
      expect(report).toMatchObject({
        namespace: 'shop/',
        path: 'kv/data/prod/stripe',
        target: 'secret',
        is_restricted: false,
      });
      expect(listWhoCan(report)).toEqual([
        'entity alice',
        'entity orders login',
        'group oncall',
        'group sre',
        'role orders',
        'token root',
      ]);
      expect(report.can.items.find(({ principal }) => principal.name === 'alice')?.rules).toMatchObject([
        { rule: 'kv/data/prod/*', policy: { name: 'prod' }, groups: [{ name: 'oncall' }, { name: 'sre' }] },
      ]);
      expect(report.did.items.map((use) => `${use.caller.name} ${use.capability} ${use.address}`).sort()).toEqual([
        'alice read 127.0.0.1',
        'orders read 127.0.0.1',
        'root create 127.0.0.1',
      ]);
      expect(JSON.stringify(report)).not.toContain('id-of-orders');
    },
  );

  test('a template is conditional for a role, and exact for an entity', async () => {
    expect(listWhoCan(await reportPath(shop, 'kv/home/alice'))).toEqual([
      'entity alice login',
      'role alice template',
      'token root',
    ]);
    expect(listWhoCan(await reportPath(shop, 'kv/home/bob'))).toEqual(['role alice template', 'token root']);
  });

  test('distinguishes a folder, a missing object and a mistyped mount from an unused path', async () => {
    const folder = await reportPath(shop, 'kv/prod');
    expect(folder).toMatchObject({ target: 'folder', path: 'kv/data/prod/', can: { total: 6 }, did: { total: 4 } });
    expect(await reportPath(shop, 'kv/prod/strpie')).toMatchObject({ target: 'missing-secret' });
    expect((await reportPath(shop, 'ssh/issue/usde')).notes.join()).toContain('ssh/roles/usde does not exist');
    for (const path of ['vk/prod/stripe', 'ssh/isue/used'])
      expect((await shop.call('GET', `sys/access/path?path=${path}`)).status).toBe(404);
  });

  test('names a workload by its SPIFFE ID and its host', async () => {
    const api = await createChildNamespace(root, 'hosts', 'key');
    await api.write('sys/mounts/spiffe', { type: 'spiffe' });
    await api.write('spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
    await api.write('spiffe/role/web', { template: '{"sub": "spiffe://example.org/web"}' });
    await api.write('sys/auth/spiffe', { type: 'spiffe' });
    await api.write('auth/spiffe/config', {
      trust_domain: 'example.org',
      profile: 'local',
      mount: 'spiffe',
      audience: 'lockstep',
    });
    await api.write('auth/spiffe/role/web', { workload_id_patterns: ['web'], token_policies: ['all'] });
    await writePolicy(api, 'all', rule('*', 'read', 'update'));
    const host = await addWorkload(api, 'web-1', 'all');
    const { token } = await host.api.write<{ token: string }>('spiffe/role/web/mintjwt', { audience: 'lockstep' });
    const login = node.client.with({
      token: '',
      headers: { authorization: `Bearer ${token}` },
      pathPrefix: api.pathPrefix,
    });
    await api
      .with({ token: (await obtainSession(login, 'auth/spiffe/login', { role: 'web' })).token })
      .read('kv/data/key');
    const caller = { name: 'spiffe://example.org/web', role: { name: 'web' }, hosts: [{ login_name: 'web-1' }] };
    expect((await reportPath(api, 'kv/key')).did.items[0]).toMatchObject({ caller });
    expect(await lookUp(caller.name, api)).toMatchObject({ matched_by: 'SPIFFE ID', holds: { total: 1 } });
  });

  test('marks external groups and constraints as conditions', async () => {
    const api = await createChildNamespace(root, 'conditions', 'key');
    await writePolicy(api, 'wrapped', 'path "kv/*" { capabilities = ["read"] max_wrapping_ttl = 60 }');
    await api.write('identity/group/name/staff', { type: 'external', policies: ['wrapped'] });
    expect(listWhoCan(await reportPath(api, 'kv/key'))).toEqual([
      'group staff external-group constraints',
      'token root',
    ]);
  });

  test('returns the rest of a list in pages', async () => {
    const { items } = (await reportPath(shop, 'kv/prod/stripe')).can;
    expect((await reportPath(shop, 'kv/prod/stripe&offset=2&limit=3')).can).toEqual({
      items: items.slice(2, 5),
      total: 6,
    });
  });

  test('lists the readers of an older version, and no token whose role has lost the policy', async () => {
    const api = await createChildNamespace(root, 'rotation', 'key');
    await writePolicy(api, 'key', rule('kv/data/key', 'read'));
    const fast = await addWorkload(api, 'fast', 'key');
    const slow = await addWorkload(api, 'slow', 'key');
    for (const reader of [fast, slow]) await reader.api.read('kv/data/key');
    await api.write('kv/data/key', { data: { key: 'new' } });
    await api.write('auth/approle/role/fast', { token_policies: ['key', 'other'] });
    await (await logInWorkload(api, 'fast')).api.read('kv/data/key');
    await api.write('auth/approle/role/slow', { token_policies: [] });
    const report = await reportPath(api, 'kv/key');
    expect(report.current_version).toMatchObject({
      version: 2,
      not_read_by: { items: [{ caller: { name: 'slow' } }] },
    });
    expect(report.can.items.map(({ principal }) => principal.path)).not.toContain(
      `auth/token/accessors/${slow.accessor}`,
    );
  });
});

describe('principal', () => {
  test('reports the groups, inherited policies, uses and credentials of a person', async () => {
    const report = await lookUp('alice');
    expect(report).toMatchObject({
      logins: [{ auth_mount: 'auth/userpass/', name: 'alice' }],
      groups: { items: [{ group: { name: 'oncall' } }, { group: { name: 'sre' }, through: [{ name: 'oncall' }] }] },
      holds: { items: [{ kind: 'token', id: alice.accessor }] },
    });
    expect(report.policies.items.map(({ policy }) => policy.name).sort()).toEqual(['default', 'home', 'prod']);
    expect(report.did.items.map(({ path }) => path).sort()).toEqual(['auth/userpass/login', 'kv/data/prod/stripe']);
  });

  test('leads from a credential to its holder, without logging the credential', async () => {
    for (const name of [alice.token, alice.accessor, 'userpass/alice', 'identity/entity/name/alice'])
      expect((await lookUp(name)).principal.name).toBe('alice');
    expect(node.audited).not.toContain(alice.token);
  });

  test.each([
    ['prod', ['alice', 'oncall', 'orders', 'orders', 'sre'], 3],
    ['sre', ['alice', 'oncall'], 2],
    ['auth/approle/role/orders', ['orders'], 3],
  ])('lists the members and uses of %s', async (name, members, useCount) => {
    const report = await lookUp(`shop/${name}`, root);
    expect(report.members.items.map(({ principal }) => principal.login_name ?? principal.name).sort()).toEqual(members);
    expect(report.did.total).toBe(useCount);
  });

  test('tells a path from a name, and refuses an unknown or ambiguous name', async () => {
    for (const name of ['kv/prod/stripe', 'kv/none', 'kv'])
      expect((await lookUp<LookupReport>(name)).kind).toBe('path');
    await expect(lookUp('nobody')).rejects.toThrow('404');
    await shop.write('identity/group/name/home');
    await expect(lookUp('home')).rejects.toThrow(/400.*identity\/group\/id\/.*sys\/policies\/acl\/home/);
  });
});

describe('impact', () => {
  const ofOrders = (outcome: string, ...more: string[]): string[] =>
    [...more, 'kv/prod/stripe', 'ssh/issue/used'].map((path) => `0 ${outcome} orders ${path}`);
  const ofReaders = (outcome: string): string[] =>
    ['alice', 'orders'].map((name) => `0 ${outcome} ${name} kv/prod/stripe`);
  const constrained =
    'path "*" { capabilities = ["read", "update"] }\npath "kv/*" { capabilities = ["read"] max_wrapping_ttl = 60 }';

  test.each([
    [remove('kv/metadata/prod/stripe'), ofReaders('denied')],
    [write('kv/destroy/prod/stripe', { versions: [1] }), ofReaders('denied')],
    [write('kv/prod/stripe', { key: null }), []],
    [remove('ssh/roles/used'), ['0 denied orders ssh/issue/used']],
    [write('ssh/roles/used', { allowed_users: 'other' }), ['0 may-be-denied orders ssh/issue/used']],
    [remove('ssh/roles/idle'), []],
    [write('sys/policies/acl/prod', { policy: constrained }), ofReaders('may-be-denied')],
    [remove('auth/approle/role/orders/policies'), ofOrders('denied')],
    [write('auth/approle/role/Orders', { bind_secret_id: true }), ofOrders('may-be-denied', 'auth/approle/login')],
    [write('auth/approle/role/orders', { token_ttl: '1h' }), []],
    [write('identity/group/name/sre', { member_groups: [] }), ['0 denied alice kv/prod/stripe']],
    [
      write('identity/entity/name/alice', { aliases: { userpass: 'other' } }),
      ['0 denied-at-next-login alice kv/prod/stripe'],
    ],
  ])('evaluates %j', async (change, expected) => {
    const report = await reportImpact(shop, change);
    expect([listImpacted(report), report.unevaluated]).toEqual([expected, []]);
  });

  test('evaluates changes together, names the responsible one, and changes nothing', async () => {
    const report = await reportImpact(
      shop,
      write('sys/auth/new', { type: 'userpass' }),
      write('auth/new/users/bob', { password: null }),
      write('identity/entity/name/bob', { aliases: { new: 'bob' } }),
      remove('sys/policies/acl/prod'),
      write('sys/policies/acl/renamed', { policy: rule('kv/*', 'read') }),
      write('identity/group/name/new', { members: ['alice', 'bob'], policies: ['renamed'] }),
    );
    expect([listImpacted(report), report.unevaluated]).toEqual([
      ['3 denied orders kv/prod/stripe', '3 denied orders ssh/issue/used'],
      [],
    ]);
    await orders.api.read('kv/data/prod/stripe');
    expect((await shop.call('GET', 'identity/entity/name/bob')).status).toBe(404);
  });

  test('reports the callers of each key that a route declares, in its path or its body', async () => {
    const api = await createChildNamespace(root, 'keys');
    await api.write('sys/mounts/transit', { type: 'transit' });
    for (const [name, type] of Object.entries({ wrap: 'rsa-2048', b: 'aes256-gcm96', c: 'ecdsa-p256' }))
      await api.write(`transit/keys/${name}`, { type, exportable: true, allow_plaintext_backup: true });
    await writePolicy(api, 'keys', rule('transit/*', 'read', 'update'));
    const app = (await addWorkload(api, 'app', 'keys')).api;
    const check = async (name: string): Promise<unknown> =>
      listImpacted(await reportImpact(api, remove(`transit/keys/${name}`)));
    await app.read('transit/byok-export/wrap/b');
    for (const name of ['wrap', 'b'])
      expect.soft(await check(name)).toEqual(['0 denied app transit/byok-export/wrap/b']);
    expect(await check('c')).toEqual([]);
    await app.read('transit/backup/c');
    const peer_public_key = Object(await app.read('transit/keys/c')).keys[1].public_key;
    await app.write('transit/derive-key/d', { base_key_name: 'c', peer_public_key });
    expect(await check('c')).toEqual(['0 denied app transit/backup/c', '0 may-be-denied app transit/derive-key/d']);
  });

  test('reports the callers in a deleted namespace', async () => {
    expect(listImpacted(await reportImpact(root, remove('sys/namespaces/shop')))).toEqual(
      expect.arrayContaining(ofReaders('denied')),
    );
  });

  test.each([
    ['auth/userpass/users/alice', 'token_bound_cidrs'],
    ['ssh/roles/used', 'allowed_users'],
  ])('names a mistyped field of %s, and still evaluates the others', async (path, field) => {
    const mistyped = await reportImpact(shop, write(path, { tll: '1h' }));
    expect(listImpacted(mistyped)).toEqual([]);
    expect(mistyped.unevaluated).toEqual([{ change: 0, reason: 'there is no field "tll"' }]);
    expect((await reportImpact(shop, write(path, { tll: '1h', [field]: '127.0.0.2' }))).caller_count).toBe(1);
  });

  test('never presents a change that it cannot evaluate as harmless', async () => {
    const changes = [
      write('sys/policies/acl/prod', { policy: 'path {' }),
      remove('ssh/config/ca'),
      remove('vk/x'),
      write('sys/remount', {}),
    ];
    expect((await reportImpact(shop, ...changes)).unevaluated.map(({ change }) => change)).toEqual([0, 1, 2, 3]);
  });

  test("a child token is denied when its parent's role loses a policy, and a later one may be", async () => {
    const api = await createChildNamespace(root, 'child-token', 'state');
    await writePolicy(api, 'spawn', rule('auth/token/create', 'update'));
    await writePolicy(api, 'state', rule('kv/data/state', 'read'));
    const parent = await addWorkload(api, 'terraform', 'spawn', 'state');
    const child = await obtainSession(parent.api, 'auth/token/create', {});
    await child.api.read('kv/data/state');
    const change = write('auth/approle/role/terraform', { policies: 'spawn' });
    expect(listImpacted(await reportImpact(api, change))).toEqual(['0 denied terraform kv/state']);
    await api.write('auth/token/revoke', { token: child.token });
    expect(listImpacted(await reportImpact(api, change))).toEqual(['0 may-be-denied terraform kv/state']);
  });

  test('a merged path may be denied', async () => {
    const api = await createChildNamespace(root, 'merged');
    await (await addWorkload(api, 'job')).api.write('cubbyhole/note', { a: 'b' });
    const change = (policy: string): Promise<ImpactReport> =>
      reportImpact(api, write('sys/policies/acl/default', { policy }));
    const kept = rule('cubbyhole/*', 'create', 'update');
    expect(listImpacted(await change(kept))).toEqual([]);
    expect(listImpacted(await change(kept + rule('cubbyhole/n*', 'deny')))).toEqual([
      '0 may-be-denied job cubbyhole/*',
    ]);
  });
});

describe('tighten', () => {
  const compact = (policy: string): string => policy.replaceAll(/\s/g, '');

  test('keeps only the used paths and capabilities', async () => {
    const report = await reportTighten(shop, 'prod');
    expect(compact(report.policy)).toBe(
      compact(rule('kv/data/prod/stripe', 'read') + rule('ssh/issue/used', 'update')),
    );
    expect(report).toMatchObject({ is_changed: true, caller_count: 2, evidence: { is_complete: true } });
  });

  test('refuses a period that is longer than the record', async () => {
    await expect(reportTighten(shop, 'prod&since=90d')).rejects.toThrow(/400.*longer than the record/);
  });

  test('widens nothing for a role that has never logged in, and lets a creator update', async () => {
    const api = await createChildNamespace(root, 'tighten', 'a/x');
    const kept = [rule('kv/data/a/*', 'read'), rule('kv/data/new/*', 'create', 'update'), rule('kv/data/root', 'deny')];
    await writePolicy(api, 'app', ...kept, rule('kv/data/b/x', 'read'), rule('kv/data/c', 'read'));
    await writePolicy(api, 'other', rule('kv/data/a/x*', 'deny'), rule('kv/data/b/*', 'delete'));
    await api.write('auth/approle/role/idle', { token_policies: ['app', 'other'] });
    const app = await addWorkload(api, 'app', 'app');
    await app.api.read('kv/data/a/x');
    await app.api.write('kv/data/new/one', { data: { a: 'b' } });
    expect(compact((await reportTighten(api, 'app')).policy)).toBe(compact(kept.join('') + rule('kv/data/b/x')));
  });
});

describe('visibility', () => {
  const createViewer = async (name: string, ...rules: string[]): Promise<TestClient> => {
    await writePolicy(shop, name, ...rules);
    return (await obtainSession(shop, 'auth/token/create', { policies: [name], ttl: '1h' })).api;
  };

  test('the impact of a move does not reveal whether a hidden folder exists', async () => {
    const viewer = await createViewer(
      'limited-mover',
      rule('sys/access/*', 'update'),
      rule('kv/metadata/own/*', 'delete'),
    );
    const fields = { to: 'other', recursive: true };
    const move = (name: string) => ({ operation: 'write', path: `kv/move/${name}`, fields }) as const;
    const { unevaluated } = await reportImpact(viewer, move('prod'), move('missing'), move('own'));
    expect(unevaluated).toEqual([0, 1].map((change) => ({ change, reason: 'permission denied' })));
  });

  test('without sudo, a client learns only what it can read', async () => {
    const readable = ['kv/data/prod/stripe', 'identity/entity/name/alice'].map((path) => rule(path, 'read'));
    const viewer = await createViewer('limited', rule('sys/access/*', 'read', 'update'), ...readable);
    const reports = [
      await reportPath(viewer, 'kv/prod/stripe'),
      await lookUp('alice', viewer),
      await reportImpact(
        viewer,
        remove('kv/data/prod/stripe'),
        remove('sys/policies/acl/prod'),
        remove('sys/policies/acl/none'),
      ),
      await viewer.read('sys/access/unused'),
    ];
    expect(reports).toMatchObject([
      { is_restricted: true, can: { total: 1 }, did: { total: 1 } },
      { groups: { total: 0 }, policies: { total: 0 }, did: { total: 1 }, holds: { total: 0 } },
      { caller_count: 1, unevaluated: [{ reason: 'permission denied' }, { reason: 'permission denied' }] },
      { unused: { secret: { total: 0 }, policy: { total: 0 } } },
    ]);
    expect(JSON.stringify(reports)).not.toMatch(/orders|oncall|"sre"|"prod"|home|"root"/);
    const ask = async (name: string): Promise<string> =>
      (await viewer.call('POST', 'sys/access/lookup', { body: { name } })).text;
    for (const hidden of ['sre', 'orders', 'home', 'ssh', alice.accessor])
      expect(await ask(hidden)).toBe(await ask('nobody'));
    for (const hidden of ['kv/prod/old', 'kv/prod', 'auth/approle/role/orders'])
      expect(await ask(hidden)).toBe(await ask('no/mount'));
    await expect(reportTighten(viewer, 'prod')).rejects.toThrow('403');
  });

  test('a tenant with sudo learns no name of an ancestor', async () => {
    const viewer = await createViewer('admin', rule('*', 'read', 'update', 'sudo'));
    const { id } = await root.write<{ readonly id: string }>('identity/entity/name/outsider');
    await shop.write('identity/group/name/guests', { member_entity_ids: [id], policies: ['prod'] });
    expect(listWhoCan(await reportPath(shop, 'kv/prod/stripe'))).toContain('entity outsider');
    const reports = [
      await reportPath(viewer, 'kv/prod/stripe'),
      await lookUp('guests', viewer),
      await reportImpact(viewer, remove('sys/mounts/kv')),
    ];
    expect(reports).toMatchObject([
      { is_restricted: true, did: { total: 2 } },
      { members: { total: 0 } },
      { caller_count: 2 },
    ]);
    expect(JSON.stringify(reports)).not.toMatch(/outsider|"root"|"namespace":""/);
    const probe = await reportImpact(viewer, write('identity/group/name/guests', { members: ['../outsider'] }));
    expect(probe.unevaluated).toEqual([{ change: 0, reason: 'invalid entity ID "../outsider"' }]);
  });
});

test('the uses of a KV mount follow its upgrade to version 2', async () => {
  const api = await createChildNamespace(root, 'upgraded');
  await api.write('sys/mounts/old', { type: 'kv' });
  for (const name of ['key', 'data/idle', 'idle']) await api.write(`old/${name}`, { key: 'value' });
  await writePolicy(api, 'old', rule('old/*', 'read'));
  const app = (await addWorkload(api, 'app', 'old')).api;
  for (const name of ['key', 'data/idle']) await app.read(`old/${name}`);
  await api.write('sys/mounts/old/tune', { options: { version: '2' } });
  const { unused } = await api.read<UnusedReport>('sys/access/unused?kind=secret');
  expect.soft(unused.secret.items.map(({ path }) => path)).toEqual(['old/data/idle']);
  const impact = await reportImpact(api, { operation: 'delete', path: 'old/metadata/key' });
  expect.soft(impact.impacted.items).toMatchObject([{ path: 'old/data/key' }]);
  // The root token has written both secrets.
  const countUses = async (name: string): Promise<number> => (await reportPath(api, `old/data/${name}`)).did.total;
  expect([await countUses('key'), await countUses('idle')]).toEqual([2, 1]);
});

test('a read of its subkeys uses a secret', async () => {
  const api = await createChildNamespace(root, 'subkeys');
  await api.write('kv/data/form', { data: { field: 'value' } });
  await api.read('kv/subkeys/form');
  const { impacted } = await reportImpact(api, { operation: 'delete', path: 'kv/metadata/form' });
  expect(impacted.items).toMatchObject([{ path: 'kv/subkeys/form' }]);
});

test('a young record does not show that an imported secret is unused', async () => {
  const api = await createChildNamespace(root, 'imported');
  const time = '2020-01-01T00:00:00Z';
  await api.write('kv/import/old', { created_time: time, updated_time: time, versions: {} });
  const { unused } = await api.read<UnusedReport>('sys/access/unused');
  expect(unused.secret.items).toMatchObject([{ status: 'not-recorded' }]);
});

// These tests move the clock, so they come last.
test('unused separates what was not used from what was not recorded', async () => {
  await writePolicy(shop, 'guard', rule('kv/data/root', 'deny'));
  await shop.write('auth/approle/role/idle', { token_policies: ['guard', 'ordres'] });
  await shop.write('auth/approle/role/cron', { role_id: 'cron', token_type: 'batch' });
  const issue = (): Promise<Record<string, string>> =>
    shop.write<{ readonly id: string }>('auth/approle/role/cron/secret-id');
  const used = await issue();
  const spare = await issue();
  await shop.write('identity/entity/name/departed');
  await alice.api.read('kv/data/prod/old');
  await shop.write('ssh/roles/leased', { key_type: 'otp', default_user: 'app', cidr_list: '127.0.0.0/8' });
  await shop.write('ssh/creds/leased', { ip: '127.0.0.1' });
  node.advance(3 * 86_400_000);
  await shop.write('auth/approle/login', { role_id: 'cron', secret_id: used['secret_id'] });
  await orders.api.read('kv/data/prod/stripe');
  await orders.api.write('ssh/issue/used', { key_type: 'ed25519' });
  await shop.write('kv/data/fresh', { data: { a: 'b' } });
  for (const path of [
    'sys/mounts/kv',
    'kv/data/home/alice',
    'kv/metadata/prod/old',
    'ssh/roles/idle',
    'auth/approle/role/idle',
  ])
    await shop.read(path);
  const list = ({ unused }: UnusedReport): readonly string[] =>
    Object.values(unused).flatMap(({ items }) => items.map(({ kind, name, status }) => `${kind} ${name} ${status}`));
  const report = await shop.read<UnusedReport>('sys/access/unused?since=1d');
  expect(list(report).filter((line) => !/admin|limited/.test(line))).toEqual([
    'secret kv/fresh new',
    'secret kv/home/alice possibly-used',
    'secret kv/prod/old unused',
    'role idle unused',
    'engine-role idle unused',
    `secret-id ${spare['secret_id_accessor']} unused`,
    'policy home unused',
    'entity departed unused',
  ]);
  expect(report.unused.secret.items.at(-1)?.last_used).not.toBeNull();
  expect(report.missing_policies.items).toMatchObject([{ policy: 'ordres', named_by: { name: 'idle' } }]);
  const longer = await shop.read<UnusedReport>('sys/access/unused?since=90d&kind=role');
  expect(list(longer)).toEqual(['role idle not-recorded']);
  expect(longer.evidence).toMatchObject({ is_complete: false, gaps: [{ reason: 'before-record' }] });
});

test('unused defaults to 90 days, or to a shorter record in which only recent objects are new', async () => {
  const api = await createChildNamespace(root, 'default-period', 'never', 'once');
  await writePolicy(api, 'once', rule('kv/data/once', 'read'));
  await (await addWorkload(api, 'job', 'once')).api.read('kv/data/once');
  const list = async (query = ''): Promise<readonly string[]> => {
    const { unused } = await api.read<UnusedReport>(`sys/access/unused?kind=secret${query}`);
    return unused.secret.items.map(({ name, status }) => `${name} ${status}`);
  };
  expect(await list()).toEqual(['kv/never new']);
  node.advance(32 * 86_400_000);
  expect(await list()).toEqual(['kv/never unused']);
  expect(await list('&since=33d')).toEqual(['kv/never new']);
  node.advance(60 * 86_400_000);
  expect(await list()).toEqual(['kv/never unused', 'kv/once unused']);
  expect(await list('&since=0')).toEqual(['kv/never unused']);
});
