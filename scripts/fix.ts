// `npm run fix` formats the code, checks types, applies lint fixes and adds new proto definitions to the proto lock
// file.
// `npm run fix -- FILE…` formats and lints only the given files.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { writeProtoModules } from './generate-protos.ts';
import {
  findBreakingChanges,
  buildProtoSchemaLockfile,
  loadProtos,
  protoLockFile,
  listProtoFiles,
  readProtoLock,
  writeProtoLock,
} from './proto-lock.ts';
import { readManifest, writeManifest } from './package/manifests.ts';
import { computePackageJsonExports } from './package-exports.ts';
import { repositoryRoot, readSourceFiles } from './source-tree.ts';

process.exitCode = main();

function main(): number {
  const files = process.argv.slice(2);
  writeProtoModules();
  // Update the `exports` field of each package.json first. The linter uses that field to resolve imports.
  updateExports();
  const linted = run('oxlint', ['--type-aware', '--type-check', '-c', 'oxlint.json', '--fix', ...files]);
  const formatted = run('biome', ['format', '--write', ...files]);
  return extendProtoLock() && linted && formatted ? 0 : 1;
}

function updateExports(): void {
  for (const [folder, exports] of computePackageJsonExports(readSourceFiles())) {
    const manifest = readManifest(join(repositoryRoot, folder));
    if (JSON.stringify(manifest.exports) === JSON.stringify(exports)) continue;
    writeManifest(join(repositoryRoot, folder), { ...manifest, exports });
    console.log(`exports: wrote ${folder}/package.json`);
  }
}

function run(tool: string, args: readonly string[]): boolean {
  return (
    spawnSync(join(repositoryRoot, 'node_modules', '.bin', tool), args, { cwd: repositoryRoot, stdio: 'inherit' })
      .status === 0
  );
}

function extendProtoLock(): boolean {
  const current = buildProtoSchemaLockfile(loadProtos(listProtoFiles()));
  const lock = existsSync(protoLockFile) ? readProtoLock() : {};
  const broken = findBreakingChanges(lock, current);
  if (broken.length > 0) {
    const list = broken.map((line) => `\n  ${line}`).join('');
    console.error(`protos: fields, values and methods must not be changed or removed:${list}`);
    console.error('If they are not on main yet, run `git restore --source=main protos/lockstep.lock.json` and retry.');
    return false;
  }
  if (JSON.stringify(lock) !== JSON.stringify(current)) {
    writeProtoLock(current);
    console.log(`protos: wrote ${relative(repositoryRoot, protoLockFile)}`);
  }
  return true;
}
