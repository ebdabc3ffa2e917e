import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type RealDatabase, realDatabases } from '@lockstep/engine-database/test-servers/real-databases.fixture';
import { trialAuthority } from '@lockstep/engine-database/test-servers/trial-authority.fixture';
import { openRealNode, type RealNode } from '../support/real-node.fixture.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { aroundCommands, commandsOf } from './page-commands.ts';
import { root } from '../../scripts/source-tree.ts';

const withinMs = 240_000;
const folder = mkdtempSync(join(tmpdir(), 'lockstep-database-page-'));
let node: RealNode;
let servers: readonly (RealDatabase | undefined)[] = [];

beforeAll(async () => {
  node = await openRealNode();
  servers = await Promise.all(Object.values(realDatabases).map((start) => start()));
}, withinMs);
afterAll(async () => {
  await node.close();
  for (const server of servers) await server?.stop();
  rmSync(folder, { recursive: true });
}, withinMs);

test('every command of docs/engines/database.md does what the page says', { timeout: withinMs }, async (context) => {
  const [postgresql, mariadb, redis] = servers;
  if (postgresql === undefined || mariadb === undefined || redis === undefined)
    return context.skip('MariaDB and Redis are not installed');
  for (const name of ['reports', 'billing_a', 'billing_b']) await postgresql.makeAccount(name);
  const { certificate, key } = await trialAuthority();
  writeFileSync(join(folder, 'clients-ca.pem'), certificate);
  writeFileSync(join(folder, 'clients-ca.key'), key);
  // The servers of these tests have no TLS.
  const script = commandsOf(readFileSync(join(root, 'docs/engines/database.md'), 'utf8'))
    .replaceAll('password=change-me', 'password=admin-password')
    .replace('db.example.com:5432/shop?sslmode=verify-full', `127.0.0.1:${postgresql.port}/postgres`)
    .replace('db.example.com:3306)/?tls=true', `127.0.0.1:${mariadb.port})/`)
    .replace('host=cache.example.com port=6379 tls=true', `host=127.0.0.1 port=${redis.port}`);
  const env = {
    ...aroundCommands,
    HOME: folder,
    LOCKSTEP_PROGRAM: join(root, 'packages/cli/src/main.ts'),
    LOCKSTEP_ADDR: node.files.http,
    LOCKSTEP_TOKEN: node.rootToken,
  };
  const standIn = 'lockstep() { node "$LOCKSTEP_PROGRAM" "$@"; }\n';
  const ran = promisify(execFile)('bash', ['-ec', standIn + script], { cwd: folder, env, timeout: withinMs - 5_000 });
  const { stdout } = await ran.catch((error: unknown) => {
    throw new Error(`the page's commands failed: ${JSON.stringify(error, undefined, 2)}`);
  });
  expect(stdout).toMatch(/^username\s+v-root-reader-/m);
  expect(stdout).toMatch(/^username\s+billing_b$/m);
});
