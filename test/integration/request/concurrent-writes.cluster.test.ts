// 64 clients write through three nodes, and never retry. The rows run in order, and later ones use what earlier ones
// created.
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';
import { getAt } from '../../support/get-at.ts';
import type { TestClient } from '../../support/test-client.ts';
import {
  createTeam,
  job,
  logInAsJob,
  logInOnHost,
  logInWithJwt,
  manageServices,
  prepareNamespace,
} from '../workloads/services/team.fixture.ts';

const clientCount = 64;
const agent = new HttpClient();
let cluster: TestCluster;
let database: PostgresqlTestServer;
let admin: TestClient;
const saved = { accessor: '', ca: '', sshKey: '' };
const responses = new Map<string, readonly unknown[]>();

beforeAll(async () => {
  [cluster, database] = await Promise.all([TestCluster.start({ nodes: 3 }), startPostgresql()]);
  admin = cluster.first.client;
  await prepareNamespace(admin);
  await createTeam(admin, 'shop', manageServices);
  for (const type of ['transit', 'database', 'ssh', 'totp']) await admin.write(`sys/mounts/${type}`, { type });
  await admin.write('sys/auth/cert', { type: 'cert' });
  await admin.write('auth/approle/role/shared', { role_id: 'shared' });
  await admin.write('database/config/main', connect());
  for (let at = 0; at < clientCount; at++)
    await database.query(`CREATE ROLE static${at} LOGIN ADMIN "${database.admin.username}"`);
  saved.accessor = String(await admin.read('sys/auth/userpass', 'data.accessor'));
  saved.ca = String(await admin.read('pki/cert/ca', 'data.certificate'));
  saved.sshKey = await admin.write('ssh/config/ca', { key_type: 'ed25519' }, 'data.public_key');
  // The first block in a cluster's life repeats every write in flight once (`hasBlocksKey`), so it precedes the counts.
  await admin.write('sys/services/shop-first', { owner: 'shop', runs_on: job });
  await admin.send('DELETE', 'sys/services/shop-first');
});

afterAll(async () => {
  agent.destroy();
  await cluster.close();
  await database.stop();
});

function connect(): JsonFields {
  const { connectionUrl: connection_url } = database;
  return { plugin_name: 'postgresql-database-plugin', connection_url, ...database.admin, allowed_roles: '*' };
}

function openSession(node: TestNode): TestClient {
  return node.client.with({ agent });
}

function runClients<T>(run: (client: TestClient, at: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: clientCount }, (_, at) => run(openSession(cluster.getNode(at % 3)), at)));
}

async function countConflicts(): Promise<number> {
  const pages = await Promise.all(cluster.nodes.map((node) => node.call('GET', 'sys/metrics?format=prometheus')));
  return pages.reduce((sum, { text }) => sum + Number(/^lockstep_write_conflicts_total (\d+)/m.exec(text)?.[1]), 0);
}

