import { generateKeyPairSync, sign } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type DevPostgresql, startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';
import { nextBasePort } from '../../../support/cluster/ports.ts';
import { createKvTenant } from '../../../support/tenants.fixture.ts';
import { job, logInAsJob, prepareNamespace } from '../../workloads/services/team.fixture.ts';

// Tests the login, token, lease and database RPCs against a running node.
const protos = loadProtos();
const login = 'lockstep.auth.v1.LoginService';
const tokens = 'lockstep.auth.v1.TokenService';
const leases = 'lockstep.sys.v1.LeaseService';
const databases = 'lockstep.database.v1.DatabaseService';

let node: TestNode;
let defaultClient: Client;
let postgresql: DevPostgresql | { readonly missing: string };
const opened: Client[] = [];

beforeAll(async () => {
  [node, postgresql] = await Promise.all([
    startTestNode({
      change: ({ peer, ...config }) => ({
        ...config,
        peer,
        grpc: { ...config.grpc, tls: { certPem: peer.certPem, keyPem: peer.keyPem } },
      }),
    }),
    startDevPostgresql(nextBasePort(1)),
  ]);
  defaultClient = open();
  await node.client.write('sys/policies/acl/web', {
    policy: 'path "database/creds/reader" { capabilities = ["read"] }',
  });
});
afterAll(async () => {
  for (const client of opened) client.close();
  await node.close();
  if ('port' in postgresql) await postgresql.stop();
});

function open(clientCertificate?: { readonly certificate: string; readonly private_key: string }): Client {
  const caPem = readFileSync(join(dirname(dirname(node.configFile)), 'ca.pem'));
  const own =
    clientCertificate === undefined
      ? [null, null]
      : [Buffer.from(clientCertificate.private_key), Buffer.from(clientCertificate.certificate)];
  const client = new Client(node.grpc, ChannelCredentials.createSsl(caPem, ...own), {
    'grpc.ssl_target_name_override': 'localhost',
  });
  opened.push(client);
  return client;
}

interface Message {
  readonly [field: string]: unknown;
}
interface Auth {
  readonly client_token: string;
  readonly accessor: string;
}

/** Calls an RPC with the root token by default. An empty `token` sends none. */
async function call(
  name: string,
  message: Message,
  {
    token = node.rootToken,
    over = defaultClient,
    key,
    namespace,
  }: { token?: string; over?: Client; key?: string; namespace?: string } = {},
): Promise<Message> {
  const [service = '', method = ''] = name.split('/');
  const definition = getServiceDefinition(protos, service)[method];
  if (definition === undefined) throw new Error(`no ${name}`);
  const metadata = new Metadata();
  if (token !== '') metadata.set('authorization', `Bearer ${token}`);
  if (key !== undefined) metadata.set('idempotency-key', key);
  if (namespace !== undefined) metadata.set('x-vault-namespace', namespace);
  return await new Promise((resolve, reject) => {
    over.makeUnaryRequest(
      definition.path,
      definition.requestSerialize,
      definition.responseDeserialize,
      message,
      metadata,
      (error, received) => (error === null ? resolve({ ...received }) : reject(error)),
    );
  });
}

async function callForError(...request: Parameters<typeof call>): Promise<Pick<ServiceError, 'code' | 'details'>> {
  return await call(...request).then(
    (received) => expect.fail(`expected the call to fail: ${JSON.stringify(received)}`),
    ({ code, details }: ServiceError) => ({ code, details }),
  );
}

async function logIn(name: string, message: Message, over = defaultClient): Promise<Auth> {
  const { auth } = await call(`${login}/${name}`, message, { token: '', over });
  return auth as Auth;
}

const lookUp = (token: string): Promise<Message> => call(`${tokens}/LookupSelf`, {}, { token });
const denied = { code: status.PERMISSION_DENIED, details: expect.any(String) };

