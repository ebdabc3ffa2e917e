import { createPublicKey, X509Certificate } from 'node:crypto';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { findExposed, listUsedRoutes } from '@lockstep/server/request/inventory/used-routes';
import { rootScope } from '@lockstep/server/request/scope';
import { createRouteFactory } from '@lockstep/contract/engine';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import { buildProvenanceExtension, readCertificateOrigin } from '@lockstep/x509/provenance-extension';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import {
  createCsr,
  enrollAppRole,
  enrollUser,
  hasValidToken,
  issueSecretId,
  lookUpSelf,
  mintJwt,
  mintX509,
  privateKeyPem,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import { computePasscode } from '../../../support/login-mfa.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { readContainmentStatus, startContainment } from './containment.fixture.ts';

const node = await startTestNode({ hasTls: true });
const { features } = node.runtime;
const root = node.client;
const preview = (principal: string): Promise<ContainmentPreview> =>
  root.write('sys/containment/contain', { principal, dry_run: true });
const signCertificate = (client: TestClient, name: string): Promise<string> =>
  client.write('pki/sign/web', { csr: createCsr(name) }, 'data.certificate');

beforeAll(async () => {
  await setUpFleet(root);
  await root.write('auth/token/roles/web', { orphan: true, allowed_entity_aliases: '*' });
  await root.write('sys/mounts/ssh', { type: 'ssh' });
  await root.write('ssh/roles/web', { key_type: 'otp', default_user: 'app', cidr_list: '127.0.0.0/8' });
  await root.write('identity/oidc/key/web', { algorithm: 'ES256', allowed_client_ids: '*' });
  await root.write('identity/oidc/role/web', {
    key: 'web',
    client_id: 'lockstep',
    template: '{"lockstep_provenance": ""}',
  });
  const sets = await Promise.all(
    ['spiffe', 'identity/oidc'].map((path) => root.read<object[]>(`${path}/.well-known/keys`, 'keys')),
  );
  const keys = sets
    .flat()
    .map((key) => createPublicKey({ key: { ...key }, format: 'jwk' }).export({ type: 'spki', format: 'pem' }));
  await root.write('sys/auth/jwt', { type: 'jwt' });
  await root.write('auth/jwt/config', {
    jwt_validation_pubkeys: keys,
    jwt_supported_algs: 'ES256',
    default_role: 'any',
  });
  await root.write('auth/jwt/role/any', { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'lockstep' });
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
    await root.write('auth/approle/role/web', { token_policies: 'all' });
    for (const { full } of routes)
      for (const [, body] of linked.filter(([pattern]) => pattern.test(full))) {
        const client = await root.createToken({ policies: 'all' });
        await client.write(full.replace(':issuer_ref', 'default').replace(/:\w+/, 'web'), body);
        expect((await preview(client.token)).ending.total, full).toBe(2);
      }
  });
});

test('a login inherits the links of its credential, whichever auth method accepts it', async () => {
  const derive = async (host: TestClient): Promise<readonly TestClient[]> => {
    const jwt = await mintJwt(host, 'orders');
    const cert = await mintX509(host, 'orders');
    const identityToken = await host.read<string>('identity/oidc/token/web', 'data.token');
    return [
      await host.obtainToken('auth/spiffe/login', { jwt: ` ${jwt}\n` }),
      await host.with({ headers: { authorization: `Bearer ${jwt}` } }).obtainToken('auth/spiffe/login'),
      await host.obtainToken('auth/jwt/login', { jwt }),
      await host.obtainToken('auth/jwt/login', { jwt: identityToken }),
      await host.with({ cert, key: privateKeyPem }).obtainToken('auth/spiffe/login'),
      await host.with({ cert, key: privateKeyPem }).obtainToken('auth/cert/login'),
      await host
        .with({ cert: await signCertificate(host, 'orders'), key: privateKeyPem })
        .obtainToken('auth/cert/login'),
      await host.obtainToken('auth/approle/login', await issueSecretId(host, 'jobs')),
      await host.obtainToken('auth/token/create/web', { entity_alias: 'other', type: 'batch' }),
      await host.with({ pathPrefix: 'team/' }).obtainToken('auth/token/create-orphan', { policies: 'default' }),
    ];
  };
  await root.write('sys/namespaces/team');
  const stolen = await derive(await enrollAppRole(root, 'web-1'));
  const other = await derive(await enrollAppRole(root, 'web-2'));
  await startContainment(root, 'web-1');
  expect(await Promise.all(stolen.map((client) => hasValidToken(client)))).toEqual(stolen.map(() => false));
  expect(await Promise.all(other.map((client) => hasValidToken(client)))).toEqual(other.map(() => true));
});