/** Returns a field of the response that a client got in an earlier row. */
const recall = (request: string, field: string, at: number) => String(getAt(responses.get(request)?.[at], field));
const getToken = (at: number) => recall('POST auth/token/create', 'auth.client_token', at);
const getEntity = (at: number) => recall('POST identity/entity/name/e#', 'data.id', at);
const getLease = (at: number) => recall('GET database/creds/r0', 'lease_id', at);
const getSecretId = (at: number) => recall('POST auth/approle/role/shared/secret-id', 'data.secret_id', at);
const createRole = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`;
const podRole = { bound_service_account_names: 'a', bound_service_account_namespaces: 'a' };

/** `#` stands for the client's number. Independent writes must not conflict, and competing ones take turns. */
const rows: readonly (readonly ['independent' | 'competing', string, (JsonFields | ((at: number) => JsonFields))?])[] =
  [
    ['independent', 'POST sys/mounts/m#', { type: 'kv' }],
    ['independent', 'POST sys/mounts/m#/tune', { description: 'tuned' }],
    ['competing', 'POST sys/remount', (at) => ({ from: `m${at}`, to: `moved${at}` })],
    ['independent', 'DELETE sys/mounts/moved#'],
    ['independent', 'POST sys/auth/a#', { type: 'approle' }],
    ['independent', 'DELETE sys/auth/a#'],
    ['independent', 'POST sys/namespaces/n#'],
    ['independent', 'DELETE sys/namespaces/n#'],
    ['independent', 'POST sys/policies/acl/p#', { policy: manageServices }],
    ['independent', 'DELETE sys/policies/acl/p#'],
    ['competing', 'POST sys/quotas/rate-limit/q#', (at) => ({ path: `secret/data/q${at}`, rate: 1_000 })],
    ['competing', 'DELETE sys/quotas/rate-limit/q#'],
    ['independent', 'POST secret/data/s#', { data: { a: 'b' } }],
    ['independent', 'POST secret/data/s0', { data: { a: 'b' } }],
    ['competing', 'PATCH secret/metadata/s0', (at) => ({ custom_metadata: { [`f${at}`]: 'a' } })],
    ['independent', 'DELETE secret/data/s#'],
    ['independent', 'DELETE secret/metadata/s#'],
    ['independent', 'POST flat/s#', { a: 'b' }],
    ['independent', 'POST identity/entity/name/e#'],
    ['competing', 'POST identity/entity/name/e0', (at) => ({ metadata: { at: `${at}` } })],
    [
      'independent',
      'POST identity/entity-alias',
      (at) => ({ name: `u${at}`, canonical_id: getEntity(at), mount_accessor: saved.accessor }),
    ],
    ['independent', 'POST identity/group/name/g#', () => ({ member_entity_ids: [getEntity(0)] })],
    ['competing', 'POST identity/group/name/g0', (at) => ({ member_entity_ids: [getEntity(at)] })],
    ['independent', 'DELETE identity/group/name/g#'],
    ['independent', 'POST identity/oidc/key/k#', { algorithm: 'ES256', allowed_client_ids: '*' }],
    ['independent', 'POST identity/oidc/role/r#', { key: 'k0' }],
    // The clients share a list of names.
    ['competing', 'POST identity/oidc/client/c#', { key: 'k0' }],
    ['independent', 'POST auth/approle/role/r#'],
    ['independent', 'POST auth/approle/role/shared/secret-id'],
    ['competing', 'POST auth/approle/login', (at) => ({ role_id: 'shared', secret_id: getSecretId(at) })],
    ['independent', 'POST auth/approle/role/shared/secret-id/destroy', (at) => ({ secret_id: getSecretId(at) })],
    ['independent', 'POST auth/userpass/users/u#', { password: 'correct horse' }],
    ['independent', 'POST auth/jwt/role/r#', { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'a' }],
    ['independent', 'POST auth/kubernetes/role/r#', podRole],
    ['independent', 'POST auth/cert/certs/c#', () => ({ certificate: saved.ca })],
    // A role's patterns must differ from those of all others.
    ['competing', 'POST auth/spiffe/role/r#', (at) => ({ workload_id_patterns: [`w${at}`] })],
    ['independent', 'POST auth/token/roles/r#'],
    ['independent', 'POST auth/token/create', { policies: ['default'], ttl: '1h' }],
    ['competing', 'POST auth/token/renew', () => ({ token: getToken(0) })],
    ['independent', 'POST auth/token/revoke', (at) => ({ token: getToken(at) })],
    ['independent', 'POST pki/roles/r#', { allow_any_name: true }],
    ['independent', 'POST pki/issue/web', { common_name: 'a.example.com' }],
    [
      'independent',
      'POST pki/revoke',
      (at) => ({ serial_number: recall('POST pki/issue/web', 'data.serial_number', at) }),
    ],
    // A mount's keys share one record.
    ['competing', 'POST pki/intermediate/generate/internal', { common_name: 'Intermediate', key_type: 'ec' }],
    ['independent', 'POST spiffe/role/r#', { template: '{"sub":"/a"}' }],
    ['independent', 'POST transit/keys/k#'],
    ['competing', 'POST transit/keys/k0/rotate'],
    ['independent', 'POST ssh/roles/r#', { key_type: 'ca', allow_user_certificates: true, allowed_users: '*' }],
    ['independent', 'POST ssh/sign/r0', () => ({ public_key: saved.sshKey, valid_principals: 'a' })],
    ['independent', 'POST totp/keys/k#', { key: 'JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP' }],
    ['independent', 'POST database/config/c#', () => ({ ...connect(), verify_connection: false })],
    ['independent', 'POST database/roles/r#', { db_name: 'main', creation_statements: createRole, default_ttl: '1h' }],
    ['independent', 'GET database/creds/r0'],
    ['independent', 'POST sys/leases/renew', (at) => ({ lease_id: getLease(at) })],
    ['competing', 'PUT sys/leases/renew', () => ({ lease_id: getLease(0) })],
    ['independent', 'POST sys/leases/revoke', (at) => ({ lease_id: getLease(at) })],
    [
      'independent',
      'POST database/static-roles/s#',
      (at) => ({ db_name: 'main', username: `static${at}`, rotation_period: '24h' }),
    ],
    ['independent', 'POST database/rotate-role/s#'],
    ['competing', 'POST database/rotate-role/s0'],
    ['independent', 'POST sys/services/shop-job#', { owner: 'shop', runs_on: job }],
    ['independent', 'DELETE sys/services/shop-job#'],
    // Each service on hosts has a role of the SPIFFE auth method.
    ['competing', 'POST sys/services/shop-alone#', (at) => ({ owner: 'shop', runs_on: { hosts: `g${at}` } })],
    ['competing', 'POST sys/services/shop-web#', { owner: 'shop', runs_on: { hosts: 'web' } }],
    ['competing', 'POST sys/hosts/groups/web/invite', (at) => ({ name: `web-${at}` })],
    ['competing', 'DELETE sys/services/shop-web#'],
    ['independent', 'POST sys/containment/contain', (at) => ({ principal: getEntity(at) })],
    [
      'competing',
      'PUT sys/containment/contain',
      () => ({ principal: recall('POST auth/approle/login', 'auth.accessor', 0) }),
    ],
    ['independent', 'DELETE identity/entity/name/e#'],
  ];

