// Starts relays in the test's process, against a real node and real databases.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { LoginMethod } from '@lockstep/agent/login/login-methods';
import { revealUrl } from '@lockstep/agent/relay/address';
import { Relay } from '@lockstep/agent/relay/relay';
import { openHttpClient } from '@lockstep/client';
import { Secret } from '@lockstep/contract/secret';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { createTestCa, type ServerTls } from '@lockstep/engine-database/test-servers/test-ca.fixture';
import pg from 'pg';
import type { JsonFields, TestNode } from '../support/cluster/test-node.ts';
import type { TestClient } from '../support/test-client.ts';

export const relayPassword = 'password-of-the-relay';
export const createPostgresqlRole = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`;

/** Returns a certificate for `localhost`, and its CA. */
export async function createServerTls(): Promise<ServerTls> {
  const ca = await createTestCa();
  return { ca: ca.certificate, ...(await ca.issue('localhost')) };
}

/** Starts PostgreSQL with TLS. `connection` has the settings with which a cluster verifies it. */
export async function startTlsPostgresql() {
  const tls = await createServerTls();
  const server = await startPostgresql(tls);
  const connection = {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@localhost:${server.port}/postgres?sslmode=verify-full`,
    tls_ca: tls.ca,
    ...server.admin,
  };
  const listAccounts = async (role: string): Promise<readonly unknown[]> =>
    (await server.query('SELECT rolname FROM pg_roles WHERE rolname LIKE $1', [`v-%-${getRoleName(role)}-%`])).map(
      ({ rolname }) => rolname,
    );
  return { ...server, tls, connection, listAccounts };
}

export type TlsPostgresql = Awaited<ReturnType<typeof startTlsPostgresql>>;

export const getRoleName = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** Enables `database/` and AppRole, and writes the policy `relay`, which allows all database credentials. */
export async function prepareCluster(root: TestClient): Promise<void> {
  await root.write('sys/mounts/database', { type: 'database' });
  await root.write('sys/auth/approle', { type: 'approle' });
  await root.write('sys/policies/acl/relay', {
    policy: `path "database/creds/*" { capabilities = ["read"] }
      path "database/static-creds/*" { capabilities = ["read"] }
      path "sys/leases/revoke/database/creds/*" { capabilities = ["update"] }`,
  });
}

/** Creates a dynamic role with a connection of the same name, and returns the path of its credentials. */
export async function createRole(root: TestClient, connection: JsonFields, role: JsonFields = {}): Promise<string> {
  const name = `r${randomUUID().slice(0, 7)}`;
  await root.write(`database/config/${name}`, { allowed_roles: '*', max_open_connections: 1, ...connection });
  await root.write(`database/roles/${name}`, { db_name: name, creation_statements: createPostgresqlRole, ...role });
  return `database/creds/${name}`;
}

/** Creates an AppRole with the policy `relay`. */
export async function createAppRole(root: TestClient, settings: JsonFields = {}) {
  const name = randomUUID();
  await root.write(`auth/approle/role/${name}`, { token_policies: ['relay'], token_ttl: '1h', ...settings });
  const roleId = await root.read<string>(`auth/approle/role/${name}/role-id`, 'data.role_id');
  const secretId = await root.write<string>(`auth/approle/role/${name}/secret-id`, {}, 'data.secret_id');
  const login: LoginMethod = { method: 'approle', roleId: () => roleId, secretId: () => secretId };
  const findEntity = (): Promise<string> =>
    root.write('auth/approle/login', { role_id: roleId, secret_id: secretId }, 'auth.entity_id');
  return { name, roleId, secretId, login, findEntity };
}

export interface TestRelayOptions {
  readonly login?: LoginMethod;
  /** Without a login, it defaults to the root token. */
  readonly token?: string;
  readonly checkIntervalMs?: number;
  /** Replaces the node's address, as a proxy does. */
  readonly address?: string;
  readonly now?: () => number;
}

export interface TestRelay extends AsyncDisposable {
  readonly relay: Relay;
  readonly port: number;
  readonly url: string;
  /** Notices and warnings. */
  readonly logged: readonly string[];
  /** Resolves with the reason if the relay gives up. */
  readonly ended: Promise<string>;
}

export async function startRelay(node: TestNode, path: string, options: TestRelayOptions = {}): Promise<TestRelay> {
  const { login, token = node.rootToken, checkIntervalMs, address = node.http, now = Date.now } = options;
  const connection = { addresses: [address], attemptsMax: 2, ...(login === undefined && { token }) };
  const client = openHttpClient(connection);
  const logged: string[] = [];
  const log = (message: string): number => logged.push(message);
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<string>();
  const onError = ({ message }: Error): number => log(message);
  const context = { client, connection, login, checkIntervalMs, now, log, onError, onEnd };
  const relay = await Relay.start(context, { path, port: 0, password: Secret.fromText(relayPassword) }).catch(
    (error: unknown) => {
      client.close();
      throw error;
    },
  );
  const close = (): Promise<void> => relay.close().finally(client.close);
  return {
    relay,
    port: relay.address.port,
    url: revealUrl(relay.address),
    logged,
    ended,
    [Symbol.asyncDispose]: close,
  };
}

/** A session of node-postgres. It needs no closing, because it ends with its relay. */
export interface Session {
  readonly client: pg.Client;
  readonly account: string;
  /** Resolves with the first error of the connection, and its time on the `performance.now()` clock. */
  readonly lost: Promise<{ readonly error: Error; readonly atMs: number }>;
}

export async function openSession(connectionString: string): Promise<Session> {
  const client = new pg.Client({ connectionString });
  const lost: Session['lost'] = new Promise((resolve) => {
    client.on('error', (error) => resolve({ error, atMs: performance.now() }));
  });
  await client.connect();
  return { client, account: (await client.query('SELECT session_user')).rows[0].session_user, lost };
}

/** Connects, and returns the account that the connection got. */
export async function findAccount(connectionString: string): Promise<string> {
  const { client, account } = await openSession(connectionString);
  await client.end();
  return account;
}

export async function openSocket(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  await once(socket, 'connect');
  return socket;
}

/** Sends bytes, and returns all that the peer sends until it closes the connection. */
export async function exchange(port: number, bytes: Uint8Array): Promise<Buffer> {
  const socket = await openSocket(port);
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).write(bytes);
  await new Promise((resolve) => socket.once('close', resolve));
  return Buffer.concat(chunks);
}
