import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { getNamespaceMounts, clusterMounts } from '@lockstep/storage/mounts';
import { parseLeaseIdSuffix } from '@lockstep/engine-system/leases/keys';
import { readLease } from '@lockstep/engine-system/leases/read-leases';
import { namespaceSweepPrefix } from '@lockstep/engine-system/namespaces/keys';
import {
  subscriptionsPerTokenMax,
  subscriptionsPerTenantMax,
} from '@lockstep/server/features/api/events/subscriptions';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import {
  adminPolicy,
  allCapabilities,
  createKvTenant,
  grantPolicy,
  logInNewUser,
} from '../../../support/tenants.fixture.ts';
import type { TestClient, TestResponse } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';

let node: TestNode;
let root: TestClient;
/** The administrators of `team/`, `team/dev/` and `team2/`. */
let team: TestClient;
let dev: TestClient;
let team2: TestClient;

beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  team = await createKvTenant(root, 'team');
  team2 = await createKvTenant(root, 'team2');
  dev = await createKvTenant(team, 'dev');
  await root.write('sys/mounts/kv', { type: 'kv' });
  await root.write('kv/secret', { owner: 'root' });
});
afterAll(() => node.close());

const readRule = (path: string): string => `path "${path}" { capabilities = ["read"] }`;
const getError = async (response: Promise<TestResponse>): Promise<string> => {
  const { status, body } = await response;
  return `${status} ${JSON.stringify(body['errors'])}`;
};

describe('sys/namespaces', () => {
  test('creates, replaces, patches, lists and scans', async () => {
    const created = await team2.send('POST', 'sys/namespaces/a', { custom_metadata: { x: '1' } });
    expect(created['data']).toMatchObject({
      path: 'team2/a/',
      locked: false,
      tainted: false,
      custom_metadata: { x: '1' },
    });
    await team2.write('sys/namespaces/a', { custom_metadata: { y: '2', z: '3' } });
    await team2.send('PATCH', 'sys/namespaces/a', { custom_metadata: { y: null, q: '4' } });
    expect(await team2.read('sys/namespaces/a')).toEqual({
      ...(created['data'] as object),
      custom_metadata: { q: '4', z: '3' },
    });
    await team2.write('a/sys/namespaces/b');
    expect(await team2.read('sys/namespaces?list=true', 'data.keys')).toEqual(['a/']);
    expect(await team2.read('sys/namespaces?scan=true', 'data.keys')).toEqual(['a/', 'a/b/']);
    expect(await root.read('sys/namespaces?list=true&after=team/&limit=1', 'data.keys')).toEqual(['team2/']);
    expect(await getError(team2.call('DELETE', 'sys/namespaces/a'))).toContain('containing child namespaces');
  });

  test.each([
    'root',
    'Root',
    'sys',
    'auth',
    'audit',
    'identity',
    'cubbyhole',
    'a+b',
    'a*',
    'a%20b',
    'dev/x',
    'DEV',
    'kv',
    'KV',
  ])('refuses the name %s', async (name) =>
    expect(await team.status('POST', `sys/namespaces/${name}`, { body: {} })).toBe(400),
  );

  test('sys/namespaces/root never means the current namespace (CVE-2026-55775)', async () => {
    for (const method of ['GET', 'DELETE', 'PATCH', 'POST'])
      expect(
        await getError(team.call(method, 'sys/namespaces/root', { body: method.startsWith('P') ? {} : undefined })),
      ).toMatch(/^400 .*reserved/);
    expect(await team.status('POST', 'sys/namespaces/api-lock/lock/root', { body: {} })).toBe(400);
    expect(await team.with({ namespace: 'team/root' }).status('GET', 'kv/secret')).toBe(404);
  });

  test('refuses a seal, and nesting beyond the limit', async () => {
    expect(await getError(team.call('POST', 'sys/namespaces/s', { body: { seal: 'seal "shamir" {}' } }))).toContain(
      'no seals',
    );
    expect(await getError(team.call('POST', 'sys/namespaces/dev/seal', { body: {} }))).toContain('lock it instead');
    for (let depth = 0; depth < 8; depth++) await root.write(`${'n/'.repeat(depth)}sys/namespaces/n`);
    expect(await getError(root.call('POST', `${'n/'.repeat(8)}sys/namespaces/n`, { body: {} }))).toContain('8 levels');
  });

  test('a mount and a namespace never overlap, even if both are created at once', async () => {
    for (const path of ['dev', 'Dev/x'])
      expect(await team.status('POST', `sys/mounts/${path}`, { body: { type: 'kv' } })).toBe(400);
    expect(await team.status('POST', 'sys/remount', { body: { from: 'kv', to: 'dev/moved' } })).toBe(400);
    for (const name of ['r1', 'r2', 'r3']) {
      const statuses = await Promise.all([
        dev.status('POST', `sys/mounts/${name}/x`, { body: { type: 'kv' } }),
        dev.status('POST', `sys/namespaces/${name}`, { body: {} }),
      ]);
      expect(statuses.filter((status) => status === 400)).toHaveLength(1);
    }
  });
});

