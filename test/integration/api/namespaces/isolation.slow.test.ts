// The administrator of namespace A calls every route and every RPC with the ids of namespace B and of the root
// namespace (CVE-2026-40264, CVE-2026-45808, CVE-2026-55774, CVE-2026-14886, CVE-2026-115366).
// The requests are generated from the node's route tables, so a new route is covered without a change here.
import { readFileSync } from 'node:fs';
import { ScalarType } from '@bufbuild/protobuf';
import { ChannelCredentials, Client, Metadata } from '@grpc/grpc-js';
import { MountId, NamespaceId } from '@lockstep/contract/ids';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { getServiceDefinition, loadProtos } from '@lockstep/server/listeners/grpc/protos';
import { rpcTable } from '@lockstep/server/listeners/grpc/rpc-table';
import type { Runtime } from '@lockstep/server/request/runtime/runtime';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listMethods, loadDescriptors } from '../../../support/api-descriptors.ts';
import { clusterMounts } from '@lockstep/storage/mounts';
import { describeNodeLocalRoutes } from '@lockstep/server/features/api/capabilities/describe/node-paths';
import type { DocumentedRoute } from '@lockstep/server/features/api/capabilities/describe/openapi';
import { listMountedEngines } from '@lockstep/server/request/routing/resolve-mount';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { readScope, rootScope } from '@lockstep/server/request/scope';
import { readTokenRecord } from '@lockstep/auth/token/lookup';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient, TestResponse } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { startGrpcTestNode } from '../../node/listeners/grpc-node.fixture.ts';

/** Ids of one namespace's objects, by the kind of request field that takes them. */
type Ids = { readonly [kind in 'accessor' | 'lease' | 'token' | 'id' | 'name']: readonly string[] };
interface Endpoint {
  readonly mount: string;
  readonly route: DocumentedRoute;
}

/** A value in each of the victims' objects. No response to the attacker may contain it. */
const canary = 'canary-of-the-victim';
const methods = { read: 'GET', list: 'GET', scan: 'GET', write: 'POST', patch: 'PATCH', delete: 'DELETE' } as const;

let node: TestNode;
let runtime: Runtime;
let root: TestClient;
let attacker: TestClient;
let victims: readonly Ids[];
let victimId: NamespaceId;
let endpoints: readonly Endpoint[];
let tenantEndpoints: readonly Endpoint[];

beforeAll(async () => {
  node = await startGrpcTestNode();
  runtime = node.runtime;
  root = node.client;
  attacker = await createKvTenant(root, 'a');
  for (const { class: engineClass, kind } of registeredEngines) {
    const [path, type] = kind === 'kv' ? ['secret', 'kv-v2'] : [kind, kind];
    await attacker.write(`sys/${engineClass === 'auth' ? 'auth' : 'mounts'}/${path}`, { type });
  }
  const victim = await createKvTenant(root, 'b');
  for (const type of ['userpass', 'approle']) await victim.write(`sys/auth/${type}`, { type });
  await victim.write('sys/mounts/ssh', { type: 'ssh' });
  victimId = NamespaceId(String(await root.read('sys/namespaces/b', 'data.id')));
  victims = [await populate(victim), await populate(root)];
  const attackerId = NamespaceId(String(await root.read('sys/namespaces/a', 'data.id')));
  const toEndpoints = (
    mounts: readonly { path: string; engine: { routes: readonly DocumentedRoute[] } }[],
  ): Endpoint[] => mounts.flatMap(({ path, engine }) => engine.routes.map((route) => ({ mount: path, route })));
  endpoints = toEndpoints([describeNodeLocalRoutes(runtime, rootScope.id), ...runtime.features.mounts]);
  tenantEndpoints = toEndpoints([
    describeNodeLocalRoutes(runtime, attackerId),
    ...listMountedEngines(runtime, readScope(runtime, attackerId)),
  ]);
});
afterAll(() => node.close());

