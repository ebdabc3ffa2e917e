import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { describe, expect, it } from 'vitest';
import { findCycle } from './find-cycle.ts';
import { builtMembers, folderRules, layers, serverImportersInCli, serverLayers, testPackages } from './layers.ts';
import { filesWith, importsOf, isTest, memberOf, resolveImport, root, sourceFiles } from '../../scripts/source-tree.ts';

interface Edge {
  readonly from: string;
  readonly line: number;
  readonly specifier: string;
  /** Repository path of the imported file, or the specifier for an external module. */
  readonly to: string;
  readonly isType: boolean;
  readonly isLazy: boolean;
}

const files = sourceFiles();
const paths = new Set([...files.map((file) => file.path), ...filesWith(['.proto', '.json'], ['protos'])]);
const edges: readonly Edge[] = files.flatMap((file) =>
  importsOf(file).map(({ specifier, line, isType, isLazy }) => {
    return { from: file.path, line, specifier, to: resolveImport(file.path, specifier) ?? specifier, isType, isLazy };
  }),
);
const ours = edges.filter((edge) => edge.to !== edge.specifier);
const foreign = edges.filter((edge) => edge.to === edge.specifier && !edge.specifier.startsWith('node:'));
const members = Object.keys(layers);

interface Manifest {
  readonly name: string;
  readonly dependencies?: { readonly [name: string]: string };
  readonly devDependencies?: { readonly [name: string]: string };
  /** Dependencies that are loaded only if configured and can be omitted from an install. */
  readonly optionalDependencies?: { readonly [name: string]: string };
}
function manifestOf(member: string): Manifest {
  const folder = ['protos', 'benchmarks', 'test'].includes(member) ? member : join('packages', member);
  return JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
}
/** Folders that use the root's package.json. */
const withoutManifest = ['scripts', 'examples'];
const withManifest = members.filter((member) => !withoutManifest.includes(member));

function say(wrong: readonly Edge[]): readonly string[] {
  return wrong.map((edge) => `${edge.from}:${edge.line} imports ${edge.specifier}`);
}

/** Returns a specifier's package name: `@a/b` for `@a/b/c`, and `d` for `d/e`. */
function packageOf(specifier: string): string {
  return specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');
}

