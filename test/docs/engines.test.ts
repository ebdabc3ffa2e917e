import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openRealNode, type RealNode } from '../support/real-node.fixture.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { aroundCommands, commandsOf } from './page-commands.ts';
import { root } from '../../scripts/source-tree.ts';

// Runs the commands of the engine documentation against one node.
const withinMs = 120_000;
const folder = mkdtempSync(join(tmpdir(), 'lockstep-engines-'));
let node: RealNode;

beforeAll(async () => {
  node = await openRealNode();
}, withinMs);
afterAll(async () => {
  await node.close();
  rmSync(folder, { recursive: true });
});

test.for([
  ['engines/kv.md', 'Success! Tuned the secrets engine at: team/'],
  ['engines/transit.md', 'Success! Enabled the transit secrets engine at: other/'],
  ['reference/events.md', 'verified kv-v2/data-write shop/data/web/db'],
  ['engines/totp.md', 'otpauth://totp/Example:ada'],
  ['operations/quotas.md', 'block_interval    300'],
  ['engines/ssh.md', 'Type: ssh-ed25519-cert-v01@openssh.com user certificate'],
])(
  'every command of docs/%s does what the page says',
  { timeout: withinMs },
  async ([page = '', says = ''], context) => {
    const script = commandsOf(readFileSync(join(root, 'docs', page), 'utf8'));
    const standIn = 'lockstep() { node "$LOCKSTEP_PROGRAM" "$@"; }\n';
    const env = {
      ...aroundCommands,
      HOME: folder,
      LOCKSTEP_PROGRAM: join(root, 'packages', 'cli', 'src', 'main.ts'),
      LOCKSTEP_ADDR: node.files.http,
      LOCKSTEP_TOKEN: node.rootToken,
    };
    const run = promisify(execFile);
    if (
      page === 'engines/ssh.md' &&
      (await run('bash', ['-c', 'command -v ssh-keygen'], { env }).catch(() => undefined)) === undefined
    )
      return context.skip('ssh-keygen is not installed');
    const ran = run('bash', ['-c', `${standIn}${script}`], { cwd: folder, env, timeout: withinMs - 5_000 });
    const { stdout } = await ran.catch((error: unknown) => {
      throw new Error(`the page's commands failed: ${JSON.stringify(error, undefined, 2)}`);
    });
    expect(stdout).toContain(says);
  },
);
