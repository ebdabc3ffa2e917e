import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { replaceCommentsWithSpaces } from './blank-comments.ts';

export const repositoryRoot: string = join(import.meta.dirname, '..');

/** The formatter's line width, as set in biome.json. */
export const lineWidth = 120;

export interface SourceFile {
  /** Path relative to the repository root, with forward slashes. */
  readonly path: string;
  readonly text: string;
  /** Source text with comments replaced by spaces. Lines and columns are preserved. */
  readonly code: string;
  /** Source text with comments and string contents replaced by spaces. */
  readonly bare: string;
}

export interface SourceImport {
  readonly specifier: string;
  readonly line: number;
  /** True for a type-only import. */
  readonly isType: boolean;
  /** True for a dynamic import. */
  readonly isLazy: boolean;
}

const memberFolders = ['packages', 'benchmarks', 'scripts', 'protos', 'test', 'examples'];
const skipped: ReadonlySet<string> = new Set(['node_modules', 'dist', '.git', '.lockstep']);

/** Lists files with the given extensions recursively, as sorted paths relative to the repository root. */
export function listFilesByExtension(
  extensions: readonly string[],
  folders: readonly string[] = memberFolders,
): readonly string[] {
  const found: string[] = [];
  const walk = (folder: string): void => {
    for (const entry of readdirSync(join(repositoryRoot, folder), { withFileTypes: true })) {
      const path = posix.join(folder, entry.name);
      if (entry.isDirectory() && !skipped.has(entry.name)) walk(path);
      else if (entry.isFile() && extensions.some((extension) => entry.name.endsWith(extension))) found.push(path);
    }
  };
  for (const folder of folders) if (existsSync(join(repositoryRoot, folder))) walk(folder);
  return found.sort();
}

export function parseSourceFile(path: string, text: string): SourceFile {
  return {
    path,
    text,
    code: replaceCommentsWithSpaces(text, 'comments'),
    bare: replaceCommentsWithSpaces(text, 'comments-and-strings'),
  };
}

export function readSourceFiles(): readonly SourceFile[] {
  return listFilesByExtension(['.ts', '.tsx', '.mjs']).map((path) =>
    parseSourceFile(path, readFileSync(join(repositoryRoot, path), 'utf8')),
  );
}

/** Lists a file's static and dynamic imports, re-exports, and modules referenced by `new URL(…, import.meta.url)`. */
export function listImports(file: SourceFile): readonly SourceImport[] {
  const patterns = [
    /^[ \t]*(?:import|export)\s+(?<type>type\s)?(?:[\w$*\s{},]+?\sfrom\s+)?(?<quote>['"])(?<specifier>[^'"\n]+)\k<quote>/gm,
    /\bimport(?:\.meta\.resolve)?\((?<type>)\s*(?<quote>['"])(?<specifier>[^'"\n]+)\k<quote>/g,
    /\bnew URL\((?<type>)\s*(?<quote>['"])(?<specifier>\.[^'"\n]+\.(?:tsx?|mjs))\k<quote>,\s*import\.meta\.url/g,
  ];
  return patterns.flatMap((pattern) =>
    [...file.code.matchAll(pattern)].map((match) => ({
      specifier: match.groups?.['specifier'] ?? '',
      line: getLineNumber(file.code, match.index),
      isType: (match.groups?.['type'] ?? '') !== '',
      isLazy: match[0].startsWith('import('),
    })),
  );
}

export function getLineNumber(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

/** Specifiers omit these folders, because users' database plugins import the modules by their names. */
const contractFolders = ['base', 'testing'];

/** Resolves an import to a repository path. Returns undefined for external modules. */
export function resolveImport(from: string, specifier: string): string | undefined {
  if (specifier.startsWith('.')) return posix.join(posix.dirname(from), specifier);
  const match = /^@lockstep\/([^/]+)(?:\/(.+))?$/.exec(specifier);
  if (match === null) return undefined;
  const [, member = '', module = 'index'] = match;
  if (member === 'protos') return posix.join('protos', module);
  if (member === 'test') return posix.join('test', `${module}.ts`);
  const folders = member === 'contract' ? contractFolders : [];
  const toPath = (folder: string): string => posix.join('packages', member, 'src', folder, `${module}.ts`);
  return folders.map(toPath).find((path) => existsSync(join(repositoryRoot, path))) ?? toPath('');
}

/** Returns the specifier with which another package imports a module of `packages/`. */
export function getSpecifier(path: string): string {
  const [, member = '', , ...parts] = path.replace(/\.ts$/, '').split('/');
  const isOmitted = member === 'contract' && contractFolders.includes(parts[0] ?? '');
  return posix.join('@lockstep', member, ...parts.slice(isOmitted ? 1 : 0));
}

/** Reports whether the file is a test or a test fixture. */
export function isTestFile(path: string): boolean {
  return /\.(test|fixture)\.(tsx?|mjs)$/.test(path);
}

/** Returns the workspace member that contains a path, such as `core` for `packages/core/src/node.ts`. */
export function getWorkspaceMember(path: string): string {
  const [first = '', second = ''] = path.split('/');
  return first === 'packages' ? second : first;
}
