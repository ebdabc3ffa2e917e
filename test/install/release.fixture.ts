import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { extractShellScript } from '../docs/page-commands.ts';

declare module 'vitest' {
  interface ProvidedContext {
    /**
     * Has the artifacts in `release`, the unpacked archive in `opt/lockstep`, the CLI package in `npm`, and cosign in
     * `tools`.
     */
    readonly installFolder: string;
  }
}

export const goModule = 'example.com/acme/lockstep/api';

/** Returns the commands of one section of install.md. */
export function readInstallSection(title: string): string {
  const page = readFileSync(join(repositoryRoot, 'docs/operations/install.md'), 'utf8');
  return extractShellScript(page.split('\n## ').find((text) => text.startsWith(title)) ?? assert.fail(title));
}

/** Runs a script, and returns its standard output. Rejects if it fails. */
export async function bash(script: string, cwd: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
  const options = { cwd, env: { ...process.env, ...env }, timeout: 380_000, maxBuffer: 2 ** 24 };
  return (await promisify(execFile)('bash', ['-ec', script], options)).stdout;
}
