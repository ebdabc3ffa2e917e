import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createPool, type RowDataPacket } from 'mysql2/promise';
import { hasDockerEngine, startContainer } from './server-container.fixture.ts';
import { findFreePort, isInstalled, type ServerProcess, startServer } from './server-process.fixture.ts';
import { type ServerTls, writeTlsFiles } from './test-ca.fixture.ts';

export interface MariadbTestServer {
  readonly port: number;
  readonly connectionUrl: string;
  readonly admin: { readonly username: string; readonly password: string };
  /** Runs SQL as a second administrator, whose password is never rotated. */
  readonly query: (sql: string) => Promise<readonly { readonly [column: string]: unknown }[]>;
  readonly process: ServerProcess;
  readonly stop: () => Promise<void>;
}

const root = 'other_admin';
const ready = 'ready for connections';

/** Starts the system's MariaDB or else a container, with temporary data. Returns undefined if neither is available. */
export async function startMariadb(tls?: ServerTls): Promise<MariadbTestServer | undefined> {
  const isLocal = isInstalled('mariadbd');
  if (!isLocal && !hasDockerEngine()) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-mariadb-'));
  const port = await findFreePort();
  const init = join(folder, 'init.sql');
  writeFileSync(
    init,
    [
      `CREATE USER IF NOT EXISTS 'lockstep'@'%' IDENTIFIED BY 'admin-password';`,
      `GRANT ALL ON *.* TO 'lockstep'@'%' WITH GRANT OPTION;`,
      `CREATE USER IF NOT EXISTS '${root}'@'%' IDENTIFIED BY 'admin-password';`,
      `GRANT ALL ON *.* TO '${root}'@'%' WITH GRANT OPTION;`,
      `DELETE FROM mysql.global_priv WHERE User = '';`,
      'FLUSH PRIVILEGES;',
    ].join('\n'),
  );
  chmodSync(init, 0o644);
  const [ca, certificate, key] = tls === undefined ? [] : writeTlsFiles(folder, tls, { isWorldReadable: true });
  const args = [
    `--port=${port}`,
    `--socket=${folder}/socket`,
    `--pid-file=${folder}/pid`,
    `--init-file=${init}`,
    '--innodb-flush-log-at-trx-commit=0',
    '--skip-name-resolve',
    ...(tls === undefined ? [] : [`--ssl-ca=${ca}`, `--ssl-cert=${certificate}`, `--ssl-key=${key}`]),
  ];
  const server = isLocal ? await startLocally(folder, args) : await startInContainer(folder, port, args);
  const admin = { username: 'lockstep', password: 'admin-password' };
  const pool = createPool({ host: '127.0.0.1', port, user: root, password: admin.password, connectionLimit: 1 });
  return {
    port,
    connectionUrl: `{{username}}:{{password}}@tcp(127.0.0.1:${port})/`,
    admin,
    query: async (sql) => {
      const [rows] = await pool.query<RowDataPacket[]>(sql);
      return Array.isArray(rows) ? rows : [];
    },
    process: server,
    stop: async () => {
      await pool.end();
      await server.stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

function startLocally(folder: string, args: readonly string[]): Promise<ServerProcess> {
  // When started by root, the server switches to the `mysql` user, which needs access to this directory.
  chmodSync(folder, 0o777);
  const asUser = process.getuid?.() === 0 ? ['--user=mysql'] : [];
  // A starting server deletes the temporary tables in its tmpdir, so servers must not share one.
  const commonArgs = ['--no-defaults', `--datadir=${folder}/data`, `--tmpdir=${folder}`, ...asUser];
  const created = spawnSync('mariadb-install-db', [
    ...commonArgs,
    '--auth-root-authentication-method=normal',
    '--skip-test-db',
  ]);
  if (created.status !== 0)
    throw new Error(`mariadb-install-db: ${created.stderr.toString()}${created.stdout.toString()}`);
  return startServer({ command: ['mariadbd', ...commonArgs, '--bind-address=127.0.0.1', ...args], ready });
}

function startInContainer(folder: string, port: number, args: readonly string[]): Promise<ServerProcess> {
  const common = '--no-defaults --datadir=/data --user=root';
  // Initialize the data directory only if it is missing, because this script runs again after a simulated crash.
  const script = `test -d /data || mariadb-install-db ${common} --skip-test-db; exec mariadbd ${common} "$@"`;
  return startContainer({ image: 'mariadb:11.8', port, folder, command: ['sh', '-c', script, 'sh', ...args], ready });
}
