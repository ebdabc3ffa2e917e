import { type Client, type ClientOptions, type JsonObject, openHttpClient, requireApplied } from '@lockstep/client';
import { requireText } from '@lockstep/client/rotation/responses';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import pg from 'pg';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

/** A node with TLS, KV version 2 at `secret/`, AppRole, and a PostgreSQL server at `database/`. */
export class SecretsCluster {
  readonly node: TestNode;
  readonly postgresql: PostgresqlTestServer;
  readonly connection: ClientOptions;
  readonly admin: Client;

  private constructor(node: TestNode, postgresql: PostgresqlTestServer) {
    this.node = node;
    this.postgresql = postgresql;
    this.connection = { addresses: [node.http], caFile: node.caFile };
    this.admin = openHttpClient({ ...this.connection, token: node.rootToken });
  }

  static async start(): Promise<SecretsCluster> {
    const cluster = new SecretsCluster(...(await Promise.all([startTestNode({ hasTls: true }), startPostgresql()])));
    const { connectionUrl, admin } = cluster.postgresql;
    await cluster.write('sys/mounts/secret', { type: 'kv-v2' });
    await cluster.write('sys/mounts/database', { type: 'database' });
    await cluster.write('sys/auth/approle', { type: 'approle' });
    const plugin = { plugin_name: 'postgresql-database-plugin', connection_url: connectionUrl };
    await cluster.write('database/config/test', { ...plugin, ...admin, allowed_roles: '*' });
    return cluster;
  }

  async write(path: string, data: JsonObject = {}): Promise<JsonObject> {
    return requireApplied(await this.admin.request('write', path, data));
  }

  /** Creates a dynamic role, and returns the path of its credentials. */
  async createRole(name: string, settings: JsonObject = {}): Promise<string> {
    const creation_statements = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;
    await this.write(`database/roles/${name}`, {
      db_name: 'test',
      creation_statements,
      default_ttl: '1h',
      ...settings,
    });
    return `database/creds/${name}`;
  }

  /** Writes a policy that can only read the given paths. */
  async createPolicy(name: string, paths: readonly string[]): Promise<string> {
    const policy = paths.map((path) => `path "${path}" { capabilities = ["read"] }`).join('\n');
    await this.write(`sys/policies/acl/${name}`, { policy });
    return name;
  }

  async createToken(settings: JsonObject): Promise<string> {
    const outcome = await this.admin.request('write', 'auth/token/create', settings);
    if (outcome.kind !== 'applied') throw new Error(outcome.message);
    return requireText(outcome.auth ?? {}, 'client_token');
  }

  async listLeases(path: string): Promise<readonly string[]> {
    const outcome = await this.admin.request('list', `sys/leases/lookup/${path}`);
    if (outcome.kind === 'refused' && outcome.code === 'not-found') return [];
    const { keys } = requireApplied(outcome);
    return Array.isArray(keys) ? keys.map((key) => `${path}/${key}`) : [];
  }

  /** Runs a statement in PostgreSQL, and rejects if the account cannot log in. */
  async query(fields: JsonObject, sql = 'SELECT 1'): Promise<void> {
    const account = { user: requireText(fields, 'username'), password: requireText(fields, 'password') };
    const client = new pg.Client({ host: '127.0.0.1', port: this.postgresql.port, database: 'postgres', ...account });
    // A revocation can end the connection at any time. A pending query still rejects.
    client.on('error', () => undefined);
    await client.connect();
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  }

  async close(): Promise<void> {
    this.admin.close();
    await this.node.close();
    await this.postgresql.stop();
  }
}