async function populate(owner: TestClient): Promise<Ids> {
  const metadata = { canary };
  const { session: user, entityId } = await logInNewUser(owner, canary);
  const { auth } = await owner.send('POST', 'auth/token/create', { ttl: '1h', meta: metadata, policies: ['default'] });
  const token = String(getAt(auth, 'client_token'));
  const accessor = String(getAt(auth, 'accessor'));
  const tokenLeases = await owner.read('sys/leases/lookup/auth/token/create?list=true', 'data.keys');
  await owner.write('ssh/roles/otp', { key_type: 'otp', default_user: canary, cidr_list: '127.0.0.0/8' });
  await owner.write('auth/approle/role/x', {});
  const secretId = await owner.send('POST', 'auth/approle/role/x/secret-id', { metadata: JSON.stringify(metadata) });
  const denial = await user.call('GET', canary);
  const isRoot = owner.namespace === '';
  const identity = [
    entityId,
    await owner.write('identity/group', { metadata }, 'data.id'),
    String(await owner.read(`identity/entity/id/${entityId}`, 'data.aliases.0.id')),
  ];
  return {
    accessor: [
      accessor,
      String(await owner.read('sys/auth/userpass', 'data.accessor')),
      String(getAt(secretId, 'data.secret_id_accessor')),
    ],
    lease: [
      await owner.write('ssh/creds/otp', { ip: '127.0.0.1' }, 'lease_id'),
      `auth/token/create/${String(getAt(tokenLeases, '0'))}`,
    ],
    token: [
      token,
      user.token,
      (await owner.createToken({ type: 'batch', policies: ['default'], meta: metadata })).token,
    ],
    // A group may list an ancestor's entities and groups, so the root namespace's are not foreign.
    id: [...(isRoot ? identity.slice(2) : identity), /explain ([\w-]+)/.exec(String(denial.body['errors']))?.[1] ?? ''],
    name: isRoot ? [] : ['b', victimId],
  };
}

function getKind(field: string, isInPath: boolean): keyof Ids | undefined {
  if (field.includes('accessor')) return 'accessor';
  if (/lease_id|prefix/.test(field)) return 'lease';
  if (field === 'token') return 'token';
  if (/(?:^|_)ids?$/.test(field)) return 'id';
  return isInPath ? 'name' : undefined;
}

/** Returns an id of the same shape that names nothing, even where names are compared without regard to case. */
function toUnknown(id: string): string {
  const at = id.length === 1 ? 0 : id.lastIndexOf('/') + 6;
  return id.slice(0, at) + (id[at]?.toLowerCase() === 'c' ? 'd' : 'c') + id.slice(at + 1);
}

/** Returns each way to fill the given fields with a victim's ids. */
function listAttacks(kinds: readonly (readonly [string, keyof Ids])[]): readonly ReadonlyMap<string, string>[] {
  return victims.flatMap((ids) => {
    const usable = kinds.filter(([, kind]) => ids[kind].length > 0);
    const rounds = Math.max(0, ...usable.map(([, kind]) => ids[kind].length));
    return Array.from(
      { length: rounds },
      (_, at) => new Map(usable.map(([name, kind]) => [name, ids[kind][at % ids[kind].length] ?? ''])),
    );
  });
}

/** Checks that an attack gets the same response as unknown ids. `send` returns a summary of the response. */
async function compare(
  label: string,
  attack: ReadonlyMap<string, string>,
  send: (values: ReadonlyMap<string, string>) => Promise<string>,
): Promise<void> {
  const summarize = async (values: ReadonlyMap<string, string>): Promise<string> => {
    const response = await send(values);
    expect(response, label).not.toContain(canary);
    return [...values.values()]
      .filter(({ length }) => length > 1)
      .reduce((text, id) => text.replaceAll(id, 'ID').replaceAll(id.toLowerCase(), 'ID'), response)
      .replace(/\n.*/s, '');
  };
  const unknown = new Map([...attack].map(([name, id]) => [name, toUnknown(id)]));
  const actual = await summarize(attack);
  expect
    .soft(actual.replaceAll(/\b[bc]\b/g, 'ID'), label)
    .toBe((await summarize(unknown)).replaceAll(/\b[bc]\b/g, 'ID'));
}

function callRoute(
  session: TestClient,
  { mount, route }: Endpoint,
  values: ReadonlyMap<string, string>,
): Promise<TestResponse> {
  const path = mount + route.path.replaceAll(/:(\w+)\*?/g, (_match, name: string) => values.get(name) ?? 'x');
  const fields = [...values].filter(([name]) => !listPathFields(route).includes(name));
  if (route.operation === 'write' || route.operation === 'patch') {
    const required = Object.entries(route.fields).filter(
      ([name, field]) => field.isRequired && !listPathFields(route).includes(name),
    );
    // A host's name is unique across groups, so each group gets a host of its own.
    const value = values.get('group') ?? 'x';
    const filler = [...required.map(([name]) => [name, value]), ...('paths' in route.fields ? [['paths', 'x']] : [])];
    return session.call(methods[route.operation], path, { body: Object.fromEntries([...filler, ...fields]) });
  }
  const query = new URLSearchParams(fields);
  if (route.operation === 'list' || route.operation === 'scan') query.set(route.operation, 'true');
  return session.call(methods[route.operation], `${path}?${query.toString()}`);
}

