import { isAbsolute, join, relative, sep } from 'node:path';
import compat from 'core-js-compat';
import type { Plugin } from 'rolldown';
import { generateChunks } from '../bundle/build-bundle.ts';
import { repositoryRoot, resolveImport } from '../source-tree.ts';
import { readManifest } from './manifests.ts';
import { isServerCode } from './server-code.ts';

/** The oldest Node.js version that the CLI package supports. It added `crypto.hash` and `util.parseEnv`. */
export const cliNodeVersionMin = '20.12.0';

const source = join(repositoryRoot, 'packages/cli/src');

/**
 * Bundles the CLI with all its dependencies and without server code, as `main.cjs` in `folder`.
 * A Node.js version before 26 must load `polyfills.cjs` first.
 *
 * @returns The absolute paths of the bundled source files, with forward slashes.
 */
export async function bundleStandaloneCli(folder: string): Promise<readonly string[]> {
  const chunks = await generateChunks({
    input: { main: join(source, 'main.ts'), polyfills: polyfillsId },
    plugins: [replaceServerCode(), providePolyfills()],
    // rolldown miscompiles the dynamic import of the AWS SDK's CommonJS build.
    resolve: { mainFields: ['module', 'main'] },
    transform: { target: `node${cliNodeVersionMin}` },
    output: { dir: folder },
  });
  const files = chunks.flatMap((chunk) => chunk.moduleIds).filter(isAbsolute);
  const forbidden = files.filter(
    (file) => isServerCode(toForwardSlashes(relative(repositoryRoot, file))) || file.endsWith('.node'),
  );
  if (forbidden.length > 0) throw new Error(`the CLI package must not contain ${forbidden.join(', ')}`);
  return files.map(toForwardSlashes);
}

const toForwardSlashes = (path: string): string => path.replaceAll(sep, '/');

/** Replaces each module of the server with one that throws an error, which says what to install. */
function replaceServerCode(): Plugin {
  const id = '\0server-code.cjs';
  const error = [
    'this command needs the Lockstep server, and this is the CLI package',
    `Install the server archive, lockstep-${readManifest(repositoryRoot).version}-linux-ARCH.tar.gz, or run npm run install:user in a checkout. On Windows, do that in WSL.`,
  ];
  const code = `throw new (require(${JSON.stringify(join(source, 'program/failure.ts'))}).CliServerMissingError)(...${JSON.stringify(error)});`;
  return {
    name: 'replace-server-code',
    resolveId: (specifier) =>
      specifier.startsWith('@lockstep/') && isServerCode(resolveImport('', specifier) ?? '') ? id : undefined,
    load: (loaded) => (loaded === id ? code : undefined),
  };
}

const polyfillsId = '\0polyfills';

/** Provides a module with every standard JavaScript feature that the oldest supported Node.js version lacks. */
function providePolyfills(): Plugin {
  const { list } = compat({ targets: { node: cliNodeVersionMin }, modules: [/^es\./] });
  const imports = list.map(
    (name) => `import ${JSON.stringify(join(repositoryRoot, 'node_modules/core-js/modules', `${name}.js`))};`,
  );
  return {
    name: 'provide-polyfills',
    resolveId: (specifier) => (specifier === polyfillsId ? specifier : undefined),
    load: (id) => (id === polyfillsId ? imports.join('\n') : undefined),
  };
}
