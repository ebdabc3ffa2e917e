import { chmodSync, cpSync, mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repositoryRoot } from '../source-tree.ts';
import { createArchive } from './archive.ts';
import { bundleStandaloneCli, cliNodeVersionMin } from './bundle-cli.ts';
import { type PackageManifest, readManifest, readReleaseVersion, writeManifest } from './manifests.ts';

/** Writes the CLI's npm package and its SBOM to `out`. The package has no dependencies and no install scripts. */
export async function buildCliPackage(out: string): Promise<void> {
  using work = mkdtempDisposableSync(join(tmpdir(), 'lockstep-cli-'));
  const folder = join(work.path, 'package');
  const files = await bundleStandaloneCli(join(folder, 'lib'));
  const { name, description, license } = readManifest(join(repositoryRoot, 'packages/cli'));
  const manifest = {
    name,
    ...readReleaseVersion(),
    description,
    license,
    engines: { node: `>=${cliNodeVersionMin}` },
    // The first needs a POSIX shell, so Windows uses the second.
    bin: { lockstep: 'bin/lockstep.cjs', 'lockstep-node': 'bin/lockstep-node.cjs' },
  };
  writeManifest(folder, manifest);
  for (const [name, file] of Object.entries(manifest.bin)) {
    cpSync(join(import.meta.dirname, `${name}.cjs.txt`), join(folder, file));
    chmodSync(join(folder, file), 0o755);
  }
  cpSync(join(import.meta.dirname, 'launch.sh'), join(folder, 'bin/launch.sh'));
  cpSync(join(repositoryRoot, 'LICENSE'), join(folder, 'LICENSE'));

  const packageFolder = /^.*\/node_modules\/(@[^/]+\/)?[^/]+/;
  const dependencies = [...new Set(files.flatMap((file) => packageFolder.exec(file)?.[0] ?? []))].sort();
  writeFileSync(join(folder, 'THIRD-PARTY-NOTICES'), dependencies.map(formatNotice).join('\n'));
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { ...describeComponent(manifest), type: 'application' } },
    components: dependencies.map(readManifest).map(describeComponent),
  };
  const base = join(out, `lockstep-cli-${manifest.version}`);
  for (const file of [join(folder, 'sbom.cdx.json'), `${base}.cdx.json`])
    writeFileSync(file, JSON.stringify(sbom, undefined, 2));
  createArchive(folder, `${base}.tgz`);
}

function formatNotice(folder: string): string {
  const { name, version, license } = readManifest(folder);
  const texts = readdirSync(folder)
    .filter((file) => /^(licen[cs]e|notice)/i.test(file))
    .map((file) => readFileSync(join(folder, file), 'utf8'));
  return [`==== ${name} ${version} (${String(license)})\n`, ...texts].join('\n');
}

function describeComponent({ name, version, license }: PackageManifest): object {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { type: 'library', name, version, purl, licenses: [{ expression: license }] };
}
