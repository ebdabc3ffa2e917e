import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { drawName } from '@lockstep/contract/draw-name';
import { Secret } from '@lockstep/contract/secret';
import { conformanceChecks } from '@lockstep/database-plugin/conformance';
import { openPlugin, type PluginKind } from '@lockstep/database-plugin/open-plugin';
import { type RealRedis, startRedis } from '@lockstep/engine-database/test-servers/redis.fixture';
import { openRealNode, type RealNode } from '../support/real-node.fixture.ts';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { aroundCommands, commandsOf } from '../docs/page-commands.ts';
import { root } from '../../scripts/source-tree.ts';

// Tests HashiCorp's Redis plugin. `.ci/run` builds it; see docs/engines/vault-plugins.md to build it manually.
const program = process.env['VAULT_REDIS_PLUGIN'];
const withinMs = 240_000;
const folder = mkdtempSync(join(tmpdir(), 'lockstep-vault-plugins-'));
let redis: RealRedis | undefined;
let kind: PluginKind | undefined;
let node: RealNode | undefined;

beforeAll(async () => {
  if (program === undefined) return;
  redis = await startRedis();
  const sha256 = createHash('sha256').update(readFileSync(program)).digest('hex');
  kind = openPlugin({ name: 'vault-redis', path: program, sha256 });
  node = await openRealNode({ change: (config) => ({ ...config, pluginDirectory: join(folder, 'plugins') }) });
}, withinMs);
afterAll(async () => {
  await kind?.close();
  await node?.close();
  await redis?.stop();
  rmSync(folder, { recursive: true });
}, withinMs);

beforeEach((context) => {
  if (program === undefined)
    context.skip('VAULT_REDIS_PLUGIN names no plugin of Vault (docs/engines/vault-plugins.md builds it)');
  if (redis === undefined) context.skip('neither valkey-server nor redis-server is installed');
});

const kit = conformanceChecks(() => {
  const { port, admin } = redis ?? expect.unreachable();
  return {
    kind: kind ?? expect.unreachable(),
    details: {
      fields: { host: '127.0.0.1', port, username: admin.username },
      password: Secret.fromText(admin.password),
    },
    creationStatements: ['["~*", "+@read", "+ping"]'],
    brokenStatements: ['["+@nonsense"]'],
    readsOneStatement: true,
    drawUsername: () => `V_${drawName(randomBytes, 12)}`,
  };
});
test.for(kit)("Vault's plugin for Redis: $name", { timeout: withinMs }, async ({ run }) => await run());

test('every command of docs/engines/vault-plugins.md does what the page says', { timeout: withinMs }, async () => {
  const { port, admin } = redis ?? expect.unreachable();
  const { files, rootToken } = node ?? expect.unreachable();
  const script = commandsOf(readFileSync(join(root, 'docs/engines/vault-plugins.md'), 'utf8'))
    .replace(/^GOBIN=.*$/m, 'mkdir plugins; cp "$VAULT_REDIS_PLUGIN" plugins/vault-plugin-database-redis')
    .replace('port=6379', `port=${port}`)
    .replace('password=change-me', `password=${admin.password}`);
  const env = {
    ...aroundCommands,
    HOME: folder,
    VAULT_REDIS_PLUGIN: program,
    LOCKSTEP_PROGRAM: join(root, 'packages/cli/src/main.ts'),
    LOCKSTEP_ADDR: files.http,
    LOCKSTEP_TOKEN: rootToken,
  };
  const standIn = 'lockstep() { node "$LOCKSTEP_PROGRAM" "$@"; }\n';
  const ran = promisify(execFile)('bash', ['-c', standIn + script], { cwd: folder, env, timeout: withinMs - 5_000 });
  const { stdout } = await ran.catch((error: unknown) => {
    throw new Error(`the page's commands failed: ${JSON.stringify(error, undefined, 2)}`);
  });
  expect(stdout).toMatch(/^username\s+V_.*_CACHE_/m);
});