function mayImport(from: string, to: string): boolean {
  const member = memberOf(to);
  const module = to.replace(/^packages\/[^/]+\/src\//, '').replace(/\.ts$/, '');
  return (
    memberOf(from) === member ||
    (layers[memberOf(from)] ?? []).some((entry) => entry === member || entry === `${member}/${module}`)
  );
}

describe('the table of layers', () => {
  it('has every package, and only packages that exist', () => {
    const found = new Set(filesWith(['package.json'], ['packages', 'protos', 'benchmarks', 'test']).map(memberOf));
    expect([...found, ...withoutManifest].sort()).toEqual(members.toSorted());
  });

  it('has no cycle', () => {
    const graph = new Map(
      members.map((name) => [name, (layers[name] ?? []).map((entry) => entry.split('/')[0] ?? '')]),
    );
    expect(findCycle(graph)).toBeUndefined();
  });
});

describe('imports', () => {
  it('resolve to existing files', () => {
    expect(say(ours.filter((edge) => !paths.has(edge.to) && !existsSync(join(root, edge.to))))).toEqual([]);
  });

  it('between packages follow the layer table', () => {
    expect(say(ours.filter((edge) => !mayImport(edge.from, edge.to)))).toEqual([]);
  });

  it('between packages use package names, not relative paths', () => {
    const crossing = ours.filter((edge) => edge.specifier.startsWith('.') && memberOf(edge.from) !== memberOf(edge.to));
    const exempt = (edge: Edge): boolean =>
      [edge.from, edge.to].some((path) => withoutManifest.includes(memberOf(path)));
    expect(say(crossing.filter((edge) => !exempt(edge)))).toEqual([]);
  });

  it('of third-party packages are declared in package.json', () => {
    const undeclared = foreign.filter((edge) => {
      const name = packageOf(edge.specifier);
      if (withoutManifest.includes(memberOf(edge.from))) return !testPackages.has(name);
      const { dependencies = {}, devDependencies = {}, optionalDependencies = {} } = manifestOf(memberOf(edge.from));
      if (name in dependencies || (builtMembers.has(memberOf(edge.from)) && name in devDependencies)) return false;
      if (name in optionalDependencies && (edge.isType || edge.isLazy)) return false;
      const isTestCode = isTest(edge.from) || memberOf(edge.from) === 'test';
      return !isTestCode || !(testPackages.has(name) || name in devDependencies);
    });
    expect(say(undeclared)).toEqual([]);
  });

  it.each(folderRules)('of $folder stay within its rule: $because', (rule) => {
    const within = edges.filter((edge) => edge.from.startsWith(rule.folder) && (rule.isForTests || !isTest(edge.from)));
    expect(say(within.filter((edge) => !rule.mayImport.some((allowed) => allowed.test(edge.to))))).toEqual([]);
  });

  it('of server code in the CLI are limited to the allowlist', () => {
    const cli = ours.filter(
      (edge) => memberOf(edge.from) === 'cli' && ['server', 'storage', 'dev-cluster'].includes(memberOf(edge.to)),
    );
    expect(say(cli.filter((edge) => !serverImportersInCli.some((allowed) => allowed.test(edge.from))))).toEqual([]);
  });

  it('form no cycle between files', () => {
    const graph = new Map<string, string[]>(files.map((file) => [file.path, []]));
    for (const edge of ours) if (!edge.isType) graph.get(edge.from)?.push(edge.to);
    expect(findCycle(graph)).toBeUndefined();
  });
});

describe('the server', () => {
  const source = 'packages/server/src/';
  const internal = ours.filter(({ from, to }) => from.startsWith(source) && to.startsWith(source) && !isTest(from));
  const depthOf = (path: string): number => serverLayers.indexOf(path.slice(source.length).split('/')[0] ?? '');

  it('has no file outside its layers', () => {
    expect([...paths].filter((path) => path.startsWith(source) && !isTest(path) && depthOf(path) < 0)).toEqual([]);
  });

  it('has no import of a higher layer', () => {
    expect(say(internal.filter(({ from, to }) => depthOf(to) < depthOf(from)))).toEqual([]);
  });

  it('has no import cycle between sibling folders, such as features', () => {
    const graph = new Map<string, string[]>();
    for (const edge of internal) {
      const from = posix.dirname(edge.from).split('/');
      const to = posix.dirname(edge.to).split('/');
      const fork = from.findIndex((name, index) => name !== to[index]);
      // A subfolder is part of its parent.
      if (fork < 0 || fork >= to.length) continue;
      const importer = from.slice(0, fork + 1).join('/');
      graph.set(importer, [...(graph.get(importer) ?? []), to.slice(0, fork + 1).join('/')]);
    }
    expect(findCycle(graph)).toBeUndefined();
  });
});

describe('package.json', () => {
  it.each(withManifest)('of %s depends only on what the table allows', (member) => {
    const { name, dependencies = {}, devDependencies = {} } = manifestOf(member);
    expect(name).toBe(`@lockstep/${member}`);
    const own = Object.keys({ ...dependencies, ...devDependencies }).filter((other) => other.startsWith('@lockstep/'));
    const allowed = (layers[member] ?? []).map((entry) => `@lockstep/${entry.split('/')[0]}`);
    expect(own.filter((other) => !allowed.includes(other))).toEqual([]);
  });

  it.each(withManifest)('of %s declares all workspace imports and no unused dependencies', (member) => {
    const { dependencies = {}, devDependencies = {}, optionalDependencies = {} } = manifestOf(member);
    const used = (of: (edge: Edge) => boolean): readonly string[] => [
      ...new Set(
        edges.filter((edge) => memberOf(edge.from) === member && of(edge)).map((edge) => packageOf(edge.specifier)),
      ),
    ];
    // The protos package is located with `resolve` instead of being imported.
    const found = files
      .filter(
        ({ path, text }) => memberOf(path) === member && text.includes("resolve('@lockstep/protos/package.json')"),
      )
      .map(() => '@lockstep/protos');
    const inSource = [...used((edge) => !isTest(edge.from) && !edge.specifier.startsWith('.')), ...found];
    // A package may import itself by name, as the example plugin does.
    const anywhere = used((edge) => !edge.specifier.startsWith('.')).filter((name) => name !== `@lockstep/${member}`);
    const typesOf = (name: string): boolean => name.startsWith('@types/') && anywhere.includes(name.slice(7));
    expect(
      Object.keys({ ...dependencies, ...optionalDependencies }).filter((name) => !inSource.includes(name)),
    ).toEqual([]);
    expect(Object.keys(devDependencies).filter((name) => !anywhere.includes(name) && !typesOf(name))).toEqual([]);
    const declared = { ...dependencies, ...devDependencies };
    expect(anywhere.filter((name) => name.startsWith('@lockstep/') && !(name in declared))).toEqual([]);
  });
});
