import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join, resolve } from 'node:path';
import { shell } from '@lockstep/contract/command-line';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/client/client';
import { Secret } from '@lockstep/contract/secret';
import { type ConformanceTestTarget, createConformanceChecks } from '@lockstep/database-plugin/conformance';
import { openPlugin, type PluginDatabaseKind } from '@lockstep/database-plugin/open-plugin';
import { renderTemplate } from '@lockstep/username-template/render';
import { createLocalError } from '../../program/failure.ts';
import { parseJsonObject } from '../../program/key-values.ts';
import { formatJson } from '../../program/output.ts';
import type { Terminal } from '../../program/terminal.ts';
import { readTextFile } from '../../program/text-input.ts';

/** Path of the example plugin's TypeScript source, which is next to the compiled file in an installed package. */
const example = createRequire(import.meta.url)
  .resolve('@lockstep/database-plugin/example/ledger')
  .replace(/\.js$/, '.ts');

/** Creates `folder` with the example plugin, and returns a description of its files. */
export function scaffoldPlugin(folder: string): string {
  if (existsSync(folder)) throw createLocalError(`${folder} already exists`);
  mkdirSync(folder, { recursive: true });
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  write('plugin.ts', readTextFile(example));
  write('check.json', formatJson(exampleCheck));
  write('tsconfig.json', formatJson(compilerOptions()));
  write('package.json', formatJson(manifest));
  return `${folder}/plugin.ts     an example plugin to adapt to your system
${folder}/check.json    a test system's connection, and statements that it accepts and rejects
${folder}/package.json  to use a driver: npm install DRIVER && npm run build

Then: ${shell`lockstep plugin check ${folder}`}
`;
}

const manifest = {
  private: true,
  type: 'module',
  scripts: {
    build: 'esbuild plugin.ts --bundle --platform=node --format=esm "--external:@lockstep/*" --outfile=plugin.js',
  },
  devDependencies: { '@types/node': '^26.0.0', esbuild: '^0.28.2' },
};

const exampleCheck = {
  connection: { address: '127.0.0.1:7070', username: 'admin', password: 'change-me' },
  creation_statements: ['read:orders'],
  broken_statements: ['no-such-right'],
};

/** Returns a tsconfig for editors. The server does not need it to load the plugin. */
function compilerOptions(): JsonObject {
  const source = dirname(dirname(example));
  const resolver = createRequire(example).resolve;
  const typeRoots = (resolver.paths('@types/node') ?? []).map((modules) => join(modules, '@types'));
  return {
    compilerOptions: {
      target: 'es2025',
      lib: ['es2025', 'esnext.disposable', 'esnext.collection'],
      module: 'nodenext',
      strict: true,
      noEmit: true,
      allowImportingTsExtensions: true,
      erasableSyntaxOnly: true,
      typeRoots: ['./node_modules/@types', ...typeRoots.filter((root) => existsSync(join(root, 'node')))],
      types: ['node'],
      paths: {
        '@lockstep/database-plugin': [`${source}/index.ts`],
        '@lockstep/database-plugin/*': [`${source}/*.ts`],
        '@lockstep/contract/*': [`${dirname(resolver('@lockstep/contract/errors'))}/*.ts`],
      },
    },
    files: ['plugin.ts'],
  };
}

/** Runs the conformance checks on the plugin in `folder`, prints the results, and reports whether all passed. */
export async function checkPlugin(folder: string, terminal: Terminal): Promise<boolean> {
  const path = findPluginFile(folder, terminal);
  const sha256 = createHash('sha256').update(readTextFile(path)).digest('hex');
  const file: PluginFile = { name: basename(resolve(folder)), path, sha256 };
  const kind = openPlugin(file, { output: 'inherit' });
  try {
    const subject = loadSubject(kind, join(folder, 'check.json'));
    let failed = 0;
    for (const { name, run } of createConformanceChecks(() => subject)) {
      const reason = await run().then(
        () => undefined,
        (error: unknown) => getErrorMessage(error),
      );
      terminal.print(reason === undefined ? `ok    ${name}\n` : `FAIL  ${name}\n      ${reason}\n`);
      if (reason !== undefined) failed += 1;
    }
    const hint = 'If the system refused a username, set username_template in the connection of check.json.';
    if (failed > 0) terminal.print(`\n${failed} failed\n${hint}\n`);
    else terminal.print(`\nFor each node's configuration:\n"database_plugins": [${JSON.stringify(file)}]\n`);
    return failed === 0;
  } finally {
    await kind.close();
  }
}

/** Returns the path of the plugin in `folder`. Prefers a bundle to its source, and warns if the bundle is older. */
function findPluginFile(folder: string, terminal: Terminal): string {
  const [path = resolve(folder, 'plugin.ts'), ...sources] = ['js', 'mjs', 'cjs', 'ts', 'mts', 'cts']
    .map((extension) => resolve(folder, `plugin.${extension}`))
    .filter((candidate) => existsSync(candidate));
  const newer = sources.find((source) => statSync(source).mtimeMs > statSync(path).mtimeMs);
  if (newer !== undefined)
    terminal.printError(`Warning: checking ${path}, which is older than ${basename(newer)}; run npm run build\n`);
  return path;
}

function loadSubject(kind: PluginDatabaseKind, path: string): ConformanceTestTarget {
  const input = readJsonObject(path);
  const { password, ...fields } = isObject(input['connection']) ? input['connection'] : {};
  const template = fields['username_template'] || kind.usernameTemplate;
  if (typeof template !== 'string') throw createLocalError(`${path}: username_template must be a string`);
  const statements = (name: string): readonly string[] => {
    const list = input[name];
    if (Array.isArray(list)) return list.map(String);
    throw createLocalError(`${path}: ${name} must be a list of statements`);
  };
  return {
    kind,
    details: {
      fields: JSON.parse(JSON.stringify(fields)),
      password: Secret.fromText(typeof password === 'string' ? password : ''),
    },
    creationStatements: statements('creation_statements'),
    brokenStatements: statements('broken_statements'),
    listsAllUsers: true,
    generateUsername: () =>
      renderTemplate(template, {
        fields: { DisplayName: 'plugin', RoleName: 'check' },
        randomString: (length) => generateAlphanumeric(randomBytes, length),
        nowMs: Date.now(),
      }),
  };
}

function readJsonObject(path: string): { readonly [name: string]: unknown } {
  return parseJsonObject(readTextFile(path), path);
}
