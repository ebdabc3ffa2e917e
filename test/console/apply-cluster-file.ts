import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import type { TestNode } from '../support/cluster/test-node.ts';

/** Runs a command such as `lockstep drift` on a cluster file. Returns its output if it fails, and otherwise `ok`. */
export async function runWithClusterFile(
  node: TestNode,
  args: readonly string[],
  yaml: string,
  variables: { readonly [name: string]: string } = {},
): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-cluster-file-'));
  const file = join(folder, 'cluster.yaml');
  writeFileSync(file, yaml);
  const env = { HOME: folder, LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken, ...variables };
  const command = [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...args, '-f', file];
  return await new Promise<string>((resolve) => {
    execFile(process.execPath, command, { env }, (error, stdout, stderr) =>
      resolve(error === null ? 'ok' : `${stdout}${stderr}`),
    );
  }).finally(() => rmSync(folder, { recursive: true }));
}
