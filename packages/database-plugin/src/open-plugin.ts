import type { PluginFile } from '@lockstep/contract/plugin-file';
import { LockstepError } from '@lockstep/contract/errors';
import type { DatabaseKind } from './database.ts';
import { openScriptPlugin } from './process/script-kind.ts';
import type { PluginOptions } from './process/plugin-process.ts';
import { openVaultPlugin, speaksDatabaseProtocol } from './vault/program-kind.ts';

/** Minimum interval between reports of the same failure of a plugin. Each call can repeat a failed start. */
const pluginFailureReportIntervalMs = 60_000;

/** A database type implemented by a plugin. The owner must call `close` to stop the plugin's processes. */
export interface PluginDatabaseKind extends DatabaseKind {
  readonly close: () => Promise<void>;
}

/**
 * Opens a database plugin. A JavaScript or TypeScript file runs as a script plugin (see `defineDatabasePlugin`), and
 * any other file as a Vault plugin executable. The first call verifies the file's hash and starts the process.
 *
 * @param file - Name, path and expected SHA-256 (hex) of the plugin.
 * @throws {LockstepError} `failed-precondition` if the path is empty because the node has no `plugin_directory`.
 * @example
 * ```ts
 * const kind = openPlugin({ name: 'ledger', path: '/etc/lockstep/ledger.ts', sha256 });
 * try {
 *   await kind.open(details).verify(AbortSignal.timeout(30_000));
 * } finally {
 *   await kind.close();
 * }
 * ```
 */
export function openPlugin(file: PluginFile, options: PluginOptions = {}): PluginDatabaseKind {
  if (file.refusal !== undefined) throw new LockstepError('failed-precondition', file.refusal);
  if (file.path === '')
    throw new LockstepError(
      'failed-precondition',
      `the plugin "${file.name}" is in the catalog, but this node has no plugin_directory in its configuration`,
    );
  const { output = 'ignore' } = options;
  let last = { reason: '', atMs: 0 };
  const onFailure = (reason: string): void => {
    if (reason === last.reason && performance.now() - last.atMs < pluginFailureReportIntervalMs) return;
    last = { reason, atMs: performance.now() };
    options.onFailure?.(reason);
  };
  return isScript(file) ? openScriptPlugin(file, { output, onFailure }) : openVaultPlugin(file, onFailure);
}

/** Reports whether a file is a script plugin, or an executable that starts as a database plugin. */
export async function isDatabasePlugin(file: PluginFile): Promise<boolean> {
  return isScript(file) || (await speaksDatabaseProtocol(file));
}

const isScript = ({ path }: PluginFile): boolean => /\.[cm]?[jt]s$/.test(path);