test.for(rows)('%s writes succeed: %s', async ([kind, request, body]) => {
  const [method = '', path = ''] = request.split(' ');
  const before = await countConflicts();
  const all = await runClients((client, at) =>
    client.call(method, path.replace('#', `${at}`), { body: typeof body === 'function' ? body(at) : body }),
  );
  responses.set(
    request,
    all.map((response) => response.body),
  );
  expect(all.filter(({ status }) => status >= 300).map(({ text }) => text)).toEqual([]);
  // The count includes the leader's background jobs. Immediate retries would cause about 32 conflicts for each client.
  expect((await countConflicts()) - before).toBeLessThan(clientCount * (kind === 'independent' ? 0.5 : 8));
});

test('a patch succeeds on each node while all other clients keep overwriting the secret', async () => {
  await admin.write('secret/data/busy', { data: {} });
  const statuses: number[] = [];
  await runClients(async (client, at) => {
    for (let round = 0; at < 3 ? round < 3 : statuses.length < 3; round++)
      await client.write('secret/data/busy', { data: { at } });
    if (at < 3) statuses.push(await client.status('PATCH', 'secret/data/busy', { body: { data: { patched: true } } }));
  });
  expect(statuses).toEqual([200, 200, 200]);
});

test('new mounts do not conflict with logins, leases or unversioned writes', async () => {
  const secret_id = await admin.write('auth/approle/role/shared/secret-id', {}, 'data.secret_id');
  const before = await countConflicts();
  await runClients((client, at) =>
    Promise.all([
      client.send('POST', `sys/mounts/beside${at}`, { type: 'kv' }),
      client.send('POST', 'auth/approle/login', { role_id: 'shared', secret_id }),
      client.send('GET', 'database/creds/r0'),
      client.send('POST', 'flat/s0', { at }),
    ]),
  );
  expect((await countConflicts()) - before).toBeLessThan(clientCount / 4);
});

test('hosts enroll, report, log their service in and are removed', async () => {
  await admin.write('sys/services/shop-fleet', { owner: 'shop', runs_on: { hosts: 'fleet' } });
  await runClients(async (client, at) => {
    const name = `fleet-${at}`;
    const invitation = await client.write('sys/hosts/groups/fleet/invite', { name }, 'data.wrapping_token');
    const credentials = getAt(
      await client.with({ token: invitation }).send('POST', 'sys/wrapping/unwrap', {}),
      'data',
    ) as JsonFields;
    const host = client.with({ token: await client.write('auth/approle/login', credentials, 'auth.client_token') });
    await host.write('sys/hosts/self', { agent_version: '1', services: [] });
    await logInOnHost(host, 'fleet', 'shop-fleet');
    await client.write('sys/hosts/groups/fleet/remove', { name });
  });
  expect(await admin.read('sys/hosts?group=fleet', 'data.hosts')).toEqual([]);
});

test("a service's first logins succeed, and so do logins that join one external group", async () => {
  await admin.write('sys/services/shop-first', { owner: 'shop', runs_on: job });
  await runClients((client) => logInAsJob(client, 'shop-first'));
  await admin.write('auth/jwt/role/r0', { role_type: 'jwt', bound_audiences: 'lockstep', groups_claim: 'groups' });
  await admin.write('identity/group-alias', {
    name: 'staff',
    canonical_id: await admin.write('identity/group', { name: 'staff', type: 'external' }, 'data.id'),
    mount_accessor: await admin.read('sys/auth/jwt', 'data.accessor'),
  });
  await runClients((client, at) => logInWithJwt(client, 'r0', { sub: `user${at}`, groups: ['staff'] }));
  expect(await admin.read('identity/group/name/staff', 'data.member_entity_ids')).toHaveLength(clientCount);
});
