import { createHash, randomUUID } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { shell, words } from '@lockstep/contract/command-line';
import { LockstepError } from '@lockstep/contract/errors';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import { speaksDatabaseProtocol } from '@lockstep/database-plugin/vault/program-kind';
import type { Backend, BackendPlugin, PluginOperation, PluginResult, SystemView } from '@lockstep/plugin-host/backend';
import { pluginCallTimeoutMs, pluginExecutableBytesMax } from '@lockstep/plugin-host/limits';
import { createMemoryStorage } from '@lockstep/plugin-host/memory-storage';
import { openBackendPlugin } from '@lockstep/plugin-host/open-backend-plugin';
import { createLocalError } from '../../program/failure.ts';
import { formatJson, formatPrintable, formatTable, type OutputFormat } from '../../program/output.ts';
import type { Terminal } from '../../program/terminal.ts';

/** What a binary said about itself. The field names are those of the JSON output. */
type Description = {
  readonly type: 'secret' | 'auth' | 'database';
  readonly version: string;
  readonly paths: readonly string[];
  readonly unauthenticated_paths: readonly string[];
  readonly sudo_paths: readonly string[];
  readonly warnings: readonly string[];
};

/**
 * Starts a Vault or OpenBao plugin binary with an empty storage in memory, and prints what it is and how to mount it.
 *
 * @returns Whether a node could run it.
 */
export async function checkPluginBinary(
  given: Pick<PluginFile, 'path' | 'args' | 'env'>,
  terminal: Terminal,
  format: OutputFormat,
): Promise<boolean> {
  const path = resolve(given.path);
  const content = await readBinary(path);
  const file = { ...given, path, name: basename(path), sha256: createHash('sha256').update(content).digest('hex') };
  const facts = { sha256: file.sha256, sdk: findSdk(content) };
  const described = await describePlugin(file).catch((error: unknown) => {
    if (error instanceof LockstepError) return error;
    throw error;
  });
  if (described instanceof LockstepError) {
    const error = described.hint === undefined ? described.message : `${described.message}: ${described.hint}`;
    if (format === 'json') terminal.print(formatJson({ ok: false, ...facts, error }));
    else terminal.printError(`Error: ${formatPrintable(error)}\n`);
    return false;
  }
  const next = listNextCommands(file, described);
  if (format === 'json') terminal.print(formatJson({ ok: true, ...facts, ...described, next_commands: next }));
  else terminal.print(formatReport(facts, described, next));
  return true;
}

async function readBinary(path: string): Promise<Buffer> {
  const status = await stat(path);
  if (!status.isFile() || status.size > pluginExecutableBytesMax)
    throw createLocalError(`${path} must be a regular file of at most ${pluginExecutableBytesMax} bytes`);
  return await readFile(path).catch(() => {
    throw createLocalError(`cannot read ${path}`);
  });
}

/** Finds the SDK in the list of modules that Go embeds in a binary. */
function findSdk(content: Buffer): string {
  for (const module of ['github.com/openbao/openbao/sdk', 'github.com/hashicorp/vault/sdk']) {
    const start = content.indexOf(`\ndep\t${module}`);
    const entry = start < 0 ? null : /^\ndep\t([!-~]+)\t([!-~]+)/.exec(content.toString('latin1', start, start + 200));
    if (entry !== null) return `${entry[1]} ${entry[2]}`;
  }
  return '';
}

async function describePlugin(file: PluginFile): Promise<Description> {
  const plugin = openBackendPlugin(file);
  try {
    return await describeBackend(plugin, file.name);
  } catch (error) {
    if (!(await speaksDatabaseProtocol(file))) throw error;
    return { type: 'database', version: '', paths: [], unauthenticated_paths: [], sudo_paths: [], warnings: [] };
  } finally {
    await plugin.close();
  }
}

const emptyCluster: SystemView = {
  getLeaseTtls: () => ({ defaultSeconds: 3_600, maxSeconds: 86_400 }),
  getCluster: () => ({ id: 'plugin-check', name: 'plugin-check' }),
  findEntity: async () => undefined,
  listGroups: async () => [],
  generatePassword: () => Promise.reject(new LockstepError('not-found', 'the check has no password policies')),
};

