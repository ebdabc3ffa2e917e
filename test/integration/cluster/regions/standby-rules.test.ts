// Which writes wait for the standby region. test/regions/standby.test.ts checks the waits on real processes.
import { randomBytes } from 'node:crypto';
import { identity } from '@lockstep/auth/identity/engine';
import type { Engine, Operation } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isReadOperation } from '@lockstep/contract/operation';
import { RouteTable } from '@lockstep/contract/route-table';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { publicKey } from '@lockstep/engine-spiffe/mount.fixture';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { pki, spiffe, ssh, transit } from '@lockstep/server/engines';
import { type RpcRoute, rpcTable } from '@lockstep/server/listeners/grpc/rpc-table';
import type { RuntimeFeatures } from '@lockstep/server/request/runtime-features';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listMethods, loadDescriptors } from '../../../support/api-descriptors.ts';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

type Routes = readonly Pick<Engine['routes'][number], 'operation' | 'path' | 'aliasOf' | 'waitsForStandby'>[];

let node: TestNode;
let features: RuntimeFeatures;
/** The routes of each built-in mount, and of each engine at the path of its kind. */
let mounts: readonly { readonly path: string; readonly routes: Routes }[];

beforeAll(async () => {
  node = await startTestNode();
  ({ features } = node.runtime);
  mounts = [
    { path: 'sys/', routes: features.nodeRoutes.routes },
    ...features.mounts.map(({ path, engine }) => ({ path, routes: engine.routes })),
    ...registeredEngines.map(({ class: engineClass, kind, routes }) => ({
      path: `${engineClass === 'auth' ? 'auth/' : ''}${kind}/`,
      routes,
    })),
  ];
});
afterAll(() => node.close());

// If this fails for a new route or fact, choose its rule (`EngineSpec.standby`), and run
// `npm run generate -- standby-rules`.
test('every write route and every fact of a secrets engine has a reviewed rule (npm run generate -- standby-rules)', async () => {
  const routes = mounts.flatMap(({ path: mount, routes: all }) =>
    all
      .filter(
        ({ operation, aliasOf, path }) =>
          !isReadOperation(operation) && (aliasOf ?? path) === path && !/.\/acme\//.test(path),
      )
      .map(
        ({ operation, path, waitsForStandby }) =>
          `${mount}${path} ${operation}: ${waitsForStandby === true ? 'waits' : 'ordinary'}`,
      ),
  );
  const facts = [...registeredEngines, identity]
    .filter((engine) => engine.class === 'secret' && engine.kind !== 'kv-v1')
    .flatMap(({ kind, standby }) =>
      listFactTypes(kind).map(
        (type) => `fact ${kind} ${type}: ${type in (standby?.keyFacts ?? {}) ? 'key' : 'ordinary'}`,
      ),
    );
  // The routes that manage regions must work while one is down, so none of them waits.
  const listed = routes.filter((line) => !/^sys\/(?:regions|replication)\/.*ordinary$/.test(line));
  await expect(`${[...listed.sort(), ...facts.sort()].join('\n')}\n`).toMatchFileSnapshot('standby-rules.txt');
});

function listFactTypes(kind: string): readonly string[] {
  // The folder `aws` has the facts of the auth method.
  const folder = kind === 'aws' ? 'awssecrets' : kind.replace('-', '');
  const proto = readFileSync(join(repositoryRoot, `protos/lockstep/facts/${folder}/v1/facts.proto`), 'utf8');
  const [oneof = ''] = /oneof fact \{[^}]*/.exec(proto) ?? [];
  return [...oneof.matchAll(/(\w+) = \d+/g)].map(([, name = '']) =>
    name.replaceAll(/_(.)/g, (_, first) => first.toUpperCase()),
  );
}

test('the response of every RPC that waits can hold the warning', () => {
  const waits = ({ operation, path, mount }: RpcRoute): boolean => {
    const base = mount === undefined ? '' : `${mount.path.startsWith('auth/') ? 'auth/' : ''}${mount.kinds[0]}/`;
    const target = base + path.replaceAll(/\{\w+(?:=(\w+))?[*?]?\}/g, (_, value?: string) => value ?? 'x');
    return mounts.some(({ path: prefix, routes }) => {
      const found = target.startsWith(prefix)
        ? new RouteTable(routes).find(operation, target.slice(prefix.length))
        : undefined;
      return found?.kind === 'found' && found.match.route.waitsForStandby === true;
    });
  };
  const descriptors = loadDescriptors();
  const waiting = Object.entries(rpcTable).flatMap(([service, routes]) =>
    listMethods(descriptors, service).filter(({ name }) => routes[name] !== undefined && waits(routes[name])),
  );
  expect(waiting.map(({ name }) => name)).toEqual(expect.arrayContaining(['DeletePolicy', 'RevokeCertificate']));
  const lacking = waiting.filter(({ output }) => !output.fields.some(({ name }) => name === 'warnings'));
  expect(lacking.map(({ output }) => output.typeName)).toEqual([]);
});

type Request = readonly [Operation, string, { readonly [name: string]: unknown }?];

/** Sends the requests while the standby is present, and returns the engine with the standby away. */
async function loseStandbyAfter(engine: Engine, requests: readonly Request[]): Promise<EngineHarness> {
  let isAway = false;
  const requireStandby = async (): Promise<void> => {
    if (isAway) throw new LockstepError('failed-precondition', 'the standby is away');
  };
  const harness = tryEngine(engine, { random: randomBytes, cluster: { requireStandby } });
  for (const request of requests) await harness.request(...request);
  isAway = true;
  return harness;
}

