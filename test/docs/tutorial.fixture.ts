import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { extractShellScript } from './page-commands.ts';

/**
 * Runs the tutorial in an empty directory, and checks its output.
 *
 * @param installation - An unpacked server archive, or a folder with the same `bin/lockstep` and `docs`.
 */
export async function runTutorial(installation: string): Promise<void> {
  using home = mkdtempDisposableSync(join(tmpdir(), 'lockstep-tutorial-'));
  const page = readFileSync(join(installation, 'docs/tutorial.md'), 'utf8');
  const script = `trap 'kill $(jobs -p) 2> /dev/null || true; wait' EXIT\n${extractShellScript(page)}`;
  const env = { PATH: `${installation}/bin:/usr/bin:/bin`, HOME: home.path };
  const options = { cwd: home.path, env, timeout: 170_000 };
  const { stdout, stderr } = await promisify(execFile)('bash', ['--norc', '-c', script], options);
  const progress = /^(lockstep dev: (starting|node-\d is the leader|all nodes|stopping)|Applied: ).*\n/gm;
  expect(stderr.replaceAll(progress, '')).toBe('');
  const [, documented = ''] = /^```text\n(.*?)^```$/ms.exec(page) ?? expect.unreachable();
  expect(stdout).toMatch(new RegExp(documented.replace('…', '.+')));
}