/** Makes the calls that a node makes before a mount is configured. */
async function describeBackend(plugin: BackendPlugin, name: string): Promise<Description> {
  const signal = AbortSignal.timeout(2 * pluginCallTimeoutMs);
  const options = { backendUuid: randomUUID(), config: {}, storage: createMemoryStorage(), system: emptyCluster };
  const backend = await plugin.openBackend(options, signal);
  await backend.initialize(signal);
  const mount = { path: `${name}/`, type: name, accessor: name };
  const send = (operation: PluginOperation): Promise<PluginResult> =>
    backend.handleRequest({ id: randomUUID(), operation, path: '', data: {}, mount }, signal);
  const help = await send('help');
  const periodic = await send('rollback');
  await backend.close();
  const paths = listPaths(help.kind === 'response' ? help.data : undefined);
  return {
    type: backend.type,
    version: backend.version,
    paths,
    unauthenticated_paths: backend.specialPaths.unauthenticated,
    sudo_paths: backend.specialPaths.root,
    warnings: listWarnings(backend, paths, periodic),
  };
}

function listPaths(help: JsonObject | undefined): readonly string[] {
  const paths = getObjectField(getObjectField(help ?? {}, 'openapi') ?? {}, 'paths') ?? {};
  return Object.keys(paths)
    .map((path) => path.replace(/^\//, ''))
    .toSorted();
}

function listWarnings(backend: Backend, paths: readonly string[], periodic: PluginResult): readonly string[] {
  const warnings: string[] = [];
  if (paths.length === 0) warnings.push('the plugin has no OpenAPI document, so the console has no forms for it');
  if (periodic.kind === 'error' && periodic.reason !== 'unsupported')
    warnings.push(`its periodic work fails before it is configured: ${periodic.message}`);
  if (backend.type === 'auth' && backend.specialPaths.unauthenticated.length === 0)
    warnings.push('every path needs a token, so nobody can log in');
  return warnings;
}

function listNextCommands(file: PluginFile, { type, version }: Description): readonly string[] {
  const name = file.name.replace(/^(vault|openbao)-plugin-(secrets|auth|database)-(?=.)/, '');
  // A plugin that is also built into Vault reports a version that the catalog reserves.
  const isVersioned = /^v\d+\.\d+\.\d+[\w.+-]*$/.test(version) && !version.includes('builtin');
  const flags = [
    words`--sha256=${file.sha256}`,
    words`--command=${file.name}`,
    ...(isVersioned ? [words`--version=${version}`] : []),
    ...(file.args ?? []).map((argument) => words`--args=${argument}`),
    ...(file.env ?? []).map((setting) => words`--env=${setting.replace(/=.*/s, '=VALUE')}`),
  ];
  const use = {
    secret: shell`lockstep secrets enable ${name}`,
    auth: shell`lockstep auth enable ${name}`,
    database: shell`lockstep write database/config/NAME plugin_name=${name} …`,
  };
  return [shell`lockstep plugin register ${flags} ${type} ${name}`, use[type]];
}

function formatReport(
  { sha256, sdk }: { readonly sha256: string; readonly sdk: string },
  plugin: Description,
  next: readonly string[],
): string {
  const section = (heading: string, lines: readonly string[]): string =>
    lines.length === 0 ? '' : `\n${heading}\n${lines.map((line) => `  ${formatPrintable(line)}\n`).join('')}`;
  return [
    formatTable([
      ['type', plugin.type],
      ['version', plugin.version || undefined],
      ['sdk', sdk || undefined],
      ['sha256', sha256],
    ]),
    section('Paths:', plugin.paths),
    section('Paths that need no token:', plugin.unauthenticated_paths),
    section('Paths that need sudo:', plugin.sudo_paths),
    section('Warnings:', plugin.warnings),
    section("The plugin runs. Copy it to each node's plugin_directory, and then run:", next),
    plugin.type === 'database'
      ? ''
      : "\nYou can choose another name. A built-in type's name replaces that type for new mounts.\nFor an import, the name must be the type of the source Vault's mount.\n",
  ].join('');
}