describe('logins', () => {
  test('AppRole login works on default and custom mounts, and an idempotent retry revokes the first token', async () => {
    for (const mount of ['approle', 'ci/builds']) {
      await node.client.write(`sys/auth/${mount}`, { type: 'approle' });
      await node.client.write(`auth/${mount}/role/web`, { role_id: 'web', token_policies: 'web', token_ttl: '1h' });
      await node.client.write(`auth/${mount}/role/web/custom-secret-id`, { secret_id: 'known-to-one', num_uses: 2 });
      const message = { role_id: 'web', secret_id: 'known-to-one', ...(mount === 'approle' ? {} : { mount }) };
      expect(await logIn('AppRoleLogin', message)).toMatchObject({
        policies: ['default', 'web'],
        lease_duration: 3600,
        renewable: true,
        metadata: { role_name: 'web' },
      });
      const again = { token: '', key: `once-${mount}` };
      const first = (await call(`${login}/AppRoleLogin`, message, again))['auth'] as Auth;
      const second = (await call(`${login}/AppRoleLogin`, message, again))['auth'] as Auth;
      expect(await callForError(`${tokens}/LookupSelf`, {}, { token: first.client_token })).toEqual(denied);
      expect(await lookUp(second.client_token)).toMatchObject({ token: { accessor: second.accessor } });
    }
    expect(await callForError(`${login}/AppRoleLogin`, { role_id: 'web', secret_id: 'x' }, { token: '' })).toEqual({
      code: status.INVALID_ARGUMENT,
      details: 'invalid role or secret ID',
    });
    expect(await callForError(`${login}/AppRoleLogin`, { mount: 'nowhere' }, { token: '' })).toEqual(denied);
  });

  test('Kubernetes login accepts a service account token', async () => {
    const api = await startApiServer(() => Date.now());
    try {
      await node.client.write('sys/auth/kubernetes', { type: 'kubernetes' });
      const reviewer = await api.accounts.token('kube-system/reviewer');
      const config = { kubernetes_host: api.url, kubernetes_ca_cert: certificate, token_reviewer_jwt: reviewer };
      await node.client.write('auth/kubernetes/config', config);
      const bound = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
      await node.client.write('auth/kubernetes/role/web', { ...bound, token_policies: 'web' });
      const message = { role: 'web', jwt: await api.accounts.token('shop/web') };
      expect(await logIn('KubernetesLogin', message)).toMatchObject({ policies: ['default', 'web'] });
      const other = { role: 'web', jwt: await api.accounts.token('shop/db') };
      expect(await callForError(`${login}/KubernetesLogin`, other, { token: '' })).toEqual(denied);
    } finally {
      await api.close();
    }
  });

  test('JWT login accepts a token signed by the issuer', async () => {
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
    await node.client.write('sys/auth/jwt', { type: 'jwt' });
    await node.client.write('auth/jwt/config', { jwt_validation_pubkeys: pem, bound_issuer: 'https://ci.example' });
    const role = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'lockstep', token_policies: 'web' };
    await node.client.write('auth/jwt/role/web', role);
    const seconds = Math.floor(Date.now() / 1000);
    const claims = { iss: 'https://ci.example', aud: 'lockstep', sub: 'a', iat: seconds, exp: seconds + 600 };
    const encodedParts = [{ alg: 'ES256' }, claims].map((part) =>
      Buffer.from(JSON.stringify(part)).toString('base64url'),
    );
    const signature = sign('sha256', Buffer.from(encodedParts.join('.')), {
      key: privateKey,
      dsaEncoding: 'ieee-p1363',
    });
    const jwt = [...encodedParts, signature.toString('base64url')].join('.');
    expect(await logIn('JwtLogin', { role: 'web', jwt })).toMatchObject({ policies: ['default', 'web'] });
    const forged = { role: 'web', jwt: [...encodedParts, Buffer.alloc(64, 1).toString('base64url')].join('.') };
    expect((await callForError(`${login}/JwtLogin`, forged, { token: '' })).code).toBe(status.INVALID_ARGUMENT);
  });

  test('userpass login returns the same error for an unknown user and a wrong password', async () => {
    await node.client.write('sys/auth/userpass', { type: 'userpass' });
    await node.client.write('auth/userpass/users/ada', { password: 'right', token_policies: 'web' });
    expect(await logIn('UserpassLogin', { username: 'ada', password: 'right' })).toMatchObject({
      metadata: { username: 'ada' },
    });
    const wrong = await callForError(`${login}/UserpassLogin`, { username: 'ada', password: 'no' }, { token: '' });
    const unknown = await callForError(`${login}/UserpassLogin`, { username: 'bob', password: 'no' }, { token: '' });
    expect([wrong, wrong.code]).toEqual([unknown, status.INVALID_ARGUMENT]);
  });

  test("certificate login uses the connection's client certificate", async () => {
    await node.client.write('sys/mounts/pki', { type: 'pki' });
    await node.client.write('pki/root/generate/internal', { common_name: 'clients', key_type: 'ec', ttl: '24h' });
    await node.client.write('pki/roles/client', { allow_any_name: true, key_type: 'ec', client_flag: true });
    const own = await node.client.write('pki/issue/client', { common_name: 'web.example.com' });
    await node.client.write('sys/auth/cert', { type: 'cert' });
    const trusted = { certificate: own['issuing_ca'], allowed_common_names: '*.example.com', token_policies: 'web' };
    await node.client.write('auth/cert/certs/web', trusted);
    const mtlsClient = open({ certificate: String(own['certificate']), private_key: String(own['private_key']) });
    expect(await logIn('CertificateLogin', {}, mtlsClient)).toMatchObject({ policies: ['default', 'web'] });
    expect(await callForError(`${login}/CertificateLogin`, {}, { token: '' })).toEqual({
      code: status.INVALID_ARGUMENT,
      details: 'client certificate must be supplied',
    });
  });
});

