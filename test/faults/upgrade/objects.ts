// Fills a namespace with every kind of object, by means of the scenarios of the migration tests and the recordings.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { startProvider, type TestProvider } from '@lockstep/auth/jwt/provider.fixture';
import { type FakeApiServer, startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { startLdapServer, type TestLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import type { Reply } from '@lockstep/contract/engine';
import { isJsonObject } from '@lockstep/contract/json';
import type { ScenarioRequest } from '@lockstep/contract/recording-scenario';
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { createTeam, decide } from '../../integration/access/access-grants/team.fixture.ts';
import { runAwsScenario } from '../../integration/cluster/recordings/aws-scenario.fixture.ts';
import { runEngineScenarios } from '../../integration/cluster/recordings/engine-scenarios.fixture.ts';
import { oidcProviderScenarioRequests } from '../../integration/cluster/recordings/oidc-provider-scenario.fixture.ts';
import { runSecretsEnginesScenario } from '../../integration/cluster/recordings/secrets-engines-scenario.fixture.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import * as fleet from '../../support/fleet.fixture.ts';
import * as engines from '../../support/migration/engine-scenarios.fixture.ts';
import * as logins from '../../support/migration/login-scenarios.fixture.ts';
import { VaultApi } from '../../support/migration/mount-scenario.fixture.ts';
import type { TestClient } from '../../support/test-client.ts';
import { waitUntil } from '../../support/wait.ts';
import { canLogIn } from './application.ts';

/** A read of these paths returns a one-time code or a namespace's usage, which change by themselves. */
const changingPaths = /\/totp\/code\/|^sys\/quotas\/namespace\//;

/** The servers of logins and accounts. */
export interface ExternalServers {
  readonly postgresql: PostgresqlTestServer;
  readonly provider: TestProvider;
  readonly kubernetes: FakeApiServer;
  readonly ldap: TestLdapServer;
}

/** The paths that `use` changes and that a restore does not undo: those of a rotated password. */
const keptByRestore = /\/fleet\/database\/static-(?:roles|creds)\/billing$/;

export interface Objects {
  /** The readable paths of the objects. */
  readonly paths: readonly string[];
  /** Throws unless the node returns each object as the previous release did. It may add fields. */
  readonly requireSame: (node: TestNode, state: { readonly isRestored: boolean }) => Promise<void>;
  /** Logs in, decrypts, issues, renews and revokes through the node. It changes the objects, so call it once, last. */
  readonly use: (node: TestNode) => Promise<void>;
}

export async function startExternalServers(resources: AsyncDisposableStack): Promise<ExternalServers> {
  const postgresql = resources.adopt(await startPostgresql(), (server) => server.stop());
  const provider = resources.adopt(await startProvider(), (server) => server.close());
  const kubernetes = resources.adopt(await startApiServer(Date.now), (server) => server.close());
  const ldap = (await startLdapServer()) ?? assert.fail('slapd must be installed');
  resources.defer(ldap.stop);
  return { postgresql, provider, kubernetes, ldap };
}

/**
 * Creates the objects in a new namespace and two children.
 *
 * @param nodes - `writer` creates the objects. `reader` must run the previous release.
 */
export async function createObjects(
  namespace: string,
  { writer, reader }: { readonly writer: TestNode; readonly reader: TestNode },
  servers: ExternalServers,
): Promise<Objects> {
  const root = writer.client;
  await root.write(`sys/namespaces/${namespace}`, { custom_metadata: { owner: 'shop' } });
  await root.write(`sys/quotas/namespace/${namespace}`, { max_mounts: 100 });
  await root.write(`sys/quotas/rate-limit/${namespace}`, { path: `${namespace}/`, rate: 100_000 });
  await root.write(`sys/config/namespace-access/${namespace}`, { allowed_addresses: ['127.0.0.1'] });
  for (const child of ['recorded', 'fleet']) await root.write(`${namespace}/sys/namespaces/${child}`);

  const openApi = ({ http, rootToken, caFile }: TestNode): VaultApi =>
    new VaultApi([http], rootToken, { caFile, namespace });
  const api = openApi(writer);
  const scenarios = [
    await engines.fillKv(api),
    await engines.fillTransit(api),
    await engines.fillSsh(api),
    await engines.fillTotp(api),
    await logins.fillAppRole(api, 'web'),
    await logins.fillUserpass(api),
    await logins.fillLoginMfa(api),
    await logins.fillCert(api),
    await logins.fillOidc(api, servers.provider),
    await logins.fillKubernetes(api, servers.kubernetes),
    await logins.fillLdap(api, servers.ldap),
  ];
  // The check of this scenario applies only to a migration.
  const pki = await engines.fillPki(api);
  await runRecordedScenarios(root.with({ pathPrefix: `${namespace}/recorded/` }));
  const useCredentials = await issueCredentials(root.with({ pathPrefix: `${namespace}/fleet/` }), servers.postgresql);

  const expected = await readPaths(reader, listWrittenPaths(writer, namespace));
  return {
    paths: [...expected.keys()],
    requireSame: async (node, { isRestored }) => {
      const actual = await readPaths(node, expected.keys());
      const paths = [...expected.keys()].filter((path) => !isRestored || !keptByRestore.test(path));
      const pick = (all: ReadonlyMap<string, unknown>) => Object.fromEntries(paths.map((one) => [one, all.get(one)]));
      assert.partialDeepStrictEqual(pick(actual), pick(expected));
    },
    use: async (node) => {
      const other = openApi(node);
      for (const { work } of [...scenarios, pki]) await work?.(other);
      for (const { verify } of scenarios) await verify(other);
      await useCredentials(node);
    },
  };
}

/** Runs the scenarios that name only loopback addresses, and omits their facts that no request produces. */
async function runRecordedScenarios(client: TestClient): Promise<void> {
  const methods: { readonly [operation: string]: string } = { read: 'GET', write: 'POST', delete: 'DELETE' };
  const send = async ({ operation, path, data }: ScenarioRequest): Promise<Reply> => {
    const response = await client.send(methods[operation] ?? assert.fail(operation), path, data);
    return isJsonObject(response['data']) ? { data: response['data'] } : {};
  };
  await runEngineScenarios(send);
  await runSecretsEnginesScenario(send);
  await runAwsScenario(send, () => Promise.resolve());
  for (const request of oidcProviderScenarioRequests) await send(request);
}

/** Issues each kind of credential, and returns a function that uses and ends them through another node. */
async function issueCredentials(
  admin: TestClient,
  postgresql: PostgresqlTestServer,
): Promise<(node: TestNode) => Promise<void>> {
  await fleet.setUpFleet(admin, postgresql);
  const staticUser = `static_${admin.pathPrefix.replaceAll(/\W/g, '_')}`;
  await postgresql.query(
    `create role ${staticUser} login; grant ${staticUser} to ${postgresql.admin.username} with admin option`,
  );
  await admin.write('database/static-roles/billing', { db_name: 'main', username: staticUser, rotation_period: '24h' });
  await admin.write('sys/policies/password/long', { policy: 'length = 24\nrule "charset" { charset = "abc" }' });
  await admin.write('auth/token/roles/ci', { allowed_policies: 'all' });
  await admin.write('sys/auth/jwt', { type: 'jwt' });
  const workload = await fleet.enrollAppRole(admin, 'workload');
  await workload.write('cubbyhole/note', { text: 'kept' });
  const batch = await admin.createToken({ type: 'batch', policies: 'all', ttl: '1h' });
  const lease = await workload.send('GET', 'database/creds/app');
  const account = { user: Object(lease['data']).username, password: Object(lease['data']).password };
  const { serial_number, issuing_ca } = await workload.write('pki/issue/web', { common_name: 'web.example.com' });
  const wrapping = admin.with({ headers: { 'X-Vault-Wrap-TTL': '1h' } });
  const wrapped = await wrapping.write('sys/wrapping/wrap', { text: 'wrapped' }, 'wrap_info.token');
  const secret = await admin.write('sys/users/invited/invite', {}, 'data.secret');
  const team = await createTeam(admin);
  const accessRequest = await team.request({ ttl: '30m' });
  const thief = await fleet.enrollUser(admin, 'thief');
  await admin.write('sys/containment/contain', { principal: 'thief', reason: 'test' });

  return async (node) => {
    const root = admin.with({ node });
    const client = workload.with({ node });
    const anonymous = root.with({ token: '' });
    assert.equal(await client.read('cubbyhole/note', 'data.text'), 'kept');
    assert.equal(await root.with({ token: wrapped }).write('sys/wrapping/unwrap', {}, 'data.text'), 'wrapped');
    await anonymous.write('sys/users/invited/accept', { secret, password: 'correct-horse' });
    await root.obtainToken('auth/userpass/login/invited', { password: 'correct-horse' });
    await decide(team.lee.with({ node }), accessRequest, 'approve');
    assert.equal(await team.mia.with({ node }).status('GET', `secret/data/${team.name}`), 200);
    assert(await fleet.hasValidToken(batch.with({ node })));
    assert(!(await fleet.hasValidToken(thief.with({ node }))));
    const jwt = await fleet.mintJwt(client, 'web');
    await anonymous
      .with({ headers: { Authorization: `Bearer ${jwt}` } })
      .write('auth/spiffe/login', { role: 'workloads' });

    const leaf = new X509Certificate(await client.write('pki/issue/web', { common_name: 'a' }, 'data.certificate'));
    assert(leaf.verify(new X509Certificate(String(issuing_ca)).publicKey));
    assert.equal(await root.write('pki/revoke', { serial_number }, 'data.state'), 'revoked');
    await root.write('database/rotate-role/billing');
    await postgresql.logIn(staticUser, await root.read('database/static-creds/billing', 'data.password'));

    await client.write('auth/token/renew-self');
    await client.write('sys/leases/renew', { lease_id: lease['lease_id'] });
    assert(await canLogIn(postgresql, account));
    await client.write('auth/token/revoke-self');
    assert(!(await fleet.hasValidToken(client)));
    await waitUntil(async () => !(await canLogIn(postgresql, account)), "the revoked token's account is dropped");
  };
}

/** Returns the data of those paths that can be read. */
async function readPaths(node: TestNode, paths: Iterable<string>): Promise<ReadonlyMap<string, unknown>> {
  using resources = new DisposableStack();
  const agent = resources.adopt(new HttpClient(), (one) => one.destroy());
  const found = new Map<string, unknown>();
  for (const path of paths) {
    const { status, text, body } = await node.call('GET', path, { agent });
    assert(status < 500, `${node.name} returns ${text} for ${path}`);
    if (status === 200) found.set(path, body['data']);
  }
  return found;
}

/** Returns each path in or below the namespace to which the node's audit log has a write, and the mount tables. */
function listWrittenPaths(node: TestNode, namespace: string): ReadonlySet<string> {
  const requests = node.audited
    .split('\n')
    .flatMap((line) => (line.endsWith('}') ? (JSON.parse(line).request ?? []) : []));
  const paths: readonly string[] = requests
    .filter(({ operation }) => operation === 'create' || operation === 'update')
    .map((request) => (request.namespace?.path ?? '') + request.path);
  const tables = ['', '/recorded', '/fleet'].flatMap((child) => [
    `${namespace}${child}/sys/mounts`,
    `${namespace}${child}/sys/auth`,
  ]);
  return new Set([
    ...tables,
    ...paths.filter((path) => path.split('/').includes(namespace) && !changingPaths.test(path)),
  ]);
}
