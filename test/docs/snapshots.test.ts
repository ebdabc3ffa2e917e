import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readConfig } from '@lockstep/server/node/config';
import { sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { createLogger } from '@lockstep/server/telemetry/log';
import { type RunningNode, openNode } from '@lockstep/server/node/open-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { docCommandEnv, extractShellScript } from './page-commands.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';

// Runs the commands of docs/operations/snapshots.md on two single-node clusters with Shamir seals.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-docs-'));
const readyTimeoutMs = 60_000;
const pollIntervalMs = 20;
const nodes: RunningNode[] = [];
let old: ClusterFiles;
let fresh: ClusterFiles;
let rootToken: string;

async function start(name: string, basePort: number): Promise<ClusterFiles> {
  const files = await openClusterFiles({ directory: join(directory, name), nodes: 1, basePort, plainHttp: false });
  const log = createLogger({ node: name, wallMs: () => Date.now(), write: () => undefined });
  const rethrow = (error: unknown): never => {
    throw error;
  };
  const config = readConfig(files.nodes[0]?.configFile ?? '');
  nodes.push(await openNode({ ...config, seals: [] }, log, rethrow));
  const deadline = performance.now() + readyTimeoutMs;
  while ((await call(files, 'GET', 'sys/leader'))['is_self'] !== true) {
    if (performance.now() > deadline) throw new Error(`${name} has no leader`);
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
  return files;
}

async function call(
  files: ClusterFiles,
  method: string,
  path: string,
  body?: { readonly [name: string]: unknown },
): Promise<{ readonly [name: string]: unknown }> {
  const address = files.nodes[0]?.http ?? '';
  const token = rootToken === undefined ? {} : { token: rootToken };
  const response = await sendAdminRequest({
    address,
    caFile: files.caFile,
    method,
    path,
    ...token,
    ...(body && { body }),
  });
  if (response.status > 204) throw new Error(`${method} ${path}: ${response.status} ${response.text}`);
  return response.body;
}

beforeAll(async () => {
  old = await start('old', 23_100);
  fresh = await start('fresh', 23_120);
  const { keys, root_token } = await call(old, 'PUT', 'sys/init', { secret_shares: 3, secret_threshold: 2 });
  rootToken = String(root_token);
  const [first, , third] = keys as readonly string[];
  for (const [name, share] of [
    ['share-1-of-the-old-cluster', first],
    ['share-2-of-the-old-cluster', third],
  ] as const) {
    writeFileSync(join(directory, name), `${share}\n`);
    await call(old, 'PUT', 'sys/unseal', { key: share });
  }
  await call(old, 'POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
});

afterAll(async () => {
  for (const node of nodes) await node.close();
  rmSync(directory, { recursive: true, force: true });
});

test('every command of docs/operations/snapshots.md does what the page says', async () => {
  const caBundle = join(directory, 'authorities.pem');
  writeFileSync(caBundle, `${readFileSync(old.caFile, 'utf8')}\n${readFileSync(fresh.caFile, 'utf8')}`);
  const script = extractShellScript(readFileSync(join(repositoryRoot, 'docs/operations/snapshots.md'), 'utf8'))
    .replaceAll('https://old.example.com:8200', old.nodes[0]?.http ?? '')
    .replaceAll('https://new.example.com:8200', fresh.nodes[0]?.http ?? '');
  // Pass the CLI path in a variable, because it may contain shell metacharacters.
  const command = 'lockstep() { node "$COMMAND_LINE" "$@"; }';
  const env = {
    ...docCommandEnv,
    HOME: directory,
    COMMAND_LINE: join(repositoryRoot, 'packages', 'cli', 'src', 'main.ts'),
    LOCKSTEP_CACERT: caBundle,
    LOCKSTEP_TOKEN: rootToken,
    TOKEN_OF_THE_OLD_CLUSTER: rootToken,
  };
  const execution = promisify(execFile)('bash', ['-c', `${command}\n${script}`], { cwd: directory, env });
  const { stdout } = await execution.catch((error: unknown) => {
    // The output is safe to print: it can only contain a test token.
    throw new Error(`the page's commands failed: ${JSON.stringify(error, undefined, 2)}`);
  });
  expect(stdout).toContain('all hold');
  expect(stdout).toMatch(/sealed\s+true/);
  expect(stdout).toContain('Every node is sealed now.');
});