describe('tokens', () => {
  const create = async (message: Message, options?: Parameters<typeof call>[2]): Promise<Auth> =>
    (await call(`${tokens}/Create`, message, options))['auth'] as Auth;

  test('can be renewed by self, token or accessor, and revoked by accessor', async () => {
    const parent = await create({ policies: ['default'], ttl: '1h', meta: { team: 'a' } });
    expect(await lookUp(parent.client_token)).toMatchObject({ token: { meta: { team: 'a' }, creation_ttl: 3600 } });
    const renewed = { auth: { lease_duration: 7200 } };
    const request = { increment: '2h' };
    expect(await call(`${tokens}/RenewSelf`, request, { token: parent.client_token })).toMatchObject(renewed);
    expect(await call(`${tokens}/Renew`, { ...request, token: parent.client_token })).toMatchObject(renewed);
    expect(await call(`${tokens}/RenewAccessor`, { ...request, accessor: parent.accessor })).toMatchObject(renewed);
    const { keys } = await call(`${tokens}/ListAccessors`, {});
    expect(keys).toContain(parent.accessor);
    await call(`${tokens}/RevokeAccessor`, { accessor: parent.accessor });
    expect(await callForError(`${tokens}/LookupSelf`, {}, { token: parent.client_token })).toEqual(denied);
    expect((await callForError(`${tokens}/LookupAccessor`, { accessor: parent.accessor })).code).not.toBe(status.OK);
  });

  test('are revoked with their parent, except by RevokeOrphan', async () => {
    const policy = 'path "auth/token/create" { capabilities = ["update"] }';
    await node.client.write('sys/policies/acl/issuer', { policy });
    for (const method of ['Revoke', 'RevokeOrphan']) {
      const parent = await create({ policies: ['issuer'] });
      const child = await create({ policies: ['default'] }, { token: parent.client_token });
      await call(`${tokens}/${method}`, { token: parent.client_token });
      expect(await callForError(`${tokens}/LookupSelf`, {}, { token: parent.client_token })).toEqual(denied);
      const request = lookUp(child.client_token);
      if (method === 'Revoke') await expect(request).rejects.toMatchObject(denied);
      else expect(await request).toMatchObject({ token: { orphan: true } });
    }
  });

  test('can be created from a role', async () => {
    const role = { role_name: 'ci', allowed_policies: ['web'], orphan: true, token_period: '1h' };
    await call(`${tokens}/PutTokenRole`, role);
    expect(await call(`${tokens}/GetTokenRole`, { role_name: 'ci' })).toMatchObject({
      name: 'ci',
      allowed_policies: ['web'],
      token_period: 3600,
    });
    expect(await call(`${tokens}/ListTokenRoles`, {})).toEqual({ keys: ['ci'] });
    const { auth } = await call(`${tokens}/CreateByRole`, { role_name: 'ci', policies: ['web'] });
    expect(await lookUp((auth as Auth).client_token)).toMatchObject({ token: { role: 'ci', period: 3600 } });
    const refused = await callForError(`${tokens}/CreateByRole`, { role_name: 'ci', policies: ['issuer'] });
    expect(refused.code).toBe(status.INVALID_ARGUMENT);
    await call(`${tokens}/DeleteTokenRole`, { role_name: 'ci' });
    expect((await callForError(`${tokens}/GetTokenRole`, { role_name: 'ci' })).code).toBe(status.NOT_FOUND);
  });
});

