import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { docCommandEnv, extractShellScript } from './page-commands.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';

const timeoutMs = 120_000;
const folder = mkdtempSync(join(tmpdir(), 'lockstep-grpc-'));
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode({
    change: ({ peer, ...config }) => ({
      ...config,
      peer,
      grpc: { ...config.grpc, tls: { certPem: peer.certPem, keyPem: peer.keyPem } },
    }),
  });
  // Link the client's dependencies instead of running npm install.
  symlinkSync(join(repositoryRoot, 'packages/client/node_modules'), join(folder, 'node_modules'));
});
afterAll(async () => {
  await node.close();
  rmSync(folder, { recursive: true });
});

test('every command of docs/reference/grpc.md does what the page says', async () => {
  const shellWrapper = `lockstep() { node "$LOCKSTEP_PROGRAM" "$@"; }\n`;
  const env = {
    ...docCommandEnv,
    HOME: folder,
    LOCKSTEP_PROGRAM: join(repositoryRoot, 'scripts/bundle/cli.cjs'),
    LOCKSTEP_ADDR: node.http,
    LOCKSTEP_TOKEN: node.rootToken,
    NODE: node.grpc.replace('127.0.0.1', 'localhost'),
    CA: join(dirname(dirname(node.configFile)), 'ca.pem'),
    PROTOS: join(repositoryRoot, 'protos'),
  };
  const script =
    shellWrapper + extractShellScript(readFileSync(join(repositoryRoot, 'docs/reference/grpc.md'), 'utf8'));
  const { stdout } = await promisify(execFile)('bash', ['-c', script], {
    cwd: folder,
    env,
    timeout: timeoutMs - 5_000,
  });
  expect(stdout.trim().split('\n').slice(-2)).toEqual(['sk_test_1', '1200 s more']);
});
