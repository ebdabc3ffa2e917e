// The `prepack` and `postpack` scripts of the libraries that other projects install. They run in the library's folder.
// npm packs the package.json that is on disk, so `prepare` replaces it with the installable one and `restore` undoes that.
import { copyFileSync, existsSync, renameSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { buildLibrary, libraryOutputFolder } from './package/build-library.ts';
import { readManifest, writeManifest } from './package/manifests.ts';
import { repositoryRoot } from './source-tree.ts';

const folder = process.cwd();
const backup = join(folder, 'dist/package.original.json');

// Restoring first repairs the checkout after an interrupted `npm pack`.
restore();
if (process.argv[2] === 'prepare') {
  const manifest = buildLibrary(relative(repositoryRoot, folder));
  copyFileSync(join(repositoryRoot, 'LICENSE'), join(folder, 'LICENSE'));
  copyFileSync(join(folder, 'package.json'), backup);
  writeManifest(folder, manifest);
}

function restore(): void {
  // Keep a package.json that has been restored by other means, because it may be newer than the backup.
  if (existsSync(backup) && readManifest(folder)['private'] !== true) renameSync(backup, join(folder, 'package.json'));
  for (const path of [backup, join(folder, 'LICENSE'), join(folder, libraryOutputFolder)])
    rmSync(path, { recursive: true, force: true });
}
