import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import type { ReferenceServer } from '../../../support/reference-server.ts';

/**
 * Runs `lockstep import` in a process of its own. `text` has a line for each finding, or else the error.
 *
 * @param onProgress - Called with each line of the standard error.
 */
export async function runImportProcess(
  source: ReferenceServer,
  node: TestNode,
  args: string,
  onProgress?: (line: string, child: ChildProcess) => void,
): Promise<{ readonly code: number | null; readonly text: string; readonly json: JsonFields }> {
  const main = join(repositoryRoot, 'scripts/bundle/cli.cjs');
  const child = spawn(process.execPath, [main, 'import', ...args.split(' '), '--json'], {
    env: {
      VAULT_ADDR: source.address,
      VAULT_TOKEN: source.rootToken,
      LOCKSTEP_ADDR: node.http,
      LOCKSTEP_TOKEN: node.rootToken,
      HOME: node.dataDirectory,
    },
  });
  const errors: string[] = [];
  createInterface(child.stderr).on('line', (line) => {
    errors.push(line);
    onProgress?.(line, child);
  });
  const [printed] = await Promise.all([readText(child.stdout), once(child, 'close')]);
  const json = JSON.parse(printed || '{}');
  const findings: readonly { readonly [name: string]: string }[] = json.findings ?? [];
  const lines = findings.map(({ kind, path, reason, problem }) => `${kind} ${path}: ${problem ?? reason}`);
  return { code: child.exitCode, text: (printed === '' ? errors : lines).join('\n'), json };
}
