import type { Operation } from '@lockstep/contract/engine';
import { matchNodeRoute, nodeRoutes } from '@lockstep/server/node/routes/node-routes';
import { createNodeRouteFactory, type NodeRouteDescription, needsSudo } from '@lockstep/server/request/node-route';
import { afterAll, beforeAll, describe, expect, expectTypeOf, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { getAt } from '../../support/get-at.ts';
import { grantPolicy } from '../../support/tenants.fixture.ts';
import type { TestClient } from '../../support/test-client.ts';

const methods = { read: 'GET', list: 'LIST', scan: 'SCAN', write: 'POST', patch: 'PATCH', delete: 'DELETE' } as const;
const capabilities = ['create', 'read', 'update', 'patch', 'delete', 'list', 'scan', 'sudo'];
const all = `capabilities = ${JSON.stringify(capabilities)}`;

let node: TestNode;
let root: TestClient;
/** For each capability, a session that has all the others on every path. */
const lacking = new Map<string, TestClient>();

beforeAll(async () => {
  node = await startTestNode({ init: { recovery_shares: 3, recovery_threshold: 2 } });
  root = node.client;
  for (const missing of capabilities) {
    const others = JSON.stringify(capabilities.filter((name) => name !== missing));
    lacking.set(missing, await grantPolicy(root, `no-${missing}`, `path "*" { capabilities = ${others} }`));
  }
  await root.write('sys/namespaces/tenant');
  // Give the deletions something to undo.
  await root.write('sys/loggers', { level: 'warn' });
  await root.write('sys/rekey/init', { secret_shares: 2, secret_threshold: 2 });
  await root.write('sys/generate-root/attempt');
});
afterAll(() => node.close());

function call(
  session: TestClient | undefined,
  { operation, path }: Pick<NodeRouteDescription, 'operation' | 'path'>,
): Promise<number> | undefined {
  const body = operation === 'write' ? { level: 'trace', enabled: false } : undefined;
  return session?.status(methods[operation], `sys/${path.replace(/:\w+\*?/, 'core')}`, { body });
}

/** Returns the state that the routes can change. */
async function readState(): Promise<unknown> {
  return await Promise.all([
    root.read('sys/key-status', 'data.term'),
    ...['loggers', 'rotate/config', 'seals'].map((path) => root.read(`sys/${path}`)),
    ...['seal-status', 'rekey/init', 'generate-root/attempt'].map((path) => root.send('GET', `sys/${path}`)),
  ]);
}

const toRows = (routes: readonly NodeRouteDescription[]): (readonly [Operation, string, NodeRouteDescription])[] =>
  routes.map((route) => [route.operation, route.path, route]);
const protectedRoutes = nodeRoutes.routes.filter(({ access }) => access !== 'public');

test('a route without an access rule does not compile', () => {
  type Definition = Parameters<ReturnType<typeof createNodeRouteFactory>>[0];
  expectTypeOf<Omit<Definition, 'access'>>().not.toExtend<Definition>();
  expectTypeOf<Omit<(typeof nodeRoutes.routes)[number], 'access'>>().not.toExtend<(typeof nodeRoutes.routes)[number]>();
});

test('only status, initialization and unsealing are public', () => {
  const open = nodeRoutes.routes.filter(({ access }) => access === 'public').map(({ path }) => path);
  const replication = ['status', 'dr/status', 'performance/status'].map((path) => `replication/${path}`);
  expect(new Set(open)).toEqual(new Set(['health', 'leader', 'seal-status', 'init', 'unseal', ...replication]));
});

test('reports the replication status of a cluster without regions as Vault 2.0.1 does', async () => {
  expect(await root.with({ token: '' }).read('sys/replication/status')).toEqual({ mode: 'disabled' });
});

describe('an unauthorized client', () => {
  let before: unknown;
  beforeAll(async () => {
    before = await readState();
  });

  test.each(toRows(protectedRoutes))('is refused %s sys/%s', async (operation, _path, route) => {
    const sessions = [
      root.with({ token: '' }),
      root.with({ token: route.access === 'metrics' ? 'unknown' : node.metricsToken }),
      lacking.get(operation === 'write' ? 'update' : operation),
      ...(needsSudo(route) ? [lacking.get('sudo')] : []),
    ];
    expect(await Promise.all(sessions.map(async (session) => await call(session, route)))).toEqual(
      sessions.map(() => 403),
    );
    if (route.namespaces === undefined) expect(await call(root.with({ namespace: 'tenant' }), route)).toBe(400);
  });

  test('has changed nothing', async () => {
    expect(await readState()).toEqual(before);
  });
});

test.each([
  ['POST', 'sys/loggers', 'denied_parameters = { level = ["warn"] }', { level: 'WARNING' }],
  ['POST', 'sys/rotate/config', 'denied_parameters = { enabled = [false] }', { enabled: '0' }],
  ['POST', 'sys/rekey/init', 'denied_parameters = { require_verification = [false] }', { require_verification: '' }],
  ['POST', 'sys/rekey/init', 'denied_parameters = { secret_threshold = [1] }', { secret_threshold: '01' }],
  ['GET', 'sys/events/subscribe/kv?path=/secret/a/', 'denied_parameters = { path = ["secret/a"] }', undefined],
])('checks the parsed fields of %s %s against %s', async (method, path, rule, body) => {
  const session = await grantPolicy(root, 'tested', `path "sys/*" { ${all}\n${rule} }`);
  expect(await session.status(method, path, { body })).toBe(403);
});

describe.each([
  ['read', 'generate-root/attempt', 'generate-root-token/attempt'],
  ['read', 'rekey/init', 'rotate/root/init'],
  ['read', 'rekey-recovery-key/init', 'rotate/recovery/init'],
  ['read', 'rekey/init', 'rekey-recovery-key/init'],
  ['write', 'rotate', 'rotate/keyring'],
  ['write', 'rotate/config', 'rotate/keyring/config'],
] as const)('%s sys/%s and its alias sys/%s', (operation, one, other) => {
  test.each([
    ['a deny', 'capabilities = ["deny"]'],
    ['a parameter rule', `${all}\nrequired_parameters = ["missing"]`],
  ])('are both bound by %s on either', async (_name, rule) => {
    for (const [ruled, path] of [
      [one, other],
      [other, one],
    ] as const) {
      const session = await grantPolicy(root, 'tested', `path "sys/*" { ${all} }\npath "sys/${ruled}" { ${rule} }`);
      expect(await call(session, { operation, path })).toBe(403);
    }
  });
});

test('a grant on a route does not allow its alias', async () => {
  const session = await grantPolicy(root, 'tested', `path "sys/rekey/init" { ${all} }`);
  expect(await session.status('GET', 'sys/rekey/init')).toBe(200);
  expect(await session.status('GET', 'sys/rotate/root/init')).toBe(403);
});

test('a deny on sys/* does not cancel a more specific grant through an alias', async () => {
  const session = await grantPolicy(
    root,
    'tested',
    `path "sys/*" { capabilities = ["deny"] }\npath "sys/rekey/*" { ${all} }`,
  );
  expect(await session.status('GET', 'sys/rekey/init')).toBe(200);
});

test('sys/capabilities reports a deny on an alias', async () => {
  const session = await grantPolicy(
    root,
    'tested',
    `path "sys/*" { ${all} }\npath "sys/rotate" { capabilities = ["deny"] }`,
  );
  const body = await session.send('POST', 'sys/capabilities-self', { paths: ['sys/rotate/keyring'] });
  expect(getAt(body, 'data.capabilities')).toEqual(['deny']);
});

test('rejects a body that is not JSON instead of using the default fields', async () => {
  const headers = { 'Content-Type': 'application/ocsp-request' };
  const response = await node.call('POST', 'sys/rotate/config', { headers, body: { enabled: false } });
  expect(response.status).toBe(415);
});

test('refuses to wrap a response instead of returning it in plaintext', async () => {
  const headers = { 'X-Vault-Wrap-TTL': '5m' };
  const nonce = await root.read('sys/rekey/init', 'nonce');
  const key = getAt(node.initResponse, 'recovery_keys.0');
  const response = await node.call('POST', 'sys/rotate/recovery/update', { headers, body: { nonce, key } });
  expect([response.status, response.text]).toEqual([400, expect.stringContaining('X-Vault-Wrap-TTL')]);
  expect(await root.read('sys/rekey/init', 'progress')).toBe(0);
  expect((await node.call('GET', 'sys/seal-status', { headers })).status).toBe(200);
});

test.each(['sys/seal', 'sys/loggers/core', 'sys/seals/shamir'])('responds to PATCH %s with 405', async (path) => {
  const headers = { 'Content-Type': 'application/merge-patch+json' };
  expect((await node.call('PATCH', path, { headers, body: {} })).status).toBe(405);
});

test('does not serve a gRPC method that addresses the mount of an engine', () => {
  const request = { operation: 'write', path: 'sys/seals/revoke' } as const;
  expect(matchNodeRoute(request)).toBeDefined();
  expect(matchNodeRoute({ ...request, expectedMount: { path: 'sys/seals/', kinds: ['pki'] } })).toBeUndefined();
});

test('describes the fields that the handlers accept', async () => {
  const paths = getAt((await node.call('GET', 'sys/internal/specs/openapi')).body, 'paths');
  const describePath = (path: string): string => JSON.stringify(getAt(paths, path));
  expect(describePath('/sys/seals/{name}')).toContain('secret_shares');
  expect(describePath('/sys/events/subscribe/{type}')).toContain('"namespaces"');
  expect(describePath('/sys/health')).toContain('standbyok');
});

describe('a sealed node', () => {
  beforeAll(() => root.send('POST', 'sys/seal', {}));

  test.each(toRows(protectedRoutes))('refuses %s sys/%s', async (_operation, _path, route) => {
    expect(await call(root, route)).toBe(503);
  });
});
