// A namespace with every engine and auth method that passes on links, and the clients that use it.
import { readFileSync } from 'node:fs';
import { request as requestHttp, type IncomingMessage } from 'node:http';
import { request as requestHttps } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { ContainmentStatus, ExposedList } from '@lockstep/reports/containment-reports';
import type { PostgresqlTestServer } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { buildCsrPem, generateTestKeyPair, type TestKeyPair } from '@lockstep/x509/csr.fixture';
import { expect } from 'vitest';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';
import { getAt } from '../../support/login-mfa.fixture.ts';
import { waitUntil } from '../../support/wait.ts';

export const keyPair: TestKeyPair = await generateTestKeyPair({ type: 'ec', bits: 256 });
export const createCsr = (commonName: string): string => buildCsrPem({ key: keyPair, commonName });
export const listPaths = ({ items }: ExposedList): readonly string[] => items.map(({ path }) => path);

interface ClientOptions {
  readonly node: TestNode;
  readonly token?: string;
  readonly namespace?: string;
  /** A TLS client certificate in PEM. Its key defaults to {@link keyPair}. */
  readonly cert?: string;
  readonly key?: string;
  readonly headers?: { readonly [name: string]: string };
}

/** Sends a GET without a body and a POST with one. The token defaults to the root token. */
export class Client {
  readonly options: ClientOptions;

  constructor(options: ClientOptions) {
    this.options = options;
  }

  get token(): string {
    return this.options.token ?? this.options.node.rootToken;
  }

  with(options: Partial<ClientOptions>): Client {
    return new Client({ ...this.options, ...options });
  }

  async send(
    path: string,
    body?: JsonFields | Buffer | 'DELETE',
  ): Promise<{ status: number; text: string; bytes: Buffer; headers: IncomingMessage['headers'] }> {
    const { node, namespace = '', cert, key = keyPair.key.export({ type: 'pkcs8', format: 'pem' }) } = this.options;
    const method = body === undefined ? 'GET' : body === 'DELETE' ? body : 'POST';
    const headers = { ...(this.token === '' ? {} : { 'X-Vault-Token': this.token }), ...this.options.headers };
    const options = { method, headers, ca: readFileSync(node.caFile), ...(cert === undefined ? {} : { cert, key }) };
    const request = node.http.startsWith('https') ? requestHttps : requestHttp;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request(`${node.http}/v1/${namespace}${path}`, options, resolve).on('error', reject);
      sent.end(method !== 'POST' ? undefined : Buffer.isBuffer(body) ? body : JSON.stringify(body));
    });
    const bytes = await buffer(response);
    return { status: response.statusCode ?? 0, text: bytes.toString(), bytes, headers: response.headers };
  }

  /** Returns the member of a successful response at a dotted path. */
  async ask<T = string>(path: string, body?: Parameters<Client['send']>[1], member = 'data'): Promise<T> {
    const { status, text } = await this.send(path, body);
    expect(status, `${path}: ${text}`).toBeLessThan(300);
    return getAt(JSON.parse(text || '{}'), member) as T;
  }

  /** Returns a client with the token that a login or a token request returns. */
  async obtain(path: string, body: JsonFields = {}): Promise<Client> {
    const token = await this.with(path.includes('login') ? { token: '' } : {}).ask(path, body, 'auth.client_token');
    return new Client({ node: this.options.node, namespace: this.options.namespace ?? '', token });
  }

  async works(): Promise<boolean> {
    const { status } = await this.send('auth/token/lookup-self');
    expect([200, 403]).toContain(status);
    return status === 200;
  }

  mintJwt(name: string): Promise<string> {
    return this.ask('spiffe/role/hosts/mintjwt', { audience: 'lockstep', workload: { name } }, 'data.token');
  }

  mintX509(name: string): Promise<string> {
    return this.ask('spiffe/role/hosts/mintx509', { csr: createCsr(name), workload: { name } }, 'data.certificate');
  }

  async issueSecretId(role: string): Promise<{ role_id: string; secret_id: string }> {
    return {
      role_id: `${role}-id`,
      secret_id: await this.ask(`auth/approle/role/${role}/secret-id`, {}, 'data.secret_id'),
    };
  }

  /** Creates an AppRole with an entity of the same name, and logs in. */
  async enroll(name: string, policy = 'all'): Promise<Client> {
    await this.ask(`auth/approle/role/${name}`, { role_id: `${name}-id`, token_policies: policy });
    return await this.#name(name, await this.obtain('auth/approle/login', await this.issueSecretId(name)));
  }

  /** Creates a user with the password `pw` and an entity of the same name, and logs in. */
  async hire(name: string): Promise<Client> {
    await this.ask(`auth/userpass/users/${name}`, { password: 'pw', token_policies: 'all' });
    return await this.#name(name, await this.obtain(`auth/userpass/login/${name}`, { password: 'pw' }));
  }

  lookUp(field: string): Promise<string> {
    return this.ask('auth/token/lookup-self', undefined, `data.${field}`);
  }

  block(principal: string, fields: JsonFields = {}): Promise<string> {
    return this.ask('sys/containment/contain', { principal, ...fields }, 'data.containment.id');
  }

  readStatus(principal: string): Promise<ContainmentStatus> {
    return this.ask('sys/containment/status', { principal });
  }

  waitForScan(principal: string): Promise<ContainmentStatus> {
    return waitUntil(async () => {
      const status = await this.readStatus(principal);
      return status.containment.state !== 'ending' && status;
    }, 'the end of the scans');
  }

  async contain(principal: string, fields?: JsonFields): Promise<ContainmentStatus> {
    return await this.waitForScan(await this.block(principal, fields));
  }

  /** Sends the rotations that a containment's status asks for. */
  async rotateAccounts(principal: string): Promise<void> {
    for (const { namespace, rotation } of (await this.readStatus(principal)).replace.items) {
      if (rotation === null) continue;
      for (let done = 0; done < rotation.count; done++) await this.ask(namespace + rotation.path, {});
    }
  }

  async #name(name: string, client: Client): Promise<Client> {
    await this.ask(`identity/entity/id/${await client.lookUp('entity_id')}`, { name });
    return client;
  }
}

