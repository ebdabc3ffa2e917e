import { hostname } from 'node:os';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import { isJsonObject } from '@lockstep/contract/json';
import { listConfiguredAddresses } from '../debug/local-files.ts';
import { createLocalError } from '../../program/failure.ts';
import { readClusterFileNodes, readNodeConfigFromClusterFile, readSettingsForHost } from './node-from-file.ts';

/** Reads a node configuration in JSON or YAML, without validating its settings. Throws a local `CliError`. */
export async function readNodeConfigFile(file: string): Promise<JsonObject> {
  const { readConfigFile } = await import('@lockstep/server/node/config/config-file');
  try {
    const config = readConfigFile(file);
    if (isJsonObject(config)) return config;
  } catch (error) {
    throw error instanceof LockstepError ? createLocalError(error.message) : error;
  }
  throw createLocalError(`${file} is not a valid configuration: it must be an object`);
}

/** What a diagnostic command knows from `--config` or `-f`. */
export interface LocalFiles {
  /** This machine's node configuration, and the file that it comes from. */
  readonly node: { readonly file: string; readonly config: JsonObject } | undefined;
  /** The API addresses of the nodes in the file. */
  readonly addresses: readonly string[];
}

/**
 * Reads the node configuration `config` or the cluster file `file`.
 * Warns if the cluster file does not list this machine.
 *
 * @param options.nameOption - The command's option for `nodeName`, for messages.
 */
export async function readLocalFiles(
  options: { readonly [name in 'config' | 'file' | 'nodeName']: string | undefined } & { readonly nameOption: string },
  warn: (text: string) => void,
): Promise<LocalFiles> {
  const { config, file, nodeName, nameOption } = options;
  const describe = (source: string, content: JsonObject): LocalFiles => ({
    node: { file: source, config: content },
    addresses: listConfiguredAddresses(content),
  });
  if (config !== undefined) return describe(config, await readNodeConfigFile(config));
  if (file === undefined) {
    if (nodeName !== undefined) throw createLocalError(`${nameOption} needs a cluster file: add -f`);
    return { node: undefined, addresses: [] };
  }
  const { addresses, hasHost } = readClusterFileNodes(file, hostname());
  if (nodeName !== undefined || hasHost)
    return describe(file, readNodeConfigFromClusterFile(file, nodeName, hostname()));
  warn(
    `${file} has no entry for hostname ${hostname()}, so no local files were checked. On a node, add ${nameOption}.\n`,
  );
  return { node: undefined, addresses };
}

/** Returns the settings that configure the seals, from a node configuration or a cluster file. */
export async function readSealSettings(file: string): Promise<JsonObject> {
  const { isClusterFile } = await import('@lockstep/server/node/config/config-file');
  const settings = isClusterFile(file) ? readSettingsForHost(file, hostname()) : await readNodeConfigFile(file);
  return Object.fromEntries(
    Object.entries(settings).filter(([key]) => ['dev', 'seal', 'pkcs11_environment'].includes(key)),
  );
}
