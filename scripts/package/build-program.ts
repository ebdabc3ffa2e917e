import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { findPackageJSON, stripTypeScriptTypes } from 'node:module';
import { dirname, join } from 'node:path';
import { listFilesByExtension, listImports, isTestFile, repositoryRoot, parseSourceFile } from '../source-tree.ts';
import { listInstalledPackages, readManifest, type DependencyVersions, writeManifest } from './manifests.ts';

const pnpm = ['--yes', '--prefer-offline', 'pnpm@12.21.0'];
/**
 * Packages shipped with their TypeScript sources, which `lockstep plugin new` needs for its example and for editor type
 * checking.
 */
const withTypes = ['packages/contract', 'packages/database-plugin'];

/**
 * Builds the directory that all release formats share. It contains `bin/lockstep`, an SBOM and a symlink-free
 * `node_modules` with locked dependency versions.
 *
 * `folder` must not exist yet. The dependencies' install scripts are not run.
 */
export function buildReleaseDirectory(folder: string, isMinimal: boolean): void {
  mkdirSync(folder);
  const workspace = join(folder, 'workspace');
  installDependencies(workspace, isMinimal);
  renameSync(join(workspace, 'node_modules'), join(folder, 'node_modules'));
  for (const member of listRequiredPackages()) {
    const target = join(folder, 'node_modules', readManifest(join(repositoryRoot, member)).name);
    cpSync(join(workspace, member), target, { recursive: true });
    copyCode(member, target);
  }
  rmSync(workspace, { recursive: true });
  for (const installed of listInstalledPackages(folder)) adaptManifest(installed, isMinimal);
  cpSync(join(import.meta.dirname, 'lockstep.sh'), join(folder, 'bin/lockstep'));
  cpSync(join(repositoryRoot, 'LICENSE'), join(folder, 'LICENSE'));
  const { name, license, description } = readManifest(repositoryRoot);
  const { version } = readManifest(join(repositoryRoot, 'packages/cli'));
  writeManifest(folder, {
    name,
    version,
    license,
    description,
    private: true,
    bin: { lockstep: 'bin/lockstep' },
    dependencies: { '@lockstep/cli': version },
    bundleDependencies: ['@lockstep/cli'],
  });
  // Generate the SBOM. `npm sbom` also fails if a dependency is missing or has the wrong version.
  const sbom = ['sbom', '--sbom-format', 'cyclonedx', '--sbom-type', 'application'];
  writeFileSync(join(folder, 'sbom.cdx.json'), execFileSync('npm', sbom, { cwd: folder, maxBuffer: 2 ** 26 }));
}

function installDependencies(workspace: string, isMinimal: boolean): void {
  const manifests = globSync(['package.json', 'pnpm-*.yaml', '{packages/*,protos,benchmarks,test}/package.json'], {
    cwd: repositoryRoot,
  });
  for (const file of manifests) cpSync(join(repositoryRoot, file), join(workspace, file));
  const install = ['install', '--prod', '--frozen-lockfile', '--ignore-scripts', '--prefer-offline'];
  // Make pnpm copy files instead of hard-linking them. The build edits the installed package.json files, and those
  // edits must not reach pnpm's shared store.
  const layout = ['--config.node-linker=hoisted', '--config.package-import-method=copy'];
  execFileSync('npx', [...pnpm, ...install, ...layout, ...(isMinimal ? ['--no-optional'] : [])], {
    cwd: workspace,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  for (const path of globSync('**/node_modules/{.*,@lockstep,node-linux-*}', { cwd: workspace }))
    rmSync(join(workspace, path), { recursive: true, force: true });
}

/** Returns the directories of the CLI package and its transitive workspace dependencies. */
function listRequiredPackages(): ReadonlySet<string> {
  const members = new Set(['packages/cli']);
  for (const member of members) {
    for (const name of Object.keys(readManifest(join(repositoryRoot, member)).dependencies ?? {})) {
      if (name === '@lockstep/protos') members.add('protos');
      else if (name.startsWith('@lockstep/')) members.add(name.replace('@lockstep', 'packages'));
    }
  }
  return members;
}

function copyCode(member: string, target: string): void {
  for (const path of listFilesByExtension(['.ts', '.proto', '.binpb', 'service-config.json'], [member]).filter(
    (file) => !isTestFile(file),
  )) {
    const content = readFileSync(join(repositoryRoot, path));
    const copy = join(target, path.slice(member.length));
    mkdirSync(dirname(copy), { recursive: true });
    if (path.endsWith('.ts')) writeFileSync(copy.replace(/\.ts$/, '.js'), toJavaScript(path, content.toString()));
    if (!path.endsWith('.ts') || withTypes.includes(member)) writeFileSync(copy, content);
  }
  const site = join(repositoryRoot, member, 'dist/site');
  if (existsSync(site)) cpSync(site, join(target, 'dist/site'), { recursive: true });
}

/**
 * Strips TypeScript types, because Node cannot run TypeScript inside node_modules. Preserves line and column numbers
 * for stack traces.
 */
function toJavaScript(path: string, text: string): string {
  let code = stripTypeScriptTypes(text);
  for (const { specifier } of listImports(parseSourceFile(path, text)))
    code = code.replaceAll(`'${specifier}'`, `'${specifier.replace(/\.ts$/, '.js')}'`);
  return code;
}

function adaptManifest(folder: string, isMinimal: boolean): void {
  const manifest = readManifest(folder);
  const { name, version, license, type, description, scripts } = manifest;
  // Remove protobufjs's postinstall script, which only prints advice.
  if (name === 'protobufjs') writeManifest(folder, { ...manifest, scripts: { ...scripts, postinstall: undefined } });
  if (!name.startsWith('@lockstep/')) return;
  writeManifest(folder, {
    name,
    version,
    license,
    type,
    description,
    exports: Object.fromEntries(
      Object.entries(manifest.exports ?? {})
        .filter(([, file]) => !isTestFile(file))
        .map(([subpath, file]) => [subpath, file.replace(/\.ts$/, '.js')]),
    ),
    dependencies: resolveVersions(folder, {
      ...manifest.dependencies,
      ...(isMinimal ? {} : manifest.optionalDependencies),
    }),
  });
}

/** Resolves dependencies to their installed versions, because npm does not support `workspace:` and `catalog:`. */
function resolveVersions(folder: string, dependencies: DependencyVersions): DependencyVersions {
  const versions = Object.keys(dependencies).map((name) => {
    const file = findPackageJSON(name, join(folder, 'package.json'));
    if (file === undefined) throw new Error(`${name} is not installed for ${folder}`);
    return [name, readManifest(dirname(file)).version];
  });
  return Object.fromEntries(versions);
}
