import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { onTestFinished } from 'vitest';

export interface ShellOptions {
  /** Defaults to the node's folder. */
  readonly cwd?: string;
  readonly env?: { readonly [name: string]: string };
}

interface ShellOutput {
  readonly out: string;
  readonly err: string;
}

export interface RunningShell {
  readonly child: ChildProcessWithoutNullStreams;
  /** The output so far. */
  readonly output: ShellOutput;
  /** `code` is the exit code, or the name of the signal. */
  readonly ended: Promise<ShellOutput & { readonly code: number | string }>;
}

const cli = `${process.execPath} ${join(import.meta.dirname, '../../../../scripts/bundle/cli.cjs')}`;

/** Starts a shell script in its own process group. In the script, `lockstep` is the CLI with the node's root token. */
export function startShell(
  node: TestNode,
  script: string,
  { cwd = node.folder, env }: ShellOptions = {},
): RunningShell {
  const child = spawn('sh', ['-c', script.replaceAll(/(?<![.\w-])lockstep /g, `${cli} `)], {
    cwd,
    env: { PATH: process.env['PATH'], HOME: node.folder, VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken, ...env },
    detached: true,
  });
  onTestFinished(() => void child.kill());
  const output = { out: '', err: '' };
  child.stdout.on('data', (chunk: Buffer) => (output.out += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (output.err += chunk.toString()));
  return { child, output, ended: once(child, 'close').then(([code, signal]) => ({ code: code ?? signal, ...output })) };
}