test('issues database credentials and manages their leases', async (context) => {
  if (!('port' in postgresql)) return context.skip(postgresql.missing);
  await node.client.write('sys/mounts/database', { type: 'database' });
  await node.client.write('database/config/shop', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${postgresql.port}/postgres`,
    ...postgresql.login,
    allowed_roles: '*',
  });
  const statements = [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`];
  await node.client.write('database/roles/reader', {
    db_name: 'shop',
    creation_statements: statements,
    default_ttl: '1h',
  });
  const { client_token: token } = (await call(`${tokens}/Create`, { policies: ['web'] }))['auth'] as Auth;
  const get = async (): Promise<Message> => await call(`${databases}/GetCredentials`, { role: 'reader' }, { token });

  const first = await get();
  const { lease_id } = first;
  expect(first).toMatchObject({ username: expect.stringMatching(/^v-/), lease_duration: 3600, renewable: true });
  expect(first['password']).toEqual(expect.any(String));
  expect(await callForError(`${databases}/GetCredentials`, { role: 'writer' }, { token })).toEqual(denied);
  expect(await call(`${leases}/LookupLease`, { lease_id })).toMatchObject({ lease: { id: lease_id, renewable: true } });
  expect(await call(`${leases}/RenewLease`, { lease_id, increment: '2h' })).toMatchObject({
    lease_id,
    lease_duration: 7200,
  });
  const below = { prefix: 'database/creds/reader' };
  expect(await call(`${leases}/ListLeases`, below)).toEqual({ keys: [String(lease_id).split('/').at(-1)] });
  expect(await call(`${leases}/ListLeases`, {})).toEqual({ keys: ['auth/', 'database/'] });
  expect(await call(`${leases}/CountLeases`, {})).toEqual({ lease_count: 1 });
  expect(await call(`${leases}/ListStuckLeases`, {})).toMatchObject({ lease_count: 0 });

  await call(`${leases}/RevokeLease`, { lease_id, sync: true });
  const invalidLease = { code: status.INVALID_ARGUMENT, details: 'invalid lease' };
  expect(await callForError(`${leases}/LookupLease`, { lease_id })).toEqual(invalidLease);
  const many = await Promise.all([get(), get()]);
  await call(`${leases}/RevokeLeases`, { ...below, sync: true });
  for (const one of many)
    expect(await callForError(`${leases}/LookupLease`, { lease_id: one['lease_id'] })).toEqual(invalidLease);
  const last = await get();
  await call(`${leases}/ForceRevokeLeases`, below);
  expect(await callForError(`${leases}/LookupLease`, { lease_id: last['lease_id'] })).toEqual(invalidLease);

  // A lease cannot outlive its batch token, even if renewed.
  const batch = (await call(`${tokens}/Create`, { policies: ['web'], type: 'batch', ttl: '60s' }))['auth'] as Auth;
  const shortLease = await call(`${databases}/GetCredentials`, { role: 'reader' }, { token: batch.client_token });
  const renewed = await call(`${leases}/RenewLease`, { lease_id: shortLease['lease_id'], increment: '2h' });
  for (const { lease_duration } of [shortLease, renewed]) expect(Number(lease_duration)).toBeLessThanOrEqual(60);

  const { username } = await get();
  await node.client.write('database/static-roles/app', {
    db_name: 'shop',
    username,
    rotation_period: '1h',
  });
  const credentials = await call(`${databases}/GetStaticCredentials`, { role: 'app' });
  expect(credentials).toMatchObject({ username, rotation_period: 3600 });
  await call(`${databases}/RotateStaticCredentials`, { role: 'app' });
  expect((await call(`${databases}/GetStaticCredentials`, { role: 'app' }))['password']).not.toBe(
    credentials['password'],
  );
});

