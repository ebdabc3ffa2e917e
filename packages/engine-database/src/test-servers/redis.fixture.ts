import { createClient } from '@redis/client';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasDockerEngine, startContainer } from './server-container.fixture.ts';
import { findFreePort, isInstalled, type ServerProcess, startServer } from './server-process.fixture.ts';
import { type ServerTls, writeTlsFiles } from './test-ca.fixture.ts';

export interface RedisTestServer {
  readonly port: number;
  readonly admin: { readonly username: string; readonly password: string };
  readonly process: ServerProcess;
  /** Runs a command as a second administrator, whose password is never rotated. */
  readonly command: (...args: readonly string[]) => Promise<unknown>;
  readonly stop: () => Promise<void>;
}

/**
 * Starts the system's Valkey or Redis with an ACL file, or else Valkey in a container. Returns undefined if none is
 * available. With `tls`, clients need certificates.
 */
export async function startRedis(tls?: ServerTls, flags: readonly string[] = []): Promise<RedisTestServer | undefined> {
  const program = ['valkey-server', 'redis-server'].find(isInstalled);
  if (program === undefined && !hasDockerEngine()) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-redis-'));
  const accounts = join(folder, 'users.acl');
  writeFileSync(
    accounts,
    'user default off\nuser lockstep on >admin-password ~* &* +@all\nuser other_admin on >admin-password ~* &* +@all\n',
  );
  const port = await findFreePort();
  const [ca = '', certificate = '', key = ''] = tls === undefined ? [] : writeTlsFiles(folder, tls);
  const files = ['--tls-ca-cert-file', ca, '--tls-cert-file', certificate, '--tls-key-file', key];
  const start = program === undefined ? startContainer : startServer;
  const server = await start({
    image: 'valkey/valkey:8.1',
    port,
    folder,
    command: [
      program ?? 'valkey-server',
      ...(tls === undefined ? [] : ['--port', '0', ...files]),
      tls === undefined ? '--port' : '--tls-port',
      String(port),
      '--bind',
      program === undefined ? '0.0.0.0' : '127.0.0.1',
      ...(program === undefined ? ['--protected-mode', 'no'] : []),
      '--save',
      '',
      '--dir',
      folder,
      '--aclfile',
      accounts,
      ...flags,
    ],
    ready: 'eady to accept connections',
  });
  return {
    port,
    admin: { username: 'lockstep', password: 'admin-password' },
    process: server,
    command: async (...args) => {
      const client = createClient({
        username: 'other_admin',
        password: 'admin-password',
        socket: { host: '127.0.0.1', port },
      });
      await client.connect();
      try {
        return await client.sendCommand(args);
      } finally {
        client.destroy();
      }
    },
    stop: async () => {
      await server.stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
