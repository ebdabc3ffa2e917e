import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readConfig } from '@lockstep/server/node/config';
import { type AdminResponse, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { type ClusterFiles, openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { createLogger } from '@lockstep/server/telemetry/log';
import { type RunningNode, openNode } from '@lockstep/server/node/open-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { docCommandEnv, extractShellScript } from './page-commands.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';

// Runs the commands of docs/operations/disk.md on a node with an almost full disk. The commands free space by deleting
// the ballast file, which reserves disk space for emergencies.
const MiB = 1024 * 1024;
const directory = mkdtempSync(join(tmpdir(), 'lockstep-docs-'));
const readyTimeoutMs = 60_000;
const pollIntervalMs = 20;
let files: ClusterFiles;
let node: RunningNode;
let data: string;
let rootToken: string;

async function call(method: string, path: string, body?: { readonly [name: string]: unknown }): Promise<AdminResponse> {
  const token = rootToken === undefined ? {} : { token: rootToken };
  const address = files.nodes[0]?.http ?? '';
  return await sendAdminRequest({ address, caFile: files.caFile, method, path, ...token, ...(body && { body }) });
}

async function waitUntil(condition: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + readyTimeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error('timed out waiting for the condition');
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
}

beforeAll(async () => {
  files = await openClusterFiles({ directory, nodes: 1, basePort: 23_140, plainHttp: false });
  const config = readConfig(files.nodes[0]?.configFile ?? '');
  data = config.dataDirectory;
  const log = createLogger({ node: 'node-1', wallMs: () => Date.now(), write: () => undefined });
  const rethrow = (error: unknown): never => {
    throw error;
  };
  const freeBytes = (): Promise<number> => Promise.resolve(existsSync(join(data, 'ballast')) ? 180 * MiB : 700 * MiB);
  node = await openNode(config, log, rethrow, { freeBytes });
  await waitUntil(async () => (await call('GET', 'sys/leader')).body['is_self'] === true);
  rootToken = String((await call('PUT', 'sys/init', {})).body['root_token']);
  await waitUntil(async () => (await call('GET', 'sys/mounts')).status === 200);
  await call('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  writeFileSync(join(data, 'ballast'), 'nothing');
  await waitUntil(async () => (await call('GET', 'sys/health')).body['disk'] === 'full');
});

afterAll(async () => {
  await node?.close();
  rmSync(directory, { recursive: true, force: true });
});

test('every command of docs/operations/disk.md does what the page says', async () => {
  const script = extractShellScript(readFileSync(join(repositoryRoot, 'docs/operations/disk.md'), 'utf8'))
    .replaceAll('https://node-1.example.com:8200', files.nodes[0]?.http ?? '')
    .replaceAll('/var/lib/lockstep', data);
  // Pass the CLI path in a variable, because it may contain shell metacharacters.
  const command = 'lockstep() { node "$COMMAND_LINE" "$@"; }';
  const env = {
    ...docCommandEnv,
    HOME: directory,
    COMMAND_LINE: join(repositoryRoot, 'packages', 'cli', 'src', 'main.ts'),
    LOCKSTEP_CACERT: files.caFile,
    LOCKSTEP_TOKEN: rootToken,
  };
  const execution = promisify(execFile)('bash', ['-c', `${command}\n${script}`], { cwd: directory, env });
  const { stdout, stderr } = await execution.catch((error: unknown) => {
    // The output is safe to print: it can only contain a test token.
    throw new Error(`the page's commands failed: ${JSON.stringify(error, undefined, 2)}`);
  });
  expect(stdout).toContain('"disk":"full"');
  expect(stdout).toContain('"quarantined":false');
  expect(stdout).toContain('"state":"ok"');
  expect(stdout).toContain('lockstep_disk_level 2');
  expect(stdout).toContain('lockstep_state_corrupt 0');
  // The write may be rejected until the node detects the freed space.
  if (stderr !== '') expect(stderr).toMatch(/507 \(disk-full\)/);
  const response = await call('GET', 'secret/data/app/db');
  expect(response.body['data']).toMatchObject({ data: { password: 'second' } });
});