describe('selection', () => {
  const spellings = [
    ['team/dev', ''],
    ['/team/dev/', ''],
    ['team', 'dev/'],
    ['', 'team/dev/'],
    ['root', 'team/dev/'],
  ] as const;

  test('header, path prefix and any mix give the same decision and audit line', async () => {
    const reader = await grantPolicy(root, 'dev-reader', readRule('team/dev/kv/secret'));
    const lines = [];
    for (const [header, prefix] of spellings) {
      const body = await reader.with({ namespace: header }).send('GET', `${prefix}kv/secret`);
      expect(body['data']).toEqual({ owner: 'team/dev/' });
      const line = node.audited.split('\n').find((text) => text.includes(String(body['request_id'])));
      lines.push({ ...JSON.parse(line ?? '').request, id: '', remote_port: 0 });
      expect(await reader.with({ namespace: header }).status('GET', `${prefix}kv/other`)).toBe(403);
      expect(await root.with({ namespace: header }).status('GET', `${prefix}sys/seal-status`)).toBe(200);
      expect(
        await getError(root.with({ namespace: header }).call('POST', `${prefix}sys/step-down`, { body: {} })),
      ).toContain('only available in root');
      expect(
        await root.with({ namespace: header }).status('POST', `${prefix}sys/wrapping/wrap`, { body: { a: 1 } }),
      ).toBe(400);
      expect(await root.with({ namespace: header }).read(`${prefix}sys/mounts?help=1`, 'help')).toContain('sys/mounts');
    }
    const id = await team.read('sys/namespaces/dev', 'data.id');
    expect(lines[0]).toMatchObject({
      path: 'kv/secret',
      mount_point: 'team/dev/kv/',
      namespace: { id, path: 'team/dev/' },
    });
    expect(new Set(lines.map((line) => JSON.stringify(line))).size).toBe(1);
  });

  test('all spellings share one rate limit quota', async () => {
    await root.write('sys/quotas/rate-limit/all', { rate: 2, interval: '1h' });
    const statuses = [];
    for (const [header, prefix] of spellings)
      statuses.push(await root.with({ namespace: header }).status('GET', `${prefix}kv/secret`));
    await root.send('DELETE', 'sys/quotas/rate-limit/all');
    expect(statuses).toEqual([200, 200, 429, 429, 429]);
  });

  test('team/ never matches team2/', async () => {
    const reader = await grantPolicy(root, 'team-reader', readRule('team/*'));
    expect([await reader.status('GET', 'team/kv/secret'), await reader.status('GET', 'team2/kv/secret')]).toEqual([
      200, 403,
    ]);
    for (const other of ['', 'team2'])
      expect(await team.with({ namespace: other }).status('GET', 'kv/secret')).toBe(403);
    expect(await dev.with({ namespace: 'team' }).status('GET', 'kv/secret')).toBe(403);
  });

  test.each(['nope', 'Team', 'team/nope', 'team/../team2', 'team/kv', 'root/team'])(
    'the header %s is not found',
    async (header) =>
      expect(await getError(root.with({ namespace: header }).call('GET', 'sys/mounts'))).toMatch(
        /^404 .*namespace not found/,
      ),
  );

  test('the audit log can be searched by namespace from the root namespace', async () => {
    await dev.write('kv/audited', { a: 'b' });
    const search = (namespace: string): Promise<unknown> =>
      root.read(`sys/audit-query?path=kv/audited&namespace=${namespace}`, 'data.requests');
    expect(await search('team')).toMatchObject([{ namespace: 'team/dev/' }]);
    expect([await search('team2'), await search('root')]).toEqual([[], []]);
  });

  test('a mount keeps a path that looks like a node route', async () => {
    await team.write('kv/sys/health', { a: 'b' });
    expect(await team.read('kv/sys/health')).toEqual({ a: 'b' });
  });

  test('the mount lookup, capabilities and the namespace picker follow the path', async () => {
    expect(await team.read('sys/internal/ui/mounts/dev/kv/x', 'data.path')).toBe('dev/kv/');
    expect(await team2.with({ namespace: '' }).status('GET', 'sys/internal/ui/mounts/team/kv/x')).toBe(403);
    const paths = ['kv/x', 'team/kv/x', 'team/dev/kv/x'];
    const { data } = await root.send('POST', 'sys/capabilities', { token: dev.token, paths });
    expect(data).toEqual({
      'kv/x': ['deny'],
      'team/kv/x': ['deny'],
      'team/dev/kv/x': expect.arrayContaining(['read']),
    });
    expect(await dev.with({ namespace: '' }).read('sys/internal/ui/namespaces')).toEqual({ keys: ['team/'] });
    expect(await dev.with({ namespace: 'team2' }).read('sys/internal/ui/namespaces')).toEqual({});
    expect(await dev.with({ token: '' }).status('GET', 'sys/internal/ui/namespaces')).toBe(403);
  });

  test('an idempotency key is scoped to the namespace', async () => {
    for (const namespace of ['team', 'team2'])
      await root.with({ namespace }).call('POST', 'kv/once', { body: { a: 'b' }, headers: { 'idempotency-key': 'k' } });
    expect(await team2.read('kv/once')).toEqual({ a: 'b' });
  });
});

