import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { reservePorts } from '../support/cluster/ports.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import { createTemporaryFolder } from '../support/temporary-folder.ts';
import { docCommandEnv, extractShellScript } from './page-commands.ts';

test('every command of docs/delivery/agent.md does what the page says', async () => {
  const node = await startTestNode();
  const { path: folder } = createTemporaryFolder('lockstep-docs-');
  onTestFinished(() => node.close());
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv-v2' } });
  // The page sends a signal to `$!`, so `lockstep` must be a program and not a shell function.
  writeFileSync(join(folder, 'lockstep'), '#!/bin/sh\nexec node "$COMMAND_LINE" "$@"\n', { mode: 0o755 });
  const env = {
    ...docCommandEnv,
    PATH: `${folder}:${docCommandEnv.PATH}`,
    HOME: folder,
    COMMAND_LINE: join(repositoryRoot, 'packages/cli/src/main.ts'),
    LOCKSTEP_ADDR: node.http,
    LOCKSTEP_TOKEN: node.rootToken,
  };
  const page = readFileSync(join(repositoryRoot, 'docs/delivery/agent.md'), 'utf8');
  const script = extractShellScript(page).replaceAll('8100', String((await reservePorts()).http));
  const shell = spawn('bash', ['-c', `trap 'kill $(jobs -p) 2> /dev/null || true' EXIT\n${script}`], {
    cwd: folder,
    env,
  });
  let output = '';
  for (const stream of [shell.stdout, shell.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  expect(await once(shell, 'close'), output).toEqual([0, null]);
  expect(output).toMatch(/^reports +yes +spiffe:\/\/example.org\/host\/web-1\/reports$/m);
  expect(output).toContain('subscribed to changes');
  expect(output).not.toContain('"level":"warn"');
});
