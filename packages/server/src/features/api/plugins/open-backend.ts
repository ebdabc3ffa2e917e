import { randomUUID } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { Backend, BackendOptions } from '@lockstep/plugin-host/backend';
import { pluginStartTimeoutMs } from '@lockstep/plugin-host/limits';
import type { BackendSettings } from './instance-calls.ts';

/** Maximum total length of a plugin's special paths. Every request to the mount is compared with them. */
const specialPathsLengthMax = 8_192;

/** A backend in a process of its own, so that a plugin that crashes or hangs harms only one mount. */
export interface BackendProcess {
  readonly backend: Backend;
  /** Never rejects. */
  readonly stop: () => Promise<void>;
}

/**
 * Starts a plugin's process, and creates a backend in it.
 *
 * @throws {LockstepError} If the plugin does not start, or is not of the mount's class.
 */
export async function startBackend(
  file: PluginFile,
  settings: BackendSettings,
  options: Omit<BackendOptions, 'config'>,
  stopping: AbortSignal,
): Promise<BackendProcess> {
  const { openBackendPlugin } = await import('@lockstep/plugin-host/open-backend-plugin');
  const plugin = openBackendPlugin(file);
  const { name, version } = settings.plugin;
  const config = { ...settings.options, plugin_name: name, plugin_type: settings.class, plugin_version: version };
  try {
    const signal = AbortSignal.any([stopping, AbortSignal.timeout(pluginStartTimeoutMs)]);
    const backend = await plugin.openBackend({ ...options, config }, signal);
    if (backend.type !== settings.class)
      throw new LockstepError(
        'failed-precondition',
        `the plugin "${name}" is of type ${backend.type}, not ${settings.class}`,
      );
    if (JSON.stringify(backend.specialPaths).length > specialPathsLengthMax)
      throw new LockstepError('failed-precondition', `the plugin "${name}" declares too many special paths`);
    return { backend, stop: () => backend.close().then(() => plugin.close()) };
  } catch (error) {
    await plugin.close();
    throw error;
  }
}

const discard = async (): Promise<undefined> => undefined;
export const emptyStorage: BackendOptions['storage'] = {
  get: discard,
  put: discard,
  delete: discard,
  list: async () => [],
};

/** Checks that a plugin starts. It gets an empty storage and is not initialized, so it has nothing to act on. */
export async function tryBackend(
  file: PluginFile,
  settings: BackendSettings,
  system: BackendOptions['system'],
  stopping: AbortSignal,
): Promise<void> {
  const { stop } = await startBackend(
    file,
    settings,
    { backendUuid: randomUUID(), storage: emptyStorage, system },
    stopping,
  );
  await stop();
}