const root = { common_name: 'root', key_type: 'ec', ttl: '48h' };
const plaintext = 'aGVsbG8=';
const oidcKey = { algorithm: 'ES256', rotation_period: '1h', verification_ttl: '1h' };

test.for<{ engine: Engine; before: Request[]; refused: Request[]; allowed: Request[]; rotatesAfterHours?: number }>([
  {
    engine: transit,
    before: [
      ['write', 'keys/app', { auto_rotate_period: '1h' }],
      ['write', 'keys/app/rotate'],
    ],
    refused: [
      ['write', 'keys/new'],
      ['write', 'keys/app/rotate'],
      ['write', 'encrypt/new', { plaintext }],
    ],
    allowed: [
      ['write', 'encrypt/app', { plaintext }],
      ['write', 'keys/app/config', { min_decryption_version: 2 }],
    ],
    rotatesAfterHours: 2,
  },
  {
    engine: pki,
    before: [
      ['write', 'root/generate/internal', root],
      ['write', 'roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h' }],
    ],
    refused: [
      ['write', 'root/rotate/internal', root],
      ['write', 'intermediate/generate/internal', root],
    ],
    allowed: [
      ['write', 'issue/web', { common_name: 'web' }],
      ['write', 'issuer/default/revoke'],
      ['delete', 'root'],
    ],
  },
  {
    engine: ssh,
    before: [['write', 'config/ca', { key_type: 'ed25519' }]],
    refused: [['write', 'issuers/import', { generate_signing_key: true, key_type: 'ed25519' }]],
    allowed: [['delete', 'config/ca']],
  },
  {
    engine: spiffe,
    before: [['write', 'config', { trust_domain: 'example.org', key_lifetime: '24h', jwt_signing_algorithm: 'ES256' }]],
    refused: [['write', 'rotation/taint']],
    allowed: [['write', 'config', { bundle_refresh_hint: '1m' }]],
  },
  {
    engine: identity,
    before: [['write', 'oidc/key/app', oidcKey]],
    refused: [
      ['write', 'oidc/key/new', oidcKey],
      ['write', 'oidc/key/app/rotate'],
    ],
    allowed: [['write', 'oidc/key/app', { allowed_client_ids: ['one'] }]],
    rotatesAfterHours: 2,
  },
])('$engine.kind refuses new keys, and only those, while the standby is away', async (row) => {
  const harness = await loseStandbyAfter(row.engine, row.before);
  for (const request of row.refused) await expect(harness.request(...request)).rejects.toThrow('the standby is away');
  for (const request of row.allowed) await harness.request(...request);
  if (row.rotatesAfterHours === undefined) return;
  harness.advance(row.rotatesAfterHours * 3_600_000);
  await expect(harness.runDue()).rejects.toThrow('the standby is away');
});

test('SPIFFE mints for ten CA lifetimes without the standby, and activates each CA at the last safe moment', async () => {
  const mount = await loseStandbyAfter(spiffe, [
    ['write', 'config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' }],
    ['write', 'role/web', { template: '/web', ttl: '16h' }],
  ]);
  const readEndMs = async (): Promise<number> =>
    Date.parse(Object((await mount.request('read', 'rotation')).data).issuer_expiration);
  for (let hour = 0; hour < 10 * 48; hour += 4) {
    const endMs = await readEndMs();
    mount.advance(4 * 3_600_000);
    await mount.runDue();
    expect((await readEndMs()) !== endMs).toBe(endMs - mount.nowMs() <= 16 * 3_600_000);
    expect((await mount.request('write', 'role/web/mintx509', { public_key: publicKey })).warnings ?? []).toEqual([]);
    expect((await mount.request('write', 'role/web/mintjwt', { audience: 'api' })).warnings ?? []).toEqual([]);
  }
});

test('an OIDC key stays published while its rotation waits for the standby', async () => {
  const mount = await loseStandbyAfter(identity, [['write', 'oidc/key/app', oidcKey]]);
  const before = await mount.request('read', 'oidc/.well-known/keys');
  mount.advance(20 * 3_600_000);
  await expect(mount.runDue()).rejects.toThrow('the standby is away');
  expect(await mount.request('read', 'oidc/.well-known/keys')).toEqual(before);
});

test('the cluster address becomes the default issuer, and must be an origin', async () => {
  const write = (address: unknown): Promise<{ readonly status: number }> =>
    node.call('POST', 'sys/config/cluster-address', { body: { address } });
  for (const address of [null, '', 'example.com', 'ftp://example.com', 'https://example.com/v1'])
    expect(await write(address)).toMatchObject({ status: 400 });
  expect(await write('https://lockstep.example.com/')).toMatchObject({ status: 204 });
  const { body } = await node.call('GET', 'identity/oidc/.well-known/openid-configuration');
  expect(body['issuer']).toBe('https://lockstep.example.com/v1/identity/oidc');
});

test('a waiver needs a bounded duration, and ends by itself', async () => {
  const readEnd = async (): Promise<unknown> =>
    Object((await node.call('GET', 'sys/regions/waiver')).body['data']).expire_time;
  for (const ttl of [undefined, null, 0, '169h'])
    expect(await node.call('POST', 'sys/regions/waiver', { body: { ttl } })).toMatchObject({ status: 400 });
  await node.call('POST', 'sys/regions/waiver', { body: { ttl: '1h' } });
  expect(await readEnd()).not.toBe('');
  node.advance(3_601_000);
  await expect.poll(readEnd).toBe('');
});
