import type { Engine, Route } from '@lockstep/contract/engine';
import { readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { Host } from '../../request/host.ts';
import type { ApiRequest } from '../../request/api-request.ts';
import type { Resolution } from '../../request/pipeline/1-resolve/resolve-request.ts';

/**
 * The engines whose authenticated routes use only the replicated state. An engine that calls `call.keep`, or that
 * otherwise depends on what one node holds in memory, must not be listed.
 */
const statelessEngineKinds: ReadonlySet<string> = new Set([
  'kv',
  'kv-v1',
  'pki',
  'transit',
  'ssh',
  'totp',
  'cubbyhole',
  'token',
]);

/** Returns whether a request may run in a worker. All other requests are relayed to the main thread. */
export function canRunInWorker(host: Host, { token }: ApiRequest, resolution: Resolution): boolean {
  if (token === undefined || resolution.kind !== 'route' || !isWorkerRoute(resolution.mount.engine, resolution.route))
    return false;
  // During a migration, any path or token may belong to the source Vault.
  return readSourceVaultConfig(host.state(clusterMounts.forwarding)) === undefined;
}

export function isWorkerRoute({ kind }: Engine, { isPublic, path }: Route<Uint8Array>): boolean {
  // Public routes share the node's queue for unauthenticated clients. Renewing a token calls its auth method.
  return statelessEngineKinds.has(kind) && !isPublic && !(kind === 'token' && path.startsWith('renew'));
}