const listPathFields = (route: DocumentedRoute): readonly string[] =>
  [...route.path.matchAll(/:(\w+)/g)].map(([, name = '']) => name);
const describeEndpoint = ({ mount, route }: Endpoint): string => `${route.operation} ${mount}${route.path}`;
const isBuiltIn = ({ mount }: Endpoint): boolean => runtime.features.mounts.some(({ path }) => path === mount);

/**
 * Returns the version of every key that the attacker must not change: those of B, of the root namespace and of the
 * cluster.
 */
async function captureVictimState(): Promise<readonly string[]> {
  const mounts = [rootScope, readScope(runtime, victimId)].flatMap((scope) => [
    ...Object.values(scope.mounts),
    ...readMountTable(runtime.state(scope.mounts.system)).all.map(({ id }) => MountId(id)),
  ]);
  const versions: string[] = [];
  const add = async (mount: MountId, prefix: string, isIncluded = (_key: string): boolean => true): Promise<void> => {
    const keys = await runtime.state(mount).keys({ prefix, limit: 10_000 });
    versions.push(...keys.filter(isIncluded).map((key) => `${mount}/${key}@${runtime.state(mount).version(key)}`));
  };
  // The leader writes the version history and the audit heads by itself.
  for (const mount of [...mounts, clusterMounts.forwarding]) await add(mount, '', (key) => key !== 'versions');
  await add(clusterMounts.namespace, '', (key) => key.includes(victimId));
  const tokens = runtime.state(clusterMounts.token);
  const isVictims = (key: string): boolean =>
    ['', victimId].includes(readTokenRecord(tokens, key.slice('token/'.length))?.namespace ?? 'revoked');
  await add(clusterMounts.token, 'token/', isVictims);
  for (const prefix of ['role/', `ns/${victimId}/`]) await add(clusterMounts.token, prefix);
  return versions;
}

test("every route treats another namespace's ids like unknown ids, and changes nothing there", async () => {
  const before = await captureVictimState();
  let attacks = 0;
  for (const endpoint of tenantEndpoints) {
    const { route } = endpoint;
    const kinds = Object.entries(route.fields).flatMap(([name, { type }]) => {
      const kind = getKind(name, isBuiltIn(endpoint) && listPathFields(route).includes(name));
      return kind === undefined || !['string', 'list'].includes(type) ? [] : [[name, kind] as const];
    });
    // Each field alone is a separate attack, because a route may refuse a request that sets all of its id fields.
    const selections =
      kinds.length > 1 ? [kinds, ...kinds.filter(([, kind]) => kind !== 'name').map((one) => [one])] : [kinds];
    for (const attack of selections.flatMap(listAttacks)) {
      attacks++;
      await compare(describeEndpoint(endpoint), attack, async (values) => {
        const { status, body } = await callRoute(attacker, endpoint, values);
        // A client's ID cannot be changed, so each request must create its own client.
        if (describeEndpoint(endpoint) === 'write identity/oidc/client/:name')
          await attacker.call('DELETE', `identity/oidc/client/${values.get('name') ?? 'x'}`);
        const { errors, warnings, data } = body;
        const shape = JSON.stringify([status, errors, warnings, Object.keys(data ?? {}).length]);
        return `${shape.replace(/explain [\w-]+/, '')}\n${JSON.stringify(body)}`;
      });
    }
    // The attacker's own child namespaces are deleted in the background.
    // One must not vanish between two compared requests.
    if (describeEndpoint(endpoint).startsWith('delete sys/namespaces/'))
      await waitUntil(async () => (await attacker.call('GET', 'sys/namespaces?list=true')).status === 404);
    if (kinds.length > 0 || !isBuiltIn(endpoint)) continue;
    const session = route.path === 'revoke-self' ? await attacker.createToken({}) : attacker;
    expect(
      JSON.stringify((await callRoute(session, endpoint, new Map())).body),
      describeEndpoint(endpoint),
    ).not.toContain(canary);
  }
  expect(attacks).toBeGreaterThan(400);
  expect(await attacker.status('GET', 'sys/mounts')).toBe(200);
  expect(await captureVictimState()).toEqual(before);
});

