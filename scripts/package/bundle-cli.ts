import { join, relative } from 'node:path';
import compat from 'core-js-compat';
import { build, type BuildOptions, type Plugin } from 'rolldown';
import { repositoryRoot, resolveImport } from '../source-tree.ts';
import { readManifest } from './manifests.ts';
import { isServerCode } from './server-code.ts';

/** The oldest Node.js version that the CLI package supports. It added `crypto.hash` and `util.parseEnv`. */
export const cliNodeVersionMin = '20.12.0';

const source = join(repositoryRoot, 'packages/cli/src');

/**
 * Bundles the CLI for the server archive, as `main.cjs` in `folder`. Packages that the server also uses stay outside the
 * bundle, so that `instanceof` finds one copy of each class.
 */
export async function bundleCliForServer(folder: string): Promise<void> {
  await bundle(folder, {
    input: { main: join(source, 'main.ts') },
    external: (specifier) => !/^([./]|@lockstep\/(agent|client|importer)(\/|$)|commander$)/.test(specifier),
  });
}

/**
 * Bundles the CLI with all its dependencies and without server code, as `main.cjs` in `folder`. A Node.js version before
 * 24 must load `polyfills.cjs` first.
 *
 * @returns The absolute paths of the bundled source files.
 */
export async function bundleStandaloneCli(folder: string): Promise<readonly string[]> {
  const files = await bundle(folder, {
    input: { main: join(source, 'main.ts'), polyfills: polyfillsId },
    plugins: [replaceServerCode(), providePolyfills()],
    // rolldown miscompiles the dynamic import of the AWS SDK's CommonJS build.
    resolve: { mainFields: ['module', 'main'] },
    transform: {
      target: `node${cliNodeVersionMin}`,
      // Keep ws from looking for its optional native modules.
      define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
    },
  });
  const forbidden = files.filter((file) => isServerCode(relative(repositoryRoot, file)) || file.endsWith('.node'));
  if (forbidden.length > 0) throw new Error(`the CLI package must not contain ${forbidden.join(', ')}`);
  return files;
}

/** Writes CommonJS, because importing Node's own modules from an ES module also loads their lazy parts, such as `fetch`. */
async function bundle(folder: string, options: BuildOptions): Promise<readonly string[]> {
  const { output } = await build({
    ...options,
    cwd: repositoryRoot,
    platform: 'node',
    tsconfig: false,
    output: {
      dir: folder,
      format: 'cjs',
      strict: true,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name].cjs',
    },
    onLog(level, log, handle) {
      handle(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log);
    },
  });
  return output.flatMap((chunk) => (chunk.type === 'chunk' ? chunk.moduleIds : [])).filter((id) => id.startsWith('/'));
}

/** Replaces each module of the server with one that throws an error, which says what to install. */
function replaceServerCode(): Plugin {
  const id = '\0server-code.cjs';
  const error = [
    'this command needs the Lockstep server, and this is the CLI package',
    `Install the server archive, lockstep-${readManifest(repositoryRoot).version}-linux-ARCH.tar.gz, and run its bin/lockstep, or use the container image.`,
  ];
  const code = `throw new (require(${JSON.stringify(join(source, 'failure.ts'))}).CliServerMissingError)(...${JSON.stringify(error)});`;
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
