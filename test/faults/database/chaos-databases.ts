import type { LoginConfig } from '@lockstep/client/authenticated-client';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { Database } from '@lockstep/database-plugin/database';
import {
  type DatabaseTestServer,
  databaseTestServers,
} from '@lockstep/engine-database/test-servers/real-databases.fixture';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { ExternalDatabase } from './external-database.ts';

/** A real database server that the chaos test can kill and pause. */
export interface ChaosDatabase extends ExternalDatabase {
  readonly server: DatabaseTestServer;
  readonly stop: () => Promise<void>;
}

const loginTimeoutMs = 10_000;
const policy = `
path "database/creds/*" { capabilities = ["read"] }
path "sys/leases/renew" { capabilities = ["update"] }
path "sys/leases/revoke" { capabilities = ["update"] }
`;

/** Starts PostgreSQL, MariaDB and Redis. Throws if one of them is not installed. */
export async function startDatabases(): Promise<readonly ChaosDatabase[]> {
  const started: ChaosDatabase[] = [];
  for (const [name, start] of Object.entries(databaseTestServers)) {
    const server = await start();
    if (server === undefined) {
      await Promise.all(started.map((database) => database.stop()));
      throw new Error(`${name} is not installed; run .ci/run setup chaos-database`);
    }
    started.push(createChaosDatabase(name, server));
  }
  return started;
}

function createChaosDatabase(name: string, server: DatabaseTestServer): ChaosDatabase {
  const { password, ...fields } = server.connection(server.port);
  const direct = server.kind.open({ fields: JSON.parse(JSON.stringify(fields)), password: toSecret(password) });
  return {
    name,
    path: `database/creds/${name}`,
    server,
    accounts: server.listAccounts,
    getLoginError: (account) => getLoginError(direct, account),
    stop: async () => {
      await direct.close();
      await server.stop();
    },
  };
}

async function getLoginError(
  database: Database,
  { username, password }: { readonly username: string; readonly password: string },
): Promise<string | undefined> {
  const signal = AbortSignal.timeout(loginTimeoutMs);
  try {
    return (await database.canLogIn({ username, password: toSecret(password) }, signal)) ? undefined : 'login rejected';
  } catch (error) {
    if (signal.aborted || (error instanceof LockstepError && error.code === 'unavailable')) return undefined;
    return error instanceof Error ? error.message : String(error);
  }
}

function toSecret(text: unknown): Secret {
  return Secret.fromText(String(text));
}

/**
 * Configures each database with a default TTL of `shortTtlSeconds`. Returns an AppRole login that may request accounts.
 */
export async function enableDatabases(
  cluster: TestCluster,
  databases: readonly ChaosDatabase[],
  shortTtlSeconds: number,
): Promise<LoginConfig> {
  const node = await cluster.waitForLeader();
  const post = async (path: string, body: { readonly [name: string]: unknown }): Promise<void> => {
    const response = await node.call('POST', path, { body });
    if (response.status >= 300) throw new Error(`${path} failed with ${response.status}: ${response.text}`);
  };
  await post('sys/mounts/database', { type: 'database' });
  for (const { name, server } of databases) {
    await post(`database/config/${name}`, { ...server.connection(server.port), allowed_roles: name });
    const role = { db_name: name, creation_statements: [server.creationStatement] };
    await post(`database/roles/${name}`, { ...role, default_ttl: `${shortTtlSeconds}s`, max_ttl: '24h' });
  }
  await post('sys/policies/acl/app', { policy });
  await post('sys/auth/approle', { type: 'approle' });
  const role = { role_id: 'app', secret_id: 'known-on-this-machine-alone' };
  await post('auth/approle/role/app', { token_policies: 'app', token_ttl: '24h', role_id: role.role_id });
  await post('auth/approle/role/app/custom-secret-id', { secret_id: role.secret_id });
  return { path: 'auth/approle/login', data: () => role };
}
