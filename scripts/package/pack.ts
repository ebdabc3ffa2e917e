import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  realpathSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { repositoryRoot } from '../source-tree.ts';
import { buildReleaseDirectory } from './build-program.ts';
import { readManifest, writeManifest } from './manifests.ts';

/** Writes the npm package and the archive to `out`, each with its checksum, and returns their paths. */
export function buildReleasePackages(
  out: string,
  isMinimal: boolean,
): { readonly npm: string; readonly archive: string } {
  using work = mkdtempDisposableSync(join(tmpdir(), 'lockstep-package-'));
  const built = join(work.path, 'lockstep');
  buildReleaseDirectory(built, isMinimal);
  const pages = execFileSync('git', ['ls-files', 'docs', 'deploy', 'examples/python', ':(glob)*.md'], {
    cwd: repositoryRoot,
    encoding: 'utf8',
  });
  for (const file of pages.trim().split('\n')) cpSync(realpathSync(join(repositoryRoot, file)), join(built, file));
  mkdirSync(out, { recursive: true });
  const manifest = readManifest(built);
  const suffix = isMinimal ? '-minimal' : '';

  const forNpm = join(work.path, 'package');
  renameSync(built, forNpm);
  // Add Node 24 as an optional dependency, for machines with an older version.
  writeManifest(forNpm, { ...manifest, optionalDependencies: readManifest(repositoryRoot).optionalDependencies ?? {} });
  const npm = compress(forNpm, join(out, `lockstep-${manifest.version}${suffix}.tgz`));

  const name = `lockstep-${manifest.version}-${process.platform}-${process.arch}${suffix}`;
  const forArchive = join(work.path, name);
  renameSync(forNpm, forArchive);
  writeManifest(forArchive, manifest);
  addNode(forArchive);
  return { npm, archive: compress(forArchive, join(out, `${name}.tar.gz`)) };
}

function addNode(folder: string): void {
  cpSync(process.execPath, join(folder, 'node/bin/node'));
  cpSync(join(process.execPath, '../../LICENSE'), join(folder, 'node/LICENSE'));
  const file = join(folder, 'sbom.cdx.json');
  const sbom: { readonly components: object[] } = JSON.parse(readFileSync(file, 'utf8'));
  const version = process.versions.node;
  const cpe = `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`;
  sbom.components.push({ type: 'application', name: 'node', version, purl: `pkg:generic/node@${version}`, cpe });
  writeFileSync(file, JSON.stringify(sbom, undefined, 2));
}

function compress(folder: string, file: string): string {
  const modes = ['--owner=0', '--group=0', '--mode=a+rX,go-w'];
  execFileSync('tar', ['-czf', file, ...modes, '-C', dirname(folder), basename(folder)]);
  const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
  writeFileSync(`${file}.sha256`, `${sum}  ${basename(file)}\n`);
  return file;
}