describe('policies', () => {
  test('no policy name reaches another namespace, cached or not (CVE-2026-105820, CVE-2026-115365)', async () => {
    const id = await root.read('sys/namespaces/team', 'data.id');
    const uuid = await root.read('sys/namespaces/team', 'data.uuid');
    const names = [
      'a/../shared',
      'a/../../shared',
      'team/shared',
      `${String(id)}/shared`,
      `${String(uuid)}/shared`,
      'shared',
    ];
    for (const name of names) {
      const tenant = await team2.createToken({ policies: [name] });
      const before = await tenant.status('GET', 'kv/secret');
      for (const owner of [root, team])
        await (await grantPolicy(owner, 'shared', adminPolicy)).send('GET', 'kv/secret');
      expect([before, await tenant.status('GET', 'kv/secret')], name).toEqual([403, 403]);
    }
    await team.write('sys/policies/acl/local', { policy: adminPolicy });
    expect(await (await team.createToken({ policies: ['a/../local'] })).status('GET', 'kv/secret')).toBe(403);
  });

  test('each namespace has its own default policy, and only root has the root policy', async () => {
    const tenant = await createKvTenant(root, 'defaults');
    await tenant.write('sys/policies/acl/default', { policy: readRule('kv/*') });
    expect(await (await tenant.createToken({ policies: ['default'] })).status('GET', 'kv/secret')).toBe(200);
    expect(await (await team.createToken({ policies: ['default'] })).status('GET', 'kv/secret')).toBe(403);
    expect(await tenant.read('sys/policies/acl?list=true', 'data.keys')).toEqual(['admin', 'default']);
    for (const creator of [tenant, root.with({ namespace: 'defaults' })])
      expect(await creator.status('POST', 'auth/token/create', { body: { policies: ['Root'] } })).toBe(400);
  });

  test("a denial is explained only from the token's namespace or above", async () => {
    const reader = await grantPolicy(team, 'narrow', readRule('dev/kv/secret'));
    const id = /explain ([\w-]+)/.exec(await getError(reader.call('DELETE', 'dev/kv/secret')))?.[1];
    for (const explainer of [root, team])
      expect((await explainer.send('POST', 'sys/policies/explain', { id }))['data']).toMatchObject({
        namespace: 'team/dev/',
        token_namespace: 'team/',
        suggested_rule: expect.stringContaining('"dev/kv/secret"'),
      });
    const unknown = await getError(dev.call('POST', 'sys/policies/explain', { body: { id: 'x' } }));
    for (const explainer of [dev, team2])
      expect(await getError(explainer.call('POST', 'sys/policies/explain', { body: { id } }))).toBe(unknown);
    const misdirected = /explain ([\w-]+)/.exec(
      await getError(reader.with({ namespace: '' }).call('GET', 'kv/secret')),
    )?.[1];
    expect(await team.write('sys/policies/explain', { id: misdirected }, 'data.reason')).toContain(
      'belongs to the namespace "team/"',
    );
  });
});

