// Reads `.env` files with the three loaders that Lockstep's parser follows. Each loader has an empty environment.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { parse } from 'dotenv';
import { expand } from 'dotenv-expand';
import { findTool } from '../../docs/page-commands.ts';

export type Variables = { readonly [name: string]: string | null };

/** Reads all files in one process, and returns their variables in the same order. A name without `=` is null. */
export function loadWithPython(files: readonly string[]): readonly Variables[] {
  const script = `
import json, os, sys
sys.path.insert(0, sys.argv[1])
from dotenv import dotenv_values
os.environ.clear()
print(json.dumps([dotenv_values(file) for file in sys.argv[2:]]))`;
  const args = ['-I', '-c', script, requireTool('../share/python-dotenv'), ...files];
  return JSON.parse(execFileSync('python3', args, { encoding: 'utf8', stdio: 'pipe' }));
}

/** Reads a file as a service's `env_file`, which needs no daemon. Returns undefined if Compose rejects the file. */
export function loadWithCompose(file: string): Variables | undefined {
  const input = JSON.stringify({ name: 'test', services: { app: { image: 'none', env_file: file } } });
  const args = ['--env-file=/dev/null', '--file=-', 'config', '--format=json'];
  const { status, stdout, stderr } = spawnSync(requireTool('docker-compose'), args, {
    input,
    env: {},
    encoding: 'utf8',
  });
  if (stderr.includes(`failed to read ${file}`)) return undefined;
  if (status !== 0) throw new Error(`docker-compose failed: ${stderr}`);
  // The output is itself a Compose file, in which `$$` is a dollar sign.
  return JSON.parse(stdout.replaceAll('$$', '$')).services.app.environment ?? {};
}

/** Reads a file with dotenv and dotenv-expand. The latter stays at version 13, because its successor runs `$(…)`. */
export function loadWithNode(file: string): Variables {
  return expand({ parsed: parse(readFileSync(file)), processEnv: {} }).parsed ?? {};
}

function requireTool(path: string): string {
  const file = findTool(path);
  if (file === undefined) throw new Error(`${path} is not installed; run \`.ci/run setup external\``);
  return file;
}