export async function setUpFleet(root: Client, database?: PostgresqlTestServer): Promise<void> {
  const token_policies = 'all';
  const capabilities = ['create', 'read', 'update', 'delete', 'list', 'sudo', 'subscribe'];
  await root.ask('sys/policy/all', {
    policy: JSON.stringify({ path: { '*': { capabilities, subscribe_event_types: ['*'] } } }),
  });
  for (const type of ['approle', 'userpass', 'cert', 'spiffe']) await root.ask(`sys/auth/${type}`, { type });
  for (const type of ['pki', 'spiffe', 'database', 'transit']) await root.ask(`sys/mounts/${type}`, { type });
  await root.ask('sys/mounts/secret', { type: 'kv-v2' });
  await root.ask('auth/approle/role/jobs', { role_id: 'jobs-id', token_policies });
  await root.ask('spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  await root.ask('spiffe/role/hosts', { template: '/{{workload.name}}', allowed_workloads: '*', ttl: '10m' });
  await root.ask('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'local',
    mount: 'spiffe',
    audience: 'lockstep',
  });
  await root.ask('auth/spiffe/role/workloads', { workload_id_patterns: '*', token_policies });
  const ca = { common_name: 'Root', key_type: 'ec', ttl: '700h' };
  const certificate = await root.ask('pki/root/generate/internal', ca, 'data.certificate');
  await root.ask('pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h', require_cn: false });
  await root.ask('auth/cert/certs/pki', { certificate, token_policies });
  await root.ask('auth/cert/certs/svids', {
    certificate: (await root.send('spiffe/trust_bundle/pem')).text,
    token_policies,
  });
  if (database === undefined) return;
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: database.connectionUrl };
  await root.ask('database/config/main', { ...connection, ...database.admin, allowed_roles: '*' });
  await root.ask('database/roles/app', {
    db_name: 'main',
    creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
  });
}