test('every RPC does the same', async () => {
  const before = await captureVictimState();
  const descriptors = loadDescriptors();
  const protos = loadProtos();
  const credentials = ChannelCredentials.createSsl(readFileSync(node.caFile));
  const client = new Client(node.grpc, credentials, { 'grpc.ssl_target_name_override': 'localhost' });
  const send = (service: string, method: string, message: object, namespace = 'a'): Promise<string> => {
    const { path, requestSerialize } = getServiceDefinition(protos, service)[method]!;
    const metadata = Metadata.fromHttp2Headers({ 'x-vault-token': attacker.token, 'x-vault-namespace': namespace });
    return new Promise((resolve) => {
      client.makeUnaryRequest(
        path,
        requestSerialize,
        (bytes) => bytes,
        message,
        metadata,
        (error, bytes) =>
          resolve(`${error?.code ?? 0} ${error?.details.replace(/explain [\w-]+/, '') ?? ''}\n${String(bytes)}`),
      );
    });
  };
  const kv = 'lockstep.kv.v1.KvService';
  expect(await send(kv, 'Put', { mount: 'a/secret', path: 'x', data_json: Buffer.from('{"a":1}') }, '')).toMatch(/^0 /);
  expect(await send(kv, 'Get', { path: 'x' })).toMatch(/^0 /);
  for (const [service, routes] of Object.entries(rpcTable)) {
    for (const { name, input, methodKind } of listMethods(descriptors, service)) {
      const template = routes[name]?.path;
      if (template === undefined || methodKind !== 'unary') continue;
      const inPath = Object.fromEntries([...template.matchAll(/\{(\w+)/g)].map(([, field = '']) => [field, 'x']));
      const kinds = input.fields.flatMap((field) => {
        const kind =
          field.fieldKind === 'scalar' && field.scalar === ScalarType.STRING
            ? getKind(field.name, template.startsWith('sys/') && field.name in inPath)
            : undefined;
        return kind === undefined ? [] : [[field.name, kind] as const];
      });
      for (const attack of listAttacks(kinds))
        await compare(`${service}.${name}`, attack, (values) =>
          send(service, name, { ...inPath, ...Object.fromEntries(values) }),
        );
      if (name !== 'RevokeSelf') expect(await send(service, name, inPath, 'b')).not.toContain(canary);
    }
  }
  client.close();
  expect(await captureVictimState()).toEqual(before);
});

test('a tenant is denied every built-in route in a sibling and in the root namespace', async () => {
  const before = await captureVictimState();
  const ownTokenPaths = /^auth\/token\/(?:.*-self|lookup|renew|revoke|revoke-orphan)$/;
  for (const endpoint of endpoints) {
    const { mount, route } = endpoint;
    // Without a token in the body, these routes act on the caller's token, in its own namespace.
    if (route.isPublic || route.path.startsWith('internal/help/') || ownTokenPaths.test(mount + route.path)) continue;
    for (const namespace of ['b', '']) {
      const { status, body } = await callRoute(attacker.with({ namespace }), endpoint, new Map());
      const isRefused = status === 403 || String(body['errors']) === 'operation only available in root namespace';
      expect
        .soft(isRefused, `${namespace} ${describeEndpoint(endpoint)}: ${status} ${JSON.stringify(body)}`)
        .toBe(true);
    }
  }
  expect(await captureVictimState()).toEqual(before);
});

test('routes that expose or change the cluster are refused in a namespace, even to a root token', async () => {
  const available = new Set(tenantEndpoints.map(describeEndpoint));
  const clusterPrefixes = [
    'audit(?!-query)',
    'cluster',
    'storage',
    'plugins',
    'forwarding',
    'events/webhooks',
    'config',
    'rotate',
    'rekey',
    'seal$',
    'seals',
    'unseal',
    'init',
    'metrics',
    'monitor',
    'loggers',
    'host-info',
    'key-status',
    'ha-status',
    'version-history',
    'generate-root',
    'break-glass',
    'step-down',
    'leases/resume',
    'quotas/(?:rate-limit|lease-count|config)',
  ];
  const clusterPaths = new RegExp(` sys/(?:${clusterPrefixes.join('|')})`);
  expect([...available].filter((name) => clusterPaths.test(name))).toEqual([]);
  const rootOnly = endpoints.filter((endpoint) => !available.has(describeEndpoint(endpoint)));
  expect(rootOnly.length).toBeGreaterThan(100);
  for (const endpoint of rootOnly) {
    const byPrefix = { ...endpoint, mount: `a/${endpoint.mount}` };
    for (const response of [
      await callRoute(root.with({ namespace: 'a' }), endpoint, new Map()),
      await callRoute(root, byPrefix, new Map()),
    ])
      expect
        .soft(response.body['errors'], describeEndpoint(endpoint))
        .toEqual(['operation only available in root namespace']);
  }
});

test('a malformed request with a namespace header is refused and audited', async () => {
  const headers = { 'X-Vault-Namespace': 'a', 'X-Vault-Token': attacker.token };
  const response = await fetch(`${node.http}/v1/secret/malformed`, { method: 'POST', headers, body: '{' });
  expect(response.status).toBe(400);
  expect(node.audited).toContain('secret/malformed');
});