describe('tokens', () => {
  test('a token for a descendant needs sudo, inherits no policy and cannot choose its id', async () => {
    const creator = await grantPolicy(team, 'creator', 'path "dev/auth/token/create" { capabilities = ["update"] }');
    expect(await getError(creator.call('POST', 'dev/auth/token/create', { body: {} }))).toContain('sudo');
    expect(getAt(await team.send('POST', 'dev/auth/token/create', {}), 'auth.policies')).toEqual(['default']);
    expect(await getError(team.call('POST', 'auth/token/create', { body: { id: 'mine' } }))).toContain(
      'root namespace',
    );
  });

  test("a token in a descendant stops with its parent's entity, and ends with its parent", async () => {
    await team.write('sys/auth/userpass', { type: 'userpass' });
    const { session, entityId } = await logInNewUser(team, 'ann', ['admin']);
    const child = await session.with({ namespace: 'team/dev' }).createToken({ policies: ['admin'] });
    const tokens = [child, await child.createToken({}), await child.createToken({ type: 'batch' })];
    const check = (): Promise<number[]> => Promise.all(tokens.map((token) => token.status('GET', 'kv/secret')));
    await team.write(`identity/entity/id/${entityId}`, { disabled: true });
    expect(await check()).toEqual([403, 403, 403]);
    await team.write(`identity/entity/id/${entityId}`, { disabled: false });
    expect(await check()).toEqual([200, 200, 200]);
    await session.write('auth/token/revoke-self');
    expect(await check()).toEqual([403, 403, 403]);
  });

  test("self routes and routes that name a token run in the token's namespace", async () => {
    const token = await dev.createToken({ ttl: '1h' });
    expect(await token.with({ namespace: '' }).read('auth/token/lookup-self', 'data.namespace_path')).toBe('team/dev/');
    const onlyHere = await grantPolicy(team, 'lookup', 'path "auth/token/*" { capabilities = ["update"] }');
    expect(await onlyHere.status('POST', 'auth/token/revoke', { body: { token: token.token } })).toBe(403);
    await root.write('auth/token/revoke', { token: token.token });
    expect(await token.status('GET', 'kv/secret')).toBe(403);
  });

  test('a wrapping token can be unwrapped from any namespace, unless its own is locked', async () => {
    const wrap = async (): Promise<string> =>
      String(
        getAt((await dev.call('GET', 'kv/secret', { headers: { 'x-vault-wrap-ttl': '1m' } })).body, 'wrap_info.token'),
      );
    const first = await wrap();
    const second = await wrap();
    await team.write('sys/namespaces/api-lock/lock/dev');
    expect(await team2.status('POST', 'sys/wrapping/unwrap', { body: { token: first } })).toBe(503);
    await team.write('sys/namespaces/api-lock/unlock/dev');
    expect(await team2.write('sys/wrapping/unwrap', { token: first }, 'data.owner')).toBe('team/dev/');
    expect(await root.with({ token: second }).write('sys/wrapping/unwrap', {}, 'data.owner')).toBe('team/dev/');
  });

  test('a tenant cannot forge the creation path of a wrapping token for another namespace', async () => {
    const { body } = await team.call('GET', 'kv/secret', { headers: { 'x-vault-wrap-ttl': '1m' } });
    const lookUp = (session: TestClient, token = getAt(body, 'wrap_info.token')): Promise<string> =>
      session.write('sys/wrapping/lookup', { token }, 'data.creation_path');
    const paths = await Promise.all([team, dev, root, team2].map((session) => lookUp(session)));
    expect(paths).toEqual(['kv/secret', 'kv/secret', 'team/kv/secret', '/team/kv/secret']);
    const token = getAt(body, 'wrap_info.token');
    expect(await lookUp(root, await root.write('sys/wrapping/rewrap', { token }, 'wrap_info.token'))).toBe(
      'team/kv/secret',
    );
  });

  test('revoke-orphan leaves a record only for as long as the token has children', async () => {
    const childless = await team.createToken({});
    const state = node.runtime.state(clusterMounts.token);
    const listKeys = async (): Promise<readonly string[]> =>
      (await Promise.all(['token/', 'child-count/'].map((prefix) => state.keys({ prefix, limit: 1_000 })))).flat();
    const before = await listKeys();
    const parent = await team.createToken({});
    const first = await parent.createToken({});
    const second = await parent.with({ namespace: 'team/dev' }).createToken({});
    for (const { token } of [childless, parent, first]) await team.write('auth/token/revoke-orphan', { token });
    expect(await parent.status('GET', 'auth/token/lookup-self')).toBe(403);
    await second.write('auth/token/revoke-self');
    const after = await listKeys();
    expect(after.filter((key) => !before.includes(key))).toEqual([]);
    expect(after.length).toBeLessThan(before.length);
  });

  test("a tenant sees its own failed logins and no others'", async () => {
    await team.with({ token: '' }).call('POST', 'auth/userpass/login/ann', { body: { password: 'wrong' } });
    for (const viewer of [root, team])
      expect(await viewer.read('sys/login-failures', 'data.failures')).toMatchObject([
        { mount: 'team/auth/userpass/' },
      ]);
    expect(await team2.read('sys/login-failures', 'data.failures')).toEqual([]);
  });
});

