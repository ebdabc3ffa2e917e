import { execFile, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openRealNode, type RealNode } from '../support/real-node.fixture.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { docCommandEnv, extractShellScript } from './page-commands.ts';
import { repositoryRoot } from '../../scripts/source-tree.ts';

// Runs the commands of docs/engines/pki.md against one node.
const directory = mkdtempSync(join(tmpdir(), 'lockstep-docs-'));
let node: RealNode;
beforeAll(async () => {
  node = await openRealNode();
}, 60_000);
afterAll(async () => {
  await node.close();
  rmSync(directory, { recursive: true, force: true });
});

test('every command of docs/engines/pki.md does what the page says', { timeout: 240_000 }, async ({ skip }) => {
  if (spawnSync('openssl', ['version']).status !== 0) skip('there is no openssl command');
  const script = extractShellScript(readFileSync(join(repositoryRoot, 'docs/engines/pki.md'), 'utf8'));
  // Pass the CLI path in a variable, because it may contain shell metacharacters.
  const command = 'lockstep() { node "$COMMAND_LINE" "$@"; }';
  const env = {
    ...docCommandEnv,
    HOME: directory,
    COMMAND_LINE: join(repositoryRoot, 'packages', 'cli', 'src', 'main.ts'),
    LOCKSTEP_ADDR: node.files.http,
    LOCKSTEP_TOKEN: node.rootToken,
  };
  const execution = promisify(execFile)('bash', ['-c', `${command}\n${script}`], { cwd: directory, env });
  const { stdout } = await execution.catch((error: unknown) => {
    // The output is safe to print: it can only contain a test token.
    throw new Error(`the page's commands failed: ${JSON.stringify(error, undefined, 2)}`);
  });
  expect(stdout).toContain('imported_issuers');
});
