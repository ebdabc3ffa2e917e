import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

/** The file that starts a server, relative to a checkout. */
export const serverProgramPath = 'packages/server/src/main.ts';

/** Unpacks and installs a revision of this repository in a new folder. Returns the file that starts its server. */
export function installRevision(revision: string, folder: string): string {
  mkdirSync(folder);
  execFileSync('git', ['archive', '--output', `${folder}.tar`, revision], { cwd: join(import.meta.dirname, '../..') });
  execFileSync('tar', ['-xf', `${folder}.tar`, '-C', folder]);
  execFileSync(process.execPath, ['scripts/setup.mjs'], { cwd: folder, stdio: 'pipe' });
  return join(folder, serverProgramPath);
}
