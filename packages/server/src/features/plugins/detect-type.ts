import { randomUUID } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { PluginFile } from '@lockstep/contract/plugin-file';
import type { SystemView } from '@lockstep/plugin-host/backend';
import { pluginStartTimeoutMs } from '@lockstep/plugin-host/limits';
import { emptyStorage } from './open-backend.ts';

/**
 * Starts a secret or auth plugin on this node to learn its type. It gets an empty storage and is not initialized, so it has nothing to act on.
 *
 * @throws {LockstepError} `failed-precondition` if it does not start.
 */
export async function detectBackendType(
  file: PluginFile,
  system: SystemView,
  stopping: AbortSignal,
): Promise<'auth' | 'secret'> {
  const { openBackendPlugin } = await import('@lockstep/plugin-host/open-backend-plugin');
  const plugin = openBackendPlugin(file);
  try {
    const signal = AbortSignal.any([stopping, AbortSignal.timeout(pluginStartTimeoutMs)]);
    const backend = await plugin.openBackend(
      { backendUuid: randomUUID(), config: {}, storage: emptyStorage, system },
      signal,
    );
    await backend.close();
    return backend.type;
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    const advice = `register it at sys/plugins/catalog/TYPE/${file.name}`;
    throw new LockstepError('failed-precondition', `cannot detect the type, because ${cause.message}; ${advice}`, {
      cause,
    });
  } finally {
    await plugin.close();
  }
}
