import type { Engine, Route } from '@lockstep/contract/engine';
import { readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../request/host-interfaces.ts';
import type { ApiRequest } from '../../request/api-request.ts';
import type { Resolution } from '../../request/pipeline/1-resolve/resolve-request.ts';

/** Returns whether a request may run in a worker. All other requests are relayed to the main thread. */
export function canRunInWorker(host: StateReader, { token }: ApiRequest, resolution: Resolution): boolean {
  if (token === undefined || resolution.kind !== 'route' || !isWorkerRoute(resolution.mount.engine, resolution.route))
    return false;
  // During a migration, any path or token may belong to the source Vault.
  return readSourceVaultConfig(host.state(clusterMounts.forwarding)) === undefined;
}

export function isWorkerRoute({ isWorkerSafe }: Engine, { isPublic, needsMainThread }: Route<Uint8Array>): boolean {
  // Public routes share the node's queue for unauthenticated clients.
  return isWorkerSafe === true && !isPublic && !needsMainThread;
}
