import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join, resolve } from 'node:path';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { isObject } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/client/client';
import { Secret } from '@lockstep/contract/secret';
import { type ConformanceSubject, createConformanceChecks } from '@lockstep/database-plugin/conformance';
import { openPlugin, type PluginDatabaseKind } from '@lockstep/database-plugin/open-plugin';
import type { Command } from 'commander';
import { command } from '../command.ts';
import { localErrorExitCode, createLocalError } from '../failure.ts';
import { formatJson } from '../output.ts';
import type { Terminal } from '../terminal.ts';

/** Builds the `lockstep plugin` command, which creates and tests database plugins without a server. */
export function buildPluginCommand(terminal: Terminal, exitWith: (code: number) => void): Command {
  const plugin = command('plugin', 'create and test database plugins', [
    'lockstep plugin new ledger',
    'lockstep plugin check ledger',
  ]);
  plugin.addCommand(
    command('new', 'create a directory with a working plugin to adapt to your system', [])
      .argument('<folder>')
      .action((folder: string) => terminal.print(scaffoldPlugin(folder))),
  );
  plugin.addCommand(
    command('check', 'run the database conformance tests on a plugin, against the system in check.json', [])
      .argument('<folder>')
      .action(async (folder: string) => {
        const passes = await check(folder, terminal);
        if (!passes) exitWith(localErrorExitCode);
      }),
  );
  return plugin;
}

/** Path of the example plugin's TypeScript source, which is next to the compiled file in an installed package. */
const example = createRequire(import.meta.url)
  .resolve('@lockstep/database-plugin/example/ledger')
  .replace(/\.js$/, '.ts');

function scaffoldPlugin(folder: string): string {
  if (existsSync(folder)) throw createLocalError(`${folder} already exists`);
  mkdirSync(folder, { recursive: true });
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  write('plugin.ts', readFileSync(example, 'utf8'));
  write('check.json', formatJson(exampleCheck));
  write('tsconfig.json', formatJson(compilerOptions()));
  return `${folder}/plugin.ts    an example plugin to adapt to your system\n${folder}/check.json   the address and administrator credentials of a test system\n\nThen: lockstep plugin check ${folder}\n`;
}

const exampleCheck = {
  connection: { address: '127.0.0.1:7070', username: 'admin', password: 'change-me' },
  creation_statements: ['read:orders'],
  broken_statements: ['no-such-right'],
};

/** Returns a tsconfig for editors. The server does not need it to load the plugin. */
function compilerOptions(): JsonObject {
  const source = dirname(dirname(example));
  const packages = dirname(dirname(source));
  return {
    compilerOptions: {
      target: 'es2024',
      lib: ['es2024', 'esnext.disposable', 'esnext.collection'],
      module: 'nodenext',
      strict: true,
      noEmit: true,
      allowImportingTsExtensions: true,
      erasableSyntaxOnly: true,
      typeRoots: [join(dirname(packages), 'node_modules', '@types')],
      types: ['node'],
      paths: {
        '@lockstep/database-plugin/*': [`${source}/*.ts`],
        '@lockstep/contract/*': [`${packages}/contract/src/*.ts`],
      },
    },
    files: ['plugin.ts'],
  };
}

async function check(folder: string, terminal: Terminal): Promise<boolean> {
  const path = resolve(folder, 'plugin.ts');
  const sha256 = createHash('sha256').update(read(path)).digest('hex');
  const file: PluginFile = { name: basename(resolve(folder)), path, sha256 };
  const kind = openPlugin(file, 'inherit');
  try {
    const subject = loadSubject(kind, join(folder, 'check.json'));
    let failed = 0;
    for (const { name, run } of createConformanceChecks(() => subject)) {
      const reason = await run().then(
        () => undefined,
        (error: unknown) => (error instanceof Error ? error.message : String(error)),
      );
      terminal.print(reason === undefined ? `ok    ${name}\n` : `FAIL  ${name}\n      ${reason}\n`);
      if (reason !== undefined) failed += 1;
    }
    if (failed > 0) terminal.print(`\n${failed} failed\n`);
    else terminal.print(`\nFor each node's configuration:\n"database_plugins": [${JSON.stringify(file)}]\n`);
    return failed === 0;
  } finally {
    await kind.close();
  }
}

function loadSubject(kind: PluginDatabaseKind, path: string): ConformanceSubject {
  const input = readJsonObject(path);
  const { password, ...fields } = isObject(input['connection']) ? input['connection'] : {};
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
    generateUsername: () => `v-${generateAlphanumeric(randomBytes, 20)}`,
  };
}

function readJsonObject(path: string): { readonly [name: string]: unknown } {
  const text = read(path);
  try {
    const input: unknown = JSON.parse(text);
    if (isObject(input)) return input;
  } catch (cause) {
    throw createLocalError(`${path}: ${cause instanceof Error ? cause.message : String(cause)}`);
  }
  throw createLocalError(`${path}: must be an object`);
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    throw createLocalError(`cannot read ${path}`);
  }
}