test('contains and releases a token', async () => {
  const service = 'lockstep.sys.v1.ContainmentService';
  const created = await node.call('POST', 'auth/token/create', { body: { policies: ['default'] } });
  const principal: string = JSON.parse(created.text).auth.client_token;
  await call(`${service}/Contain`, { principal, reason: 'leaked' });
  expect((await node.call('GET', 'auth/token/lookup-self', { token: principal })).status).toBe(403);
  await expect
    .poll(() => call(`${service}/GetContainmentStatus`, { principal }))
    .toMatchObject({
      containment: { state: 'contained' },
      limits: expect.arrayContaining([expect.stringContaining('does not stop')]),
    });
  await call(`${service}/ReleaseContainment`, { principal });
  expect(await call(`${service}/ListContainments`, {})).toMatchObject({
    containments: [{ reason: 'leaked', state: 'released' }],
  });
});

test('checks a service, and reports its denials', async () => {
  const service = 'lockstep.sys.v1.ServicesService';
  const admin = await createKvTenant(node.client, 'shop');
  await prepareNamespace(admin);
  await admin.write('identity/group/name/shop', { policies: ['admin'] });
  await admin.write('sys/services/orders', { owner: 'shop', runs_on: job, env: { KEY: 'secret/orders#key' } });
  await (await logInAsJob(admin, 'orders')).call('GET', 'secret/data/other');
  const options = { namespace: 'shop' };
  expect(await call(`${service}/CheckService`, { name: 'orders', kinds: ['secret'] }, options)).toMatchObject({
    ok: false,
    steps: [{ result: 'failed', missing_secret: { mount: 'secret', path: 'orders', fields: ['key'] } }],
  });
  for (const method of ['PutPolicy', 'DeletePolicy'])
    await expect(
      call(`lockstep.sys.v1.PolicyService/${method}`, { name: 'service/orders', policy: '# empty' }, options),
    ).rejects.toThrow('only the server writes it');
  expect(await call(`${service}/GetServiceStatus`, { name: 'orders' }, options)).toMatchObject({
    credentials: { tokens: 1 },
    denials: [{ operation: 'read', path: 'secret/other' }],
  });
  const env = { A: 'secret/a' };
  const encode = (value: object) => Buffer.from(JSON.stringify(value));
  const added = {
    env_json: encode({ ...env, B: { value: 'b' } }),
    env_from: ['secret/b'],
    require: ['C'],
    allow_json: encode({ 'flat/a': ['read'] }),
  };
  const changed = { name: 'orders', owner: 'shop', runs_on_json: encode(job), ...added };
  await expect(call(`${service}/PutService`, { ...changed, cas: 0 }, options)).rejects.toThrow('already exists');
  await call(`${service}/PutService`, changed, options);
  expect(await call(`${service}/GetService`, { name: 'orders' }, options)).toMatchObject({ env, ...added });
});
