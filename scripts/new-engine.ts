// Scaffolding for a new secrets engine (templates in `new-engine/`) or auth method (`new-auth/`).
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isFrozen } from './frozen-releases.ts';
import { repositoryRoot } from './source-tree.ts';

export type ScaffoldKind = 'engine' | 'auth';

const registryPath = 'packages/server/src/engines.ts';
/** Mount types that an enable request replaces with another type, as Vault does. */
const typeAliases = ['generic', 'plugin'];

/** Returns the folder of a new engine or auth method. `name` is the lowercase mount type, such as `greeting`. */
export function getScaffoldFolder(kind: ScaffoldKind, name: string): string {
  return kind === 'auth' ? `packages/auth/src/${name}` : `packages/engine-${name}`;
}

/** Returns the files of a new engine or auth method, keyed by repository path. */
export function renderScaffoldFiles(kind: ScaffoldKind, name: string): ReadonlyMap<string, string> {
  const templates = join(import.meta.dirname, `new-${kind}`);
  const capital = name.charAt(0).toUpperCase() + name.slice(1);
  const factVersion = String(chooseFactVersion().version);
  const files = readdirSync(templates, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.txt'));
  return new Map(
    files.map((file) => {
      const text = readFileSync(join(templates, file), 'utf8')
        .replaceAll('{{name}}', name)
        .replaceAll('{{Name}}', capital)
        .replaceAll('{{factVersion}}', factVersion);
      const folder = file === 'facts.proto.txt' ? `protos/lockstep/facts/${name}/v1` : getScaffoldFolder(kind, name);
      return [`${folder}/${file.slice(0, -'.txt'.length)}`, text];
    }),
  );
}

/** Returns the fact version of a new engine, and the file that defines it. A released version cannot gain an engine. */
export function chooseFactVersion(): {
  readonly version: number;
  readonly file: readonly [path: string, text: string];
} {
  const path = 'packages/contract/src/fact-version.ts';
  const text = readFileSync(join(repositoryRoot, path), 'utf8');
  const pattern = /(?<=newestFactVersion = )\d+/;
  const newest = Number(pattern.exec(text)?.[0]);
  if (Number.isNaN(newest)) throw new Error(`${path} does not define newestFactVersion`);
  const version = isFrozen(newest) ? newest + 1 : newest;
  return { version, file: [path, text.replace(pattern, String(version))] };
}

/** A file edit that registers a new engine. `text` is inserted in front of the existing string `before`. */
export interface TextInsertion {
  readonly path: string;
  readonly before: string;
  readonly text: string;
}

export function listRegistrationEdits(kind: ScaffoldKind, name: string): readonly TextInsertion[] {
  const register = (module: string): TextInsertion => ({
    path: registryPath,
    before: "export { kv } from '@lockstep/engine-kv/engine';",
    text: `export { ${name}Engine } from '@lockstep/${module}/engine';\n`,
  });
  const addToPruneTest = (text: string): TextInsertion => ({
    path: 'packages/cli/src/config/cluster-file/prune/undeclared.slow.test.ts',
    before: "  'mounts/database': ",
    text: `  ${text},\n`,
  });
  if (kind === 'auth') return [register(`auth/${name}`), addToPruneTest(`'auth/${name}': []`)];
  return [
    register(`engine-${name}`),
    addToPruneTest(`'mounts/${name}': [{ 'items/a': { text: 'a' } }]`),
    {
      path: 'ARCHITECTURE.md',
      before: '[**engine-kv**]',
      text: `[**engine-${name}**](packages/engine-${name}/README.md), `,
    },
    {
      path: 'packages/server/package.json',
      before: '    "@lockstep/engine-kv": "workspace:*",',
      text: `    "@lockstep/engine-${name}": "workspace:*",\n`,
    },
  ];
}

/** Reports whether an engine, an auth method, a type alias or a proto package already has the name. */
export function isNameInUse(name: string): boolean {
  const protoFolder = `protos/lockstep/facts/${name}`;
  const folders = [getScaffoldFolder('auth', name), getScaffoldFolder('engine', name), protoFolder];
  const exported = readFileSync(join(repositoryRoot, registryPath), 'utf8').match(/(?<=export \{ )[^}]+/g) ?? [];
  return (
    typeAliases.includes(name) ||
    folders.some((folder) => existsSync(join(repositoryRoot, folder))) ||
    exported.some((names) => names.split(/\W+/).includes(name))
  );
}
