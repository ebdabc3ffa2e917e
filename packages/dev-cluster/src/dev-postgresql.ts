import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { isObject } from '@lockstep/contract/fields';
import type { DevCluster, DevNode } from './dev-cluster.ts';
import { pickPorts } from './free-ports.ts';
import { nodeJsArguments } from './runtime-options.ts';

/** Script that runs PostgreSQL. It exists only in a source checkout, not in production installs. */
const program = join(fileURLToPath(new URL('../../../scripts/', import.meta.url)), 'postgresql.ts');
const startTimeoutMs = 60_000;

export interface DevPostgresql {
  readonly port: number;
  /** Superuser credentials. */
  readonly login: { readonly username: string; readonly password: string };
  readonly pid: number | undefined;
  readonly stop: () => Promise<void>;
}

/** Starts a temporary PostgreSQL server whose data is deleted on stop. Returns the reason if it cannot start. */
export async function startDevPostgresql(basePort: number): Promise<DevPostgresql | { readonly missing: string }> {
  if (!existsSync(program)) return { missing: 'it requires a source checkout' };
  const [ports] = await pickPorts(1, basePort);
  const child = spawn(process.execPath, [...nodeJsArguments, program, String(ports?.http)], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  const startup = await readFirstJsonLine(child);
  const { port, username, password, error } = startup;
  if (typeof port === 'number' && typeof username === 'string' && typeof password === 'string')
    return { port, login: { username, password }, pid: child.pid, stop: () => stop(child) };
  await stop(child);
  return { missing: typeof error === 'string' ? error : 'it did not start' };
}

async function readFirstJsonLine(child: ChildProcess): Promise<{ readonly [name: string]: unknown }> {
  if (child.stdout === null) return {};
  const lines = createInterface(child.stdout);
  const timeout = AbortSignal.timeout(startTimeoutMs);
  try {
    const [line] = await Promise.race([
      once(lines, 'line', { signal: timeout }),
      once(lines, 'close', { signal: timeout }),
    ]);
    const parsed: unknown = JSON.parse(String(line));
    return isObject(parsed) ? parsed : {};
  } catch {
    return {};
  }
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.stdin?.end();
  await exited;
}

/** Mounts `database/` with a role `app` whose users can read and write the tables in the `public` schema. */
export async function enableDatabaseEngine(cluster: DevCluster, database: DevPostgresql): Promise<void> {
  const node = await cluster.waitForLeader();
  const mounts = await cluster.call(node, 'GET', 'sys/mounts');
  if (!('database/' in mounts.body)) await postOrThrow(cluster, node, 'sys/mounts/database', { type: 'database' });
  await postOrThrow(cluster, node, 'database/config/postgresql', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${database.port}/postgres`,
    ...database.login,
    allowed_roles: 'app',
  });
  await postOrThrow(cluster, node, 'database/roles/app', {
    db_name: 'postgresql',
    creation_statements: [
      `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`,
      `GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO "{{name}}"`,
    ],
    default_ttl: '1h',
    max_ttl: '24h',
  });
}

async function postOrThrow(
  cluster: DevCluster,
  node: DevNode,
  path: string,
  body: { readonly [name: string]: unknown },
): Promise<void> {
  const response = await cluster.call(node, 'POST', path, body);
  if (response.status >= 300) throw new Error(`${path} failed with ${response.status}: ${response.text}`);
}