describe('lock', () => {
  test('lets only a token from above revoke a token inside', async () => {
    const stolen = await dev.createToken({});
    const body = { token: stolen.token };
    await root.write('sys/namespaces/api-lock/lock/team');
    for (const session of [team, team.with({ namespace: '' }), dev.with({ namespace: '' })])
      for (const path of ['auth/token/lookup', 'auth/token/revoke'])
        expect(await session.status('POST', path, { body })).toBe(503);
    expect(await root.status('POST', 'auth/token/renew', { body })).toBe(503);
    expect(await root.write('auth/token/lookup', body, 'data.namespace_path')).toBe('team/dev/');
    await root.write('auth/token/revoke', body);
    await root.write('sys/namespaces/api-lock/unlock/team');
    expect(await stolen.status('GET', 'kv/secret')).toBe(403);
  });

  test('is not removed while an ancestor is locked', async () => {
    for (const path of ['team/dev', 'team']) await root.write(`sys/namespaces/api-lock/lock/${path}`);
    expect(await getError(root.call('POST', 'sys/namespaces/api-lock/unlock/team/dev'))).toContain('unlock that first');
    for (const path of ['team', 'team/dev']) await root.write(`sys/namespaces/api-lock/unlock/${path}`);
  });

  test('closes the subtree until the key is presented', async () => {
    const key = await team.write('sys/namespaces/api-lock/lock', {}, 'data.unlock_key');
    for (const session of [team, dev, root.with({ namespace: 'team/dev' })])
      expect(await session.status('GET', 'kv/secret')).toBe(503);
    expect(await team.status('GET', 'sys/login-failures')).toBe(503);
    expect(await dev.status('POST', 'sys/namespaces/api-lock/unlock', { body: {} })).toBe(503);
    expect(await team2.status('GET', 'kv/secret')).toBe(200);
    expect(await root.read('sys/namespaces/team', 'data.locked')).toBe(true);
    expect(await team.status('POST', 'sys/namespaces/api-lock/unlock', { body: { unlock_key: 'wrong' } })).toBe(400);
    await team.write('sys/namespaces/api-lock/unlock', { unlock_key: key });
    expect(await dev.status('GET', 'kv/secret')).toBe(200);
    expect(node.audited).not.toContain(key);
  });

  test("a lock from above replaces a tenant's own lock", async () => {
    const unlock_key = await team.write('sys/namespaces/api-lock/lock', {}, 'data.unlock_key');
    await root.write('sys/namespaces/api-lock/lock/team');
    expect(await getError(root.call('POST', 'sys/namespaces/api-lock/lock/team', { body: {} }))).toContain(
      'already locked',
    );
    for (const body of [{ unlock_key }, {}])
      expect(await team.status('POST', 'sys/namespaces/api-lock/unlock', { body })).toBe(400);
    await root.write('sys/namespaces/api-lock/unlock/team');
  });

  test.each([
    ['', 'lock/team'],
    ['team', 'lock'],
  ])('a tenant cannot remove a lock from above (%s %s)', async (header, path) => {
    await root.with({ namespace: header }).write(`sys/namespaces/api-lock/${path}`);
    expect(await getError(team.call('POST', 'sys/namespaces/api-lock/unlock', { body: {} }))).toContain(
      'ancestor namespace',
    );
    await root.write('sys/namespaces/api-lock/unlock/team');
  });
});

