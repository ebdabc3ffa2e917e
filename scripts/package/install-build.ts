import { mkdirSync, mkdtempDisposableSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { readManifest } from './manifests.ts';

/** scripts/uninstall.mjs deletes what is installed here. */
export const userPrefix: string = join(homedir(), '.local');

export type SystemFamily = 'unix' | 'windows';

/**
 * Builds a package in a new folder below `PREFIX/lib/lockstep`, and makes `PREFIX/bin/lockstep` start its command.
 *
 * @param build - Creates the folder that it is given.
 * @returns The folders of earlier builds.
 */
export async function installBuild(
  prefix: string,
  family: SystemFamily,
  build: (folder: string) => Promise<void>,
): Promise<readonly string[]> {
  const bin = join(prefix, 'bin');
  const builds = join(prefix, 'lib/lockstep');
  for (const folder of [bin, builds]) mkdirSync(folder, { recursive: true, mode: 0o755 });
  const earlier = readdirSync(builds).filter((name) => /^\d{17}$/.test(name));
  using work = mkdtempDisposableSync(join(builds, '.build-'));
  await build(join(work.path, 'lockstep'));
  // A running program loads code on demand, so each build has its own folder.
  const name = new Date().toISOString().replaceAll(/\D/g, '');
  renameSync(join(work.path, 'lockstep'), join(builds, name));
  const launcher = `lib/lockstep/${name}/${readManifest(join(builds, name)).bin?.['lockstep']}`;
  const command = join(bin, 'lockstep');
  rmSync(command, { force: true });
  if (family === 'unix') symlinkSync(join(prefix, launcher), command);
  else {
    // cmd.exe and PowerShell find the first file, and Git Bash the second.
    writeFileSync(`${command}.cmd`, formatBatchFile(launcher));
    writeFileSync(command, `#!/bin/sh\nexec node "$(dirname "$0")/../${launcher}" "$@"\n`);
  }
  console.log(`Installed ${command}`);
  if (process.env['PATH']?.split(delimiter).includes(bin) !== true) console.log(describePathChange(bin, family));
  return earlier.map((other) => join(builds, other));
}

/**
 * Searches only the PATH for Node.js. cmd.exe would prefer a node.exe in the current folder, which may be an untrusted
 * repository. `lockstep run` passes no `LOCKSTEP_LAUNCH_` variable on to its command.
 */
function formatBatchFile(launcher: string): string {
  return [
    '@setlocal',
    '@for %%i in (node.exe) do @set "LOCKSTEP_LAUNCH_NODE=%%~$PATH:i"',
    '@if not defined LOCKSTEP_LAUNCH_NODE (echo lockstep: node.exe is not on the PATH>&2& exit /b 1)',
    `@"%LOCKSTEP_LAUNCH_NODE%" "%~dp0..\\${launcher.replaceAll('/', '\\')}" %*`,
    '',
  ].join('\r\n');
}

function describePathChange(bin: string, family: SystemFamily): string {
  const folder = bin === join(userPrefix, 'bin') ? join('$HOME', '.local/bin') : bin;
  if (family === 'unix') return `Add it to the PATH, here and in your shell's profile: export PATH="${folder}:$PATH"`;
  const path = `"${folder};" + [Environment]::GetEnvironmentVariable('Path', 'User')`;
  return `Add it to the PATH in PowerShell, and then open a new terminal:\n[Environment]::SetEnvironmentVariable('Path', ${path}, 'User')`;
}
