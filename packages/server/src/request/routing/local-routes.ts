import type { Engine, EngineRoute } from '@lockstep/contract/engine';
import { readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { ApiRequest } from '../api-request.ts';
import type { Resolution } from '../resolution.ts';
import type { MountRouter } from '../runtime-interfaces.ts';
import { hasPreconditions } from '../preconditions/precondition-headers.ts';

/**
 * Reports whether a request's handler may run before its `Prerequisites` are met. Such a handler uses neither the
 * network nor anything that the node holds in memory, which is what `isWorkerSafe` declares. The calls with which it
 * can still reach another system, such as a signature with an external key, wait for the prerequisites themselves.
 */
export function mayStartEarly(
  runtime: Pick<MountRouter, 'state' | 'features'>,
  request: Pick<ApiRequest, 'wrapTtl' | 'isProbe' | 'operation' | 'headerValues'>,
  resolution: Resolution,
): boolean {
  // A handler that blocks or ends a worker would keep its request line from reaching the main thread.
  if (runtime.features.worker !== undefined) return false;
  // Wrapping stores the reply in a transaction of its own.
  if (resolution.kind !== 'route' || request.wrapTtl !== undefined || request.isProbe === true) return false;
  // A precondition can name the read of any engine.
  if (hasPreconditions(request)) return false;
  const { engine } = resolution.mount;
  if (!isWorkerRoute(engine, resolution.route)) return false;
  if (resolution.route.isPublic && engine.workerSafeLogin?.mainThreadTasks.length !== 0) return false;
  return !isMigrating(runtime);
}

/** Reports whether a route's handler may run in a request worker. */
export function isWorkerRoute(engine: Engine, { path, isPublic, needsMainThread }: EngineRoute): boolean {
  if (needsMainThread) return false;
  return isPublic ? path === 'login' && engine.workerSafeLogin !== undefined : engine.isWorkerSafe === true;
}

/** During a migration, any path or token may belong to the source Vault. */
export function isMigrating(runtime: Pick<MountRouter, 'state'>): boolean {
  return readSourceVaultConfig(runtime.state(clusterMounts.forwarding)) !== undefined;
}
