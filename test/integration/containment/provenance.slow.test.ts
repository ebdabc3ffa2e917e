import { createPublicKey, X509Certificate } from 'node:crypto';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { findExposed, listUsedRoutes } from '@lockstep/server/request/inventory/used-routes';
import { rootScope } from '@lockstep/server/request/scope';
import { createRouteFactory } from '@lockstep/contract/engine';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import { buildProvenanceExtension, readCertificateOrigin } from '@lockstep/x509/provenance-extension';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { computePasscode } from '../../support/login-mfa.fixture.ts';
import { Client, createCsr, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const { features } = node.runtime;
const root = new Client({ node });
const preview = (principal: string): Promise<ContainmentPreview> =>
  root.ask('sys/containment/contain', { principal, dry_run: true });
const signCertificate = (client: Client, name: string): Promise<string> =>
  client.ask('pki/sign/web', { csr: createCsr(name) }, 'data.certificate');

beforeAll(async () => {
  await setUpFleet(root);
  await root.ask('auth/token/roles/web', { orphan: true, allowed_entity_aliases: '*' });
  await root.ask('sys/mounts/ssh', { type: 'ssh' });
  await root.ask('ssh/roles/web', { key_type: 'otp', default_user: 'app', cidr_list: '127.0.0.0/8' });
  await root.ask('identity/oidc/key/web', { algorithm: 'ES256', allowed_client_ids: '*' });
  await root.ask('identity/oidc/role/web', {
    key: 'web',
    client_id: 'lockstep',
    template: '{"lockstep_provenance": ""}',
  });
  const sets = await Promise.all(
    ['spiffe', 'identity/oidc'].map((path) => root.ask<object[]>(`${path}/.well-known/keys`, undefined, 'keys')),
  );
  const keys = sets
    .flat()
    .map((key) => createPublicKey({ key: { ...key }, format: 'jwk' }).export({ type: 'spki', format: 'pem' }));
  await root.ask('sys/auth/jwt', { type: 'jwt' });
  await root.ask('auth/jwt/config', { jwt_validation_pubkeys: keys, jwt_supported_algs: 'ES256', default_role: 'any' });
  await root.ask('auth/jwt/role/any', { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'lockstep' });
});
afterAll(() => node.close());

describe('routes that return a credential', () => {
  const named = { common_name: 'a.example' };
  const csr = { csr: createCsr('a.example'), ttl: '1h' };
  const imported = { hmac: 'ab'.repeat(32), accessor: 'imported', created_ms: 1, expires_ms: 0, num_uses: 0 };
  /** The routes that store their credential with the caller's links, each with a request body. */
  const linked: readonly (readonly [RegExp, JsonFields])[] = [
    [/^auth\/token\/create/, {}],
    [/^auth\/approle\/role\/:\w+\/secret-id$/, {}],
    [/^auth\/approle\/role\/:\w+\/custom-secret-id$/, { secret_id: 'chosen' }],
    [/^auth\/approle\/import\//, { hmac_secret: 'key', credentials: [imported] }],
    [/^pki\/(issuer\/:\w+\/)?issue\//, named],
    [/^pki\/(issuer\/:\w+\/)?sign(\/|-verbatim)/, csr],
    [/^pki\/.*issue-many/, { requests: [named] }],
    [/^pki\/.*sign-many/, { requests: [csr] }],
    [/^pki\/.*new-eab$/, {}],
    [/^ssh\/creds\//, { ip: '127.0.0.1' }],
  ];
  /** These return a credential without links, and the status lists their path for review. */
  const reviewed = [
    /^pki\/.*(sign-intermediate|sign-self-issued|cross-sign|:exported)/,
    /^totp\/keys\//,
    /^transit\/(datakey|decrypt|sign|hmac)\//,
    /^identity\/mfa\/.*generate/,
    /^sys\/(cluster\/invite$|hosts\/.*\/invite$|storage\/raft\/snapshot$|(generate-root|rekey|rotate).*\/update$)/,
  ];
  const allRoutes = [
    ...features.mounts,
    { path: 'sys/', engine: features.nodeRoutes },
    ...registeredEngines.map((engine) => ({
      engine,
      path: `${engine.class === 'auth' ? 'auth/' : ''}${engine.kind}/`,
    })),
  ].flatMap(({ path: mount, engine }) => engine.routes.map((route) => ({ ...route, full: mount + route.path })));
  const routes = allRoutes.filter(({ operation, path, aliasOf = path }) => operation === 'write' && aliasOf === path);
  const listRoutes = (matches: (route: (typeof allRoutes)[number]) => boolean): readonly string[] =>
    allRoutes.filter(matches).map(({ operation, full }) => `${operation} ${full}`);

  // If this fails, see "Declare what a route uses and exposes" in docs/design/add-an-engine.md.
  test('every built-in route has a declaration that names its own fields', () => {
    expect(listRoutes(({ exposes }) => exposes === undefined)).toEqual([]);
    expect(listRoutes(({ uses = {}, fields }) => Object.keys(uses).some((name) => !(name in fields)))).toEqual([]);
    expect(
      listRoutes(({ exposes, path }) => typeof exposes === 'object' && !path.includes(`:${exposes.field}`)),
    ).toEqual([]);
  });

  test('every route that issues a credential passes on its origin, or is listed in the status', () => {
    const unlisted = routes.filter(
      ({ exposes, issues, full }) =>
        exposes === 'nothing' && (issues !== undefined || reviewed.some((pattern) => pattern.test(full))),
    );
    expect(unlisted.filter(({ full }) => !linked.some(([pattern]) => pattern.test(full)))).toEqual([]);
  });

  test.each(['read', 'list', 'write'] as const)('a new %s route without a declaration needs a review', (operation) => {
    const route = createRouteFactory()({
      operation,
      path: 'new',
      summary: '',
      fields: {},
      handle: () => ({ reply: {} }),
    });
    expect(findExposed({ route, parameters: {} })).toBe('review');
  });

  // A final slash marks a merged use. No mount has the first four paths, as if they were forwarded.
  test.each([
    ['read', true, 'legacy/data/key system/key auth/legacy/role/a/role-id legacy/ sys/audit cubbyhole/key cubbyhole/'],
    ['read', true, 'sys/storage/raft/snapshot sys/rekey/backup sys/ secret/ secret/old transit/export/hmac-key/a/1'],
    ['read', false, 'sys/mounts auth/token/lookup-self transit/export/public-key/a'],
    ['update', true, 'secret/data/a transit/ auth/token/ auth/token/revoke sys/leases/revoke/database/creds/a/'],
    [
      'update',
      false,
      'transit/encrypt/ auth/token/renew-self sys/leases/renew/database/creds/a/ sys/renew/a/ sys/hosts/self',
    ],
  ] as const)('a use with %s is listed (%s): %s', (capability, isListed, paths) => {
    for (const path of paths.split(' ')) {
      const used = listUsedRoutes(node.runtime, {
        scope: rootScope,
        path,
        capability,
        isMerged: path.endsWith('/'),
      });
      expect
        .soft(
          used.some((one) => findExposed(one) !== 'nothing'),
          path,
        )
        .toBe(isListed);
    }
  });

  test('each stored credential leads to the token that requested it', async () => {
    await root.ask('auth/approle/role/web', { token_policies: 'all' });
    for (const { full } of routes)
      for (const [, body] of linked.filter(([pattern]) => pattern.test(full))) {
        const client = await root.obtain('auth/token/create', { policies: 'all' });
        await client.ask(full.replace(':issuer_ref', 'default').replace(/:\w+/, 'web'), body);
        expect((await preview(client.token)).ending.total, full).toBe(2);
      }
  });
});

test('a login inherits the links of its credential, whichever auth method accepts it', async () => {
  const derive = async (host: Client): Promise<readonly Client[]> => {
    const jwt = await host.mintJwt('orders');
    const cert = await host.mintX509('orders');
    const identityToken = await host.ask('identity/oidc/token/web', undefined, 'data.token');
    return [
      await host.obtain('auth/spiffe/login', { jwt: ` ${jwt}\n` }),
      await host.with({ headers: { authorization: `Bearer ${jwt}` } }).obtain('auth/spiffe/login'),
      await host.obtain('auth/jwt/login', { jwt }),
      await host.obtain('auth/jwt/login', { jwt: identityToken }),
      await host.with({ cert }).obtain('auth/spiffe/login'),
      await host.with({ cert }).obtain('auth/cert/login'),
      await host.with({ cert: await signCertificate(host, 'orders') }).obtain('auth/cert/login'),
      await host.obtain('auth/approle/login', await host.issueSecretId('jobs')),
      await host.obtain('auth/token/create/web', { entity_alias: 'other', type: 'batch' }),
      await host.with({ namespace: 'team/' }).obtain('auth/token/create-orphan', { policies: 'default' }),
    ];
  };
  await root.ask('sys/namespaces/team', {});
  const stolen = await derive(await root.enroll('web-1'));
  const other = await derive(await root.enroll('web-2'));
  await root.block('web-1');
  expect(await Promise.all(stolen.map((client) => client.works()))).toEqual(stolen.map(() => false));
  expect(await Promise.all(other.map((client) => client.works()))).toEqual(other.map(() => true));
});

test('a copy of signed links, or the certificate of a proxy, links nothing to their owner', async () => {
  const svid = await (await root.enroll('victim')).mintX509('victim');
  const extensions = [buildProvenanceExtension(readCertificateOrigin(new X509Certificate(svid).raw).signed)];
  const pair = await generateTestKeyPair({ type: 'ec', bits: 256 });
  const request = { csr: buildCsrPem({ key: pair, commonName: 'forged', extensions }), ttl: '1h' };
  const cert = await (await root.enroll('forger')).ask('pki/sign-verbatim', request, 'data.certificate');
  expect(readCertificateOrigin(new X509Certificate(cert).raw).signed).not.toBe('');
  const forged = await root
    .with({ cert, key: String(pair.key.export({ type: 'pkcs8', format: 'pem' })) })
    .obtain('auth/cert/login');
  const proxied = await root.with({ cert: svid }).obtain('auth/approle/login', await root.issueSecretId('jobs'));
  await root.block('victim');
  expect([await forged.works(), await proxied.works()]).toEqual([true, true]);
  await root.block('entity:forger');
  expect(await forged.works()).toBe(false);
});

test('a login inherits nothing from a bearer token that its auth method ignores', async () => {
  const jwt = await (await root.enroll('gateway')).mintJwt('gateway');
  const headers = { authorization: `Bearer ${jwt}`, 'idempotency-key': 'a-login-through-the-gateway' };
  const client = await root.with({ headers }).obtain('auth/approle/login', await root.issueSecretId('jobs'));
  await root.block('gateway');
  expect(await client.works()).toBe(true);
});

test('a rewrap by another client keeps the links', async () => {
  const host = (await root.enroll('wrapper')).with({ headers: { 'X-Vault-Wrap-TTL': '1h' } });
  const first = await host.ask('sys/wrapping/wrap', { a: 'b' }, 'wrap_info.token');
  const token = await root.ask('sys/wrapping/rewrap', { token: first }, 'wrap_info.token');
  await root.ask('sys/wrapping/lookup', { token });
  await root.block('wrapper');
  expect((await root.send('sys/wrapping/unwrap', { token })).status).toBe(400);
});

test('a login keeps its links and its role while it awaits MFA', async () => {
  const entity_id = await (await root.enroll('guarded')).lookUp('entity_id');
  const method_id = await root.ask('identity/mfa/method/totp', { issuer: 'Acme' }, 'data.method_id');
  const url = await root.ask('identity/mfa/method/totp/admin-generate', { method_id, entity_id }, 'data.url');
  await root.ask('identity/mfa/login-enforcement/one', {
    mfa_method_ids: [method_id],
    identity_entity_ids: [entity_id],
  });
  const login = await (await root.enroll('issuer')).issueSecretId('guarded');
  const mfa_request_id = await root.ask('auth/approle/login', login, 'auth.mfa_requirement.mfa_request_id');
  const client = await root.obtain('sys/mfa/validate', {
    mfa_request_id,
    mfa_payload: { [method_id]: [computePasscode(url)] },
  });
  const report = await root.send('sys/access/principal', { name: 'auth/approle/role/guarded' });
  expect(report.text).toContain(await client.lookUp('accessor'));
  await root.block('issuer');
  expect(await client.works()).toBe(false);
});

test.for<[string, (client: Client) => Promise<Client>]>([
  ['an orphan token', (client) => client.obtain('auth/token/create-orphan')],
  ['a secret ID', async (client) => client.obtain('auth/approle/login', await client.issueSecretId('jobs'))],
  ['an SVID', async (client) => client.obtain('auth/spiffe/login', { jwt: await client.mintJwt('self') })],
  [
    'a certificate',
    async (client) => client.with({ cert: await signCertificate(client, 'agent') }).obtain('auth/cert/login'),
  ],
  [
    'a certificate without a name',
    async (client) => {
      const issued = await client.ask<{ certificate: string; private_key: string }>('pki/issue/web', {
        alt_names: 'a.example',
      });
      return await client.with({ cert: issued.certificate, key: issued.private_key }).obtain('auth/cert/login');
    },
  ],
])('rotating %s neither grows the chain nor sheds a predecessor', async ([, rotate]) => {
  const first = await root.obtain('auth/token/create', { policies: 'all' });
  const rotateTimes = async (client: Client, count: number): Promise<Client> =>
    count === 0 ? client : rotateTimes(await rotate(client), count - 1);
  const measure = async (client: Client): Promise<number> =>
    (await client.obtain('auth/token/create', { type: 'batch' })).token.length;
  const middle = await rotateTimes(first, 5);
  const last = await rotateTimes(middle, 5);
  expect(await measure(last)).toBe(await measure(middle));
  await root.block(middle.token);
  expect([await first.works(), await last.works()]).toEqual([true, false]);
});

test('refuses a chain of more than 40 principals, and the longest one fits in a batch token', async () => {
  let client = root;
  for (let link = 2; link < 40; link++)
    client = await client.obtain('auth/token/create-orphan', { policies: ['all', `p${link}`] });
  expect(await (await client.obtain('auth/token/create', { type: 'batch' })).works()).toBe(true);
  const last = await client.obtain('auth/token/create');
  expect((await last.send('auth/token/create', {})).text).toContain('at most 40 principals');
});

describe('finding a principal', () => {
  test('leads from each name of a credential to its holder', async () => {
    const ann = await root.hire('ann');
    const accessor = await ann.lookUp('accessor');
    const names = [
      'ann',
      'userpass/Ann',
      'login:auth/userpass/ann',
      ann.token,
      accessor,
      await ann.lookUp('entity_id'),
      await root.ask('sys/audit-hash/file', { input: accessor }, 'data.hash'),
      (await ann.obtain('auth/token/create', { type: 'batch' })).token,
      await ann.ask('ssh/creds/web', { ip: '127.0.0.1' }, 'lease_id'),
      await ann.ask('pki/issue/web', { common_name: 'a' }, 'data.serial_number'),
    ];
    for (const name of names) expect((await preview(name)).principal.entity_name, name).toBe('ann');
    await root.enroll('db-1');
    const secretId = await ann.ask('auth/approle/role/db-1/secret-id', {}, 'data.secret_id_accessor');
    expect((await preview(secretId)).principal).toMatchObject({ kind: 'secret-id', entity_name: 'db-1' });
    expect((await preview('approle/db-1')).principal.name).toBe('entity:db-1');
  });

  test('finds a revoked token through its orphan, and never repeats a token', async () => {
    const leaked = await root.obtain('auth/token/create', { policies: 'all' });
    const orphan = await leaked.obtain('auth/token/create-orphan');
    await leaked.ask('auth/token/revoke-self', {});
    const unknown = await root.send('sys/containment/contain', { principal: `${leaked.token}x` });
    await root.block(leaked.token);
    expect([unknown.status, await orphan.works()]).toEqual([404, false]);
    expect(
      unknown.text + JSON.stringify(await root.readStatus(leaked.token)) + node.audited + node.logged,
    ).not.toContain(leaked.token);
  });

  test('changes nothing for an ambiguous, unknown or foreign name', async () => {
    const bob = await root.hire('bob');
    await root.ask(`identity/entity/id/${await bob.lookUp('entity_id')}`, { name: 'robert' });
    await root.ask('identity/entity', { name: 'bob' });
    expect((await root.send('sys/containment/contain', { principal: 'bob' })).text).toContain(
      'entity:bob, entity:robert',
    );
    for (const principal of ['spiffe://example.org/typo', 'entity:', ' ', 'é'.repeat(8000), '../x'])
      expect((await root.send('sys/containment/contain', { principal })).status).toBe(404);
    await root.ask('sys/namespaces/other', {});
    expect((await root.send('other/sys/containment/contain', { principal: bob.token })).status).toBe(404);
    expect(await bob.works()).toBe(true);
  });
});
