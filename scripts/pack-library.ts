// Implements the `prepack` and `postpack` scripts of the published libraries, and runs in the library's folder. npm
// packs the package.json that is on disk, so the `prepare` step swaps in the published version, and the `restore` step
// puts the original back.
import { copyFileSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { buildLibrary, libraryOutputFolder } from './package/build-library.ts';
import { readManifest, writeManifest } from './package/manifests.ts';
import { repositoryRoot } from './source-tree.ts';

const folder = process.cwd();
const backup = join(folder, 'dist/package.original.json');

// Always restore the original package.json first, in case an earlier `npm pack` was interrupted.
restore();
if (process.argv[2] === 'prepare') {
  const manifest = buildLibrary(relative(repositoryRoot, folder));
  copyFileSync(join(repositoryRoot, 'LICENSE'), join(folder, 'LICENSE'));
  copyFileSync(join(folder, 'package.json'), backup);
  writeManifest(folder, manifest);
}

function restore(): void {
  // Do not overwrite a package.json that was already restored, for example by git. It may be newer than the backup.
  if (existsSync(backup) && readManifest(folder)['private'] !== true) renameSync(backup, join(folder, 'package.json'));
  for (const path of [backup, join(folder, 'LICENSE'), join(folder, libraryOutputFolder)])
    rmSync(path, { recursive: true, force: true });
}
