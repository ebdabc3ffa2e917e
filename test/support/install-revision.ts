import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** Returns the file that starts the server of a checkout. Older revisions have no bundle. */
export function getServerProgram(checkout: string): string {
  const launcher = resolve(checkout, 'scripts/bundle/server.cjs');
  return existsSync(launcher) ? launcher : resolve(checkout, 'packages/server/src/main.ts');
}

/** Unpacks and installs a revision of this repository in a new folder. Returns the file that starts its server. */
export function installRevision(revision: string, folder: string): string {
  mkdirSync(folder);
  execFileSync('git', ['archive', '--output', `${folder}.tar`, revision], { cwd: join(import.meta.dirname, '../..') });
  execFileSync('tar', ['-xf', `${folder}.tar`, '-C', folder]);
  execFileSync(process.execPath, ['scripts/setup.mjs'], { cwd: folder, stdio: 'pipe' });
  return getServerProgram(folder);
}
