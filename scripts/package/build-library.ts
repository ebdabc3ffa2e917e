import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { publicModules } from '../package-exports.ts';
import { listImports, parseSourceFile, repositoryRoot, resolveImport, type SourceFile } from '../source-tree.ts';
import { type DependencyVersions, readManifest } from './manifests.ts';

/** The folder of the compiled library, relative to its package. */
export const libraryOutputFolder = 'lib';

/** Oldest supported Node.js version: the first one with `AbortSignal.any`. */
export const libraryNodeVersionMin = '20.3.0';

const formats = { esm: 'module', cjs: 'commonjs' } as const;

/**
 * Compiles a package's public modules to ES modules and CommonJS, with declarations. The output has only the files that
 * these modules import. Imports from other workspace packages are copied into it.
 *
 * @param member - The package's folder, relative to the repository root.
 * @returns The package.json of the installable library.
 */
export function buildLibrary(member: string): { readonly name: string; readonly version: string } {
  const { name, version, description, license, scripts } = readManifest(join(repositoryRoot, member));
  const specifiers = publicModules.filter((specifier) => `${specifier}/`.startsWith(`${name}/`));
  const files = collectSources(specifiers.flatMap((specifier) => resolveImport('', specifier) ?? []));
  for (const [format, type] of Object.entries(formats)) compile(member, files, { format, type });

  const subpaths = specifiers.map((specifier) => specifier.slice(name.length + 1));
  const locate = (format: string, subpath: string): string =>
    `./${libraryOutputFolder}/${format}/${subpath || 'index'}`;
  const describeEntry = (format: string, subpath: string): object => ({
    types: `${locate(format, subpath)}.d.ts`,
    default: `${locate(format, subpath)}.js`,
  });
  const manifest = {
    name,
    version,
    description,
    license,
    type: 'module',
    engines: { node: `>=${libraryNodeVersionMin}` },
    sideEffects: false,
    files: [libraryOutputFolder],
    exports: Object.fromEntries([
      ...subpaths.map((subpath) => [
        subpath === '' ? '.' : `./${subpath}`,
        { import: describeEntry('esm', subpath), require: describeEntry('cjs', subpath) },
      ]),
      ['./package.json', './package.json'],
    ]),
    // TypeScript ignores `exports` if `moduleResolution` is `node10`, and reads these three fields instead.
    main: `${locate('cjs', '')}.js`,
    types: `${locate('cjs', '')}.d.ts`,
    typesVersions: {
      '*': Object.fromEntries(subpaths.filter(Boolean).map((subpath) => [subpath, [`${locate('cjs', subpath)}.d.ts`]])),
    },
    // Keep the `prepack` and `postpack` scripts. If `npm pack` is interrupted, the next run needs them to restore the
    // original package.json. npm does not run them on install.
    scripts,
    dependencies: resolveDependencies(member, files),
  };
  return manifest;
}

/** Returns the source files that the entry points import, directly or indirectly. */
function collectSources(entryPoints: readonly string[]): readonly SourceFile[] {
  const paths = new Set(entryPoints);
  const files: SourceFile[] = [];
  for (const path of paths) {
    const file = parseSourceFile(path, readFileSync(join(repositoryRoot, path), 'utf8'));
    files.push(file);
    for (const { specifier } of listImports(file)) {
      const imported = resolveImport(path, specifier);
      if (imported !== undefined) paths.add(imported);
    }
  }
  return files;
}

/** Compiles a copy of the sources, because TypeScript takes the module format from the nearest package.json. */
function compile(
  member: string,
  files: readonly SourceFile[],
  { format, type }: { readonly format: string; readonly type: string },
): void {
  const folder = join(repositoryRoot, member);
  mkdirSync(join(folder, 'dist'), { recursive: true });
  using staging = mkdtempDisposableSync(join(folder, 'dist/staging-'));
  for (const file of files) {
    const copy = join(staging.path, getLibraryPath(member, file.path));
    mkdirSync(dirname(copy), { recursive: true });
    writeFileSync(copy, rewriteImports(member, file));
  }
  const outDir = join(folder, libraryOutputFolder, format);
  const compilerOptions = {
    target: 'es2022',
    // The built-in objects of `libraryNodeVersionMin`.
    lib: ['es2023', 'es2024.string'],
    rootDir: '.',
    outDir,
    declaration: true,
    verbatimModuleSyntax: false,
  };
  const tsconfig = { extends: join(repositoryRoot, 'tsconfig.base.json'), compilerOptions };
  writeFileSync(join(staging.path, 'tsconfig.json'), JSON.stringify(tsconfig));
  writeFileSync(join(staging.path, 'package.json'), JSON.stringify({ type }));
  // Diagnostics go to standard error, because `npm pack` prints the tarball's name on standard output.
  execFileSync(join(repositoryRoot, 'node_modules/.bin/tsc'), ['-p', staging.path], { stdio: ['ignore', 2, 2] });
  writeFileSync(join(outDir, 'package.json'), `${JSON.stringify({ type, sideEffects: false })}\n`);
}

/** Maps `packages/client/src/a.ts` to `a.ts`, and another package's `packages/contract/src/b.ts` to `contract/b.ts`. */
function getLibraryPath(member: string, path: string): string {
  return path.replace(`${member}/src/`, '').replace(/^packages\/([^/]+)\/src\//, '$1/');
}

/** Replaces each import of a workspace file with the relative path of its compiled copy. */
function rewriteImports(member: string, file: SourceFile): string {
  let { text } = file;
  for (const { specifier } of listImports(file)) {
    const imported = resolveImport(file.path, specifier);
    if (imported === undefined) continue;
    const path = posix.relative(posix.dirname(getLibraryPath(member, file.path)), getLibraryPath(member, imported));
    text = text.replaceAll(`from '${specifier}'`, `from '${path.replace(/^(?!\.)/, './').replace(/\.ts$/, '.js')}'`);
  }
  return text;
}

/**
 * Returns the npm packages that the library imports, with version ranges. Ranges let an application and the library
 * share one copy of grpc-js. Credential objects from one copy do not work with another.
 */
function resolveDependencies(member: string, files: readonly SourceFile[]): DependencyVersions {
  const imports = files.flatMap((file) => listImports(file).map(({ specifier }) => `${specifier}/`));
  const names = Object.keys(readManifest(join(repositoryRoot, member)).dependencies ?? {}).filter(
    (name) => !name.startsWith('@lockstep/') && imports.some((specifier) => specifier.startsWith(`${name}/`)),
  );
  return Object.fromEntries(
    names.map((name) => [name, `^${readManifest(join(repositoryRoot, member, 'node_modules', name)).version}`]),
  );
}