test('a copy of signed links, or the certificate of a proxy, links nothing to their owner', async () => {
  const svid = await mintX509(await enrollAppRole(root, 'victim'), 'victim');
  const extensions = [buildProvenanceExtension(readCertificateOrigin(new X509Certificate(svid).raw).signed)];
  const pair = await generateTestKeyPair({ type: 'ec', bits: 256 });
  const request = { csr: buildCsrPem({ key: pair, commonName: 'forged', extensions }), ttl: '1h' };
  const cert = await (await enrollAppRole(root, 'forger')).write('pki/sign-verbatim', request, 'data.certificate');
  expect(readCertificateOrigin(new X509Certificate(cert).raw).signed).not.toBe('');
  const forged = await root
    .with({ cert, key: String(pair.key.export({ type: 'pkcs8', format: 'pem' })) })
    .obtainToken('auth/cert/login');
  const proxied = await root
    .with({ cert: svid, key: privateKeyPem })
    .obtainToken('auth/approle/login', await issueSecretId(root, 'jobs'));
  await startContainment(root, 'victim');
  expect([await hasValidToken(forged), await hasValidToken(proxied)]).toEqual([true, true]);
  await startContainment(root, 'entity:forger');
  expect(await hasValidToken(forged)).toBe(false);
});

test('a login inherits nothing from a bearer token that its auth method ignores', async () => {
  const jwt = await mintJwt(await enrollAppRole(root, 'gateway'), 'gateway');
  const headers = { authorization: `Bearer ${jwt}`, 'idempotency-key': 'a-login-through-the-gateway' };
  const client = await root.with({ headers }).obtainToken('auth/approle/login', await issueSecretId(root, 'jobs'));
  await startContainment(root, 'gateway');
  expect(await hasValidToken(client)).toBe(true);
});

test('a rewrap by another client keeps the links', async () => {
  const host = (await enrollAppRole(root, 'wrapper')).with({ headers: { 'X-Vault-Wrap-TTL': '1h' } });
  const first = await host.write('sys/wrapping/wrap', { a: 'b' }, 'wrap_info.token');
  const token = await root.write('sys/wrapping/rewrap', { token: first }, 'wrap_info.token');
  await root.write('sys/wrapping/lookup', { token });
  await startContainment(root, 'wrapper');
  expect(await root.status('POST', 'sys/wrapping/unwrap', { body: { token } })).toBe(400);
});

test('a login keeps its links and its role while it awaits MFA', async () => {
  const entity_id = await lookUpSelf(await enrollAppRole(root, 'guarded'), 'entity_id');
  const method_id = await root.write('identity/mfa/method/totp', { issuer: 'Acme' }, 'data.method_id');
  const url = await root.write('identity/mfa/method/totp/admin-generate', { method_id, entity_id }, 'data.url');
  await root.write('identity/mfa/login-enforcement/one', {
    mfa_method_ids: [method_id],
    identity_entity_ids: [entity_id],
  });
  const login = await issueSecretId(await enrollAppRole(root, 'issuer'), 'guarded');
  const mfa_request_id = await root.write('auth/approle/login', login, 'auth.mfa_requirement.mfa_request_id');
  const client = await root.obtainToken('sys/mfa/validate', {
    mfa_request_id,
    mfa_payload: { [method_id]: [computePasscode(url)] },
  });
  const report = await root.call('POST', 'sys/access/principal', { body: { name: 'auth/approle/role/guarded' } });
  expect(report.text).toContain(await lookUpSelf(client, 'accessor'));
  await startContainment(root, 'issuer');
  expect(await hasValidToken(client)).toBe(false);
});

