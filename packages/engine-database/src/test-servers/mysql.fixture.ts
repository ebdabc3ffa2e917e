import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { createPool } from 'mysql2/promise';
import { findFreePort, startServer } from './server-process.fixture.ts';
import { type ServerTls, writeTlsFiles } from './test-ca.fixture.ts';

export interface MysqlTestServer {
  readonly port: number;
  readonly connectionUrl: string;
  /** Runs SQL as root. */
  readonly query: (sql: string) => Promise<unknown>;
  readonly stop: () => Promise<void>;
}

/** Starts the `mysqld` on the PATH with temporary data and default settings. Throws unless it is Oracle's MySQL. */
export async function startMysql(tls?: ServerTls): Promise<MysqlTestServer> {
  const { status, stdout } = spawnSync('mysqld', ['--version'], { encoding: 'utf8' });
  if (status !== 0 || stdout.includes('MariaDB'))
    throw new Error("put MySQL's mysqld first on the PATH, for example from conda-forge's mysql-server");
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-mysql-'));
  const common = ['--no-defaults', `--datadir=${folder}/data`, `--user=${userInfo().username}`];
  execFileSync('mysqld', [...common, '--initialize-insecure'], { stdio: 'pipe' });
  const port = await findFreePort();
  const socketPath = join(folder, 'socket');
  const [ca, certificate, key] = tls === undefined ? [] : writeTlsFiles(folder, tls);
  const server = await startServer({
    command: [
      'mysqld',
      ...common,
      '--bind-address=127.0.0.1',
      `--port=${port}`,
      `--socket=${socketPath}`,
      '--mysqlx=OFF',
      ...(tls === undefined ? [] : [`--ssl-ca=${ca}`, `--ssl-cert=${certificate}`, `--ssl-key=${key}`]),
    ],
    ready: 'ready for connections',
  });
  const pool = createPool({ socketPath, user: 'root', connectionLimit: 1 });
  return {
    port,
    connectionUrl: `{{username}}:{{password}}@tcp(127.0.0.1:${port})/`,
    query: async (sql) => (await pool.query(sql))[0],
    stop: async () => {
      await pool.end();
      await server.stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