describe('one login for all namespaces', () => {
  test("a child's group grants access there and below, and a deny in any namespace wins", async () => {
    await root.write('sys/auth/userpass', { type: 'userpass' });
    await root.write('sys/policies/acl/staff', {
      policy: 'path "team/kv/hidden" { capabilities = ["deny"] }' + readRule('team/kv/shared'),
    });
    const { session, entityId } = await logInNewUser(root, 'bob', ['staff']);
    const staff = await root.write('identity/group', { name: 'staff', member_entity_ids: [entityId] }, 'data.id');
    expect(await session.status('GET', 'team/kv/secret')).toBe(403);
    await team.write('sys/policies/acl/members', { policy: `path "*" { capabilities = ${allCapabilities} }` });
    await team.write('identity/group/name/members', { member_group_ids: [staff], policies: ['members'] });
    expect(await team.read('identity/group/name/members', 'data.member_group_ids')).toEqual([staff]);
    const check = (paths: readonly string[]): Promise<number[]> =>
      Promise.all(paths.map((path) => session.status('GET', path)));
    expect(
      await check(['team/kv/secret', 'team/dev/kv/secret', 'team2/kv/secret', 'kv/secret', 'team/kv/hidden']),
    ).toEqual([200, 200, 403, 403, 403]);
    expect(await session.read('sys/internal/ui/namespaces', 'data.keys')).toEqual(['team/']);

    await dev.write('sys/policies/acl/blocked', { policy: 'path "kv/*" { capabilities = ["deny"] }' });
    await dev.write('identity/group/name/blocked', { member_entity_ids: [entityId], policies: ['blocked'] });
    expect(await check(['team/kv/secret', 'team/dev/kv/secret'])).toEqual([200, 403]);

    await root.write('identity/group/name/staff', { member_entity_ids: [] });
    expect(await check(['team/kv/secret', 'team/kv/shared'])).toEqual([403, 404]);
  });

  test("an ancestor's entity gets no identity token from a child", async () => {
    const { session, entityId } = await logInNewUser(root, 'eve');
    await team.write('identity/group/name/signers', { member_entity_ids: [entityId], policies: ['admin'] });
    await team.write('identity/oidc/key/key', { allowed_client_ids: ['*'], algorithm: 'ES256' });
    await team.write('identity/oidc/role/web', { key: 'key' });
    expect(await getError(session.call('GET', 'team/identity/oidc/token/web'))).toMatch(/^400 .*another namespace/);
  });

  test('a group cannot list an entity of a sibling or a descendant', async () => {
    const id = await dev.write('identity/entity', { name: 'inner' }, 'data.id');
    for (const session of [team, team2])
      expect(await session.status('POST', 'identity/group', { body: { member_entity_ids: [id] } })).toBe(400);
  });
});