test.for<[string, (client: TestClient) => Promise<TestClient>]>([
  ['an orphan token', (client) => client.obtainToken('auth/token/create-orphan')],
  ['a secret ID', async (client) => client.obtainToken('auth/approle/login', await issueSecretId(client, 'jobs'))],
  ['an SVID', async (client) => client.obtainToken('auth/spiffe/login', { jwt: await mintJwt(client, 'self') })],
  [
    'a certificate',
    async (client) =>
      client.with({ cert: await signCertificate(client, 'agent'), key: privateKeyPem }).obtainToken('auth/cert/login'),
  ],
  [
    'a certificate without a name',
    async (client) => {
      const issued = await client.write<{ certificate: string; private_key: string }>('pki/issue/web', {
        alt_names: 'a.example',
      });
      return await client.with({ cert: issued.certificate, key: issued.private_key }).obtainToken('auth/cert/login');
    },
  ],
])('rotating %s neither grows the chain nor sheds a predecessor', async ([, rotate]) => {
  const first = await root.createToken({ policies: 'all' });
  const rotateTimes = async (client: TestClient, count: number): Promise<TestClient> =>
    count === 0 ? client : rotateTimes(await rotate(client), count - 1);
  const measure = async (client: TestClient): Promise<number> =>
    (await client.createToken({ type: 'batch' })).token.length;
  const middle = await rotateTimes(first, 5);
  const last = await rotateTimes(middle, 5);
  expect(await measure(last)).toBe(await measure(middle));
  await startContainment(root, middle.token);
  expect([await hasValidToken(first), await hasValidToken(last)]).toEqual([true, false]);
});

test('refuses a chain of more than 40 principals, and the longest one fits in a batch token', async () => {
  let client = root;
  for (let link = 2; link < 40; link++)
    client = await client.obtainToken('auth/token/create-orphan', { policies: ['all', `p${link}`] });
  expect(await hasValidToken(await client.createToken({ type: 'batch' }))).toBe(true);
  const last = await client.createToken();
  expect((await last.call('POST', 'auth/token/create', { body: {} })).text).toContain('at most 40 principals');
});

describe('finding a principal', () => {
  test('leads from each name of a credential to its holder', async () => {
    const ann = await enrollUser(root, 'ann');
    const accessor = await lookUpSelf(ann, 'accessor');
    const names = [
      'ann',
      'userpass/Ann',
      'login:auth/userpass/ann',
      ann.token,
      accessor,
      await lookUpSelf(ann, 'entity_id'),
      await root.write('sys/audit-hash/file', { input: accessor }, 'data.hash'),
      (await ann.createToken({ type: 'batch' })).token,
      await ann.write('ssh/creds/web', { ip: '127.0.0.1' }, 'lease_id'),
      await ann.write('pki/issue/web', { common_name: 'a' }, 'data.serial_number'),
    ];
    for (const name of names) expect((await preview(name)).principal.entity_name, name).toBe('ann');
    await enrollAppRole(root, 'db-1');
    const secretId = await ann.write('auth/approle/role/db-1/secret-id', {}, 'data.secret_id_accessor');
    expect((await preview(secretId)).principal).toMatchObject({ kind: 'secret-id', entity_name: 'db-1' });
    expect((await preview('approle/db-1')).principal.name).toBe('entity:db-1');
  });

  test('finds a revoked token through its orphan, and never repeats a token', async () => {
    const leaked = await root.createToken({ policies: 'all' });
    const orphan = await leaked.obtainToken('auth/token/create-orphan');
    await leaked.write('auth/token/revoke-self');
    const unknown = await root.call('POST', 'sys/containment/contain', { body: { principal: `${leaked.token}x` } });
    await startContainment(root, leaked.token);
    expect([unknown.status, await hasValidToken(orphan)]).toEqual([404, false]);
    expect(
      unknown.text + JSON.stringify(await readContainmentStatus(root, leaked.token)) + node.audited + node.logged,
    ).not.toContain(leaked.token);
  });

  test('changes nothing for an ambiguous, unknown or foreign name', async () => {
    const bob = await enrollUser(root, 'bob');
    await root.write(`identity/entity/id/${await lookUpSelf(bob, 'entity_id')}`, { name: 'robert' });
    await root.write('identity/entity', { name: 'bob' });
    expect((await root.call('POST', 'sys/containment/contain', { body: { principal: 'bob' } })).text).toContain(
      'entity:bob, entity:robert',
    );
    for (const principal of ['spiffe://example.org/typo', 'entity:', ' ', 'é'.repeat(8000), '../x'])
      expect(await root.status('POST', 'sys/containment/contain', { body: { principal } })).toBe(404);
    await root.write('sys/namespaces/other');
    expect(await root.status('POST', 'other/sys/containment/contain', { body: { principal: bob.token } })).toBe(404);
    expect(await hasValidToken(bob)).toBe(true);
  });
});