describe('events', () => {
  const subscribe = (session: TestClient, query: string): ReturnType<typeof subscribeToEvents> =>
    subscribeToEvents(
      { http: node.http, rootToken: node.rootToken, namespace: session.namespace },
      'kv-v1/*',
      session.token,
      query,
    );

  test('are filtered by subtree and by policy', async () => {
    const rule = (path: string): string =>
      `path "${path}" { capabilities = ${allCapabilities} subscribe_event_types = ["*"] }`;
    const narrow = await grantPolicy(
      root,
      'watcher',
      ['sys/events/*', 'team/dev/*', 'team/kv/*', 'kv/last'].map(rule).join('\n'),
    );
    const subscribers = await Promise.all([
      subscribe(root, ''),
      subscribe(root, '&namespaces=team/*,team2'),
      subscribe(team, '&namespaces=*'),
      subscribe(team, ''),
      subscribe(narrow, '&namespaces=*'),
    ]);
    for (const session of [team2, dev, root, team]) await session.write('kv/event', { a: 'b' });
    await root.write('kv/last', { a: 'b' });
    const expected = [
      ['kv/event', 'kv/last'],
      ['team2/kv/event', 'team/dev/kv/event', 'kv/event', 'kv/last'],
      ['team/dev/kv/event', 'team/kv/event'],
      ['team/kv/event'],
      // This token may not subscribe in `team/`.
      ['team/dev/kv/event', 'kv/last'],
    ];
    for (const [at, subscriber] of subscribers.entries()) {
      for (const path of expected[at] ?? []) {
        const { data } = await subscriber.next();
        expect(`${data.namespace ?? ''}${data.event.metadata['path']}`).toBe(path);
      }
      subscriber.close();
    }
    await expect(subscribe(team.with({ namespace: 'team2/' }), '')).rejects.toThrow('403');
  });

  test("a tenant cannot take all of a node's subscriptions", async () => {
    const tenant = await createKvTenant(root, 'greedy');
    const open = async (count: number): Promise<readonly Awaited<ReturnType<typeof subscribe>>[]> => {
      const orphan = await tenant.createToken({ no_parent: true });
      return await Promise.all(Array.from({ length: count }, () => subscribe(orphan, '')));
    };
    const subscribers = [];
    while (subscribers.length < subscriptionsPerTenantMax) subscribers.push(...(await open(subscriptionsPerTokenMax)));
    await expect(open(1)).rejects.toThrow('429');
    subscribers.push(await subscribe(team2, ''));
    for (const subscriber of subscribers) subscriber.close();
  });

  test('of a tenant do not reach a webhook', async () => {
    const bodies: string[] = [];
    const receiver = createServer((request, response) => {
      void text(request).then((body) => response.end(() => bodies.push(body)));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void receiver.close());
    await once(receiver, 'listening');
    await root.write('sys/events/webhooks/all', {
      url: `http://127.0.0.1:${Number(getAt(receiver.address(), 'port'))}/`,
      secret: `whsec_${randomBytes(32).toString('base64')}`,
      event_types: 'kv-v1/*',
    });
    await team.write('kv/of-tenant', { a: 'b' });
    await root.write('kv/of-root', { a: 'b' });
    await waitUntil(async () => bodies.length > 0);
    await root.send('DELETE', 'sys/events/webhooks/all');
    expect(bodies).toEqual([expect.stringContaining('kv/of-root')]);
  });

  test('a lock ends a subscription', async () => {
    const subscriber = await subscribe(team2, '');
    await root.write('sys/namespaces/api-lock/lock/team2');
    await root.write('kv/event', { a: 'c' });
    expect(await subscriber.ended()).toContain('locked');
    await root.write('sys/namespaces/api-lock/unlock/team2');
  });
});

describe('leases', () => {
  const issue = (session: TestClient): Promise<string> =>
    session.write('ssh/creds/otp', { ip: '127.0.0.1' }, 'lease_id');
  const exists = async (id: string): Promise<boolean> =>
    (await root.status('POST', 'sys/leases/lookup', { body: { lease_id: id } })) === 200;

  beforeAll(async () => {
    for (const session of [team, dev]) {
      await session.write('sys/mounts/ssh', { type: 'ssh' });
      await session.write('ssh/roles/otp', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
    }
  });

  test('revoking a token revokes its leases in every namespace', async () => {
    const token = await team.createToken({});
    const ids = [await issue(token), await issue(token.with({ namespace: 'team/dev' }))];
    expect(ids[1]?.split('.')[1]).toBe(await team.read('sys/namespaces/dev', 'data.id'));
    expect(await Promise.all(ids.map(exists))).toEqual([true, true]);
    await token.write('auth/token/revoke-self');
    await waitUntil(async () => !(await Promise.all(ids.map(exists))).includes(true));
  });

  test("a lease is managed with the policies of its own namespace's paths", async () => {
    const id = await issue(dev);
    const onlyHere = await grantPolicy(team, 'revoker', 'path "sys/leases/*" { capabilities = ["update", "sudo"] }');
    expect(await onlyHere.status('POST', 'sys/leases/revoke', { body: { lease_id: id } })).toBe(403);
    await onlyHere.write('sys/leases/revoke-prefix/ssh');
    expect(await exists(id)).toBe(true);
    await team.write(`sys/revoke/${id}`);
    expect(await exists(id)).toBe(false);
  });

  test('the leases of a locked namespace still expire', async () => {
    await dev.write('sys/mounts/ssh/tune', { default_lease_ttl: '1h' });
    const id = await issue(dev);
    await team.write('sys/namespaces/api-lock/lock/dev');
    node.advance(3_601_000);
    const leases = node.runtime.state(getNamespaceMounts(parseLeaseIdSuffix(id)!).lease);
    await waitUntil(async () => readLease(leases, id) === undefined);
    await team.write('sys/namespaces/api-lock/unlock/dev');
  });
});

describe('cleanup', () => {
  test('a namespace can move and disable its mounts', async () => {
    await team2.write('sys/auth/userpass', { type: 'userpass' });
    const { session } = await logInNewUser(team2, 'cat');
    const migration = await team2.write(
      'sys/remount',
      {
        from: 'auth/userpass',
        to: 'auth/moved',
      },
      'data.migration_id',
    );
    await waitUntil(
      async () => (await team2.read(`sys/remount/status/${migration}`, 'data.migration_info.status')) === 'success',
    );
    expect(await session.status('GET', 'auth/token/lookup-self')).toBe(403);
    await team2.send('DELETE', 'sys/auth/moved');
    // Once the mount's data is deleted, the sweeper stops visiting the namespace.
    const state = node.runtime.state(clusterMounts.namespace);
    await waitUntil(async () => (await state.keys({ prefix: namespaceSweepPrefix, limit: 1 })).length === 0);
  });

  test('deletion ends the tokens at once, and a recreated name revives nothing', async () => {
    const tenant = await createKvTenant(root, 'brief');
    const tokens = [tenant, await tenant.createToken({ type: 'batch', no_parent: true })];
    expect(await root.status('DELETE', 'sys/namespaces/brief?force=true')).toBe(400);
    expect((await root.send('DELETE', 'sys/namespaces/brief'))['data']).toEqual({ status: 'in-progress' });
    expect(await tenant.with({ namespace: '' }).status('GET', 'auth/token/lookup-self')).toBe(403);
    await waitUntil(async () => (await root.status('GET', 'sys/namespaces/brief')) === 404);
    await root.write('sys/namespaces/brief');
    expect(await root.read('brief/sys/policies/acl?list=true', 'data.keys')).toEqual(['default']);
    expect(await root.status('GET', 'brief/kv/secret')).toBe(404);
    await root.write('brief/sys/policies/acl/admin', { policy: adminPolicy });
    for (const token of tokens) expect(await token.status('GET', 'sys/mounts')).toBe(403);
  });
});
