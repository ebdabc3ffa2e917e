import type { Engine, Route } from '@lockstep/contract/engine';
import { readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { Host } from '../../request/host.ts';
import { resolveMount } from '../../request/resolve-mount.ts';
import type { ScopedRequest } from '../../request/scope.ts';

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
export function canRunInWorker(host: Host, { operation, path, token, scope }: ScopedRequest): boolean {
  if (token === undefined) return false;
  const mount = resolveMount(host, scope, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  if (mount === undefined || found?.kind !== 'found' || !isWorkerRoute(mount.engine, found.match.route)) return false;
  // During a migration, any path or token may belong to the source Vault.
  return readSourceVaultConfig(host.state(clusterMounts.forwarding)) === undefined;
}

export function isWorkerRoute({ kind }: Engine, { isPublic, path }: Route<Uint8Array>): boolean {
  // Public routes share the node's queue for unauthenticated clients. Renewing a token calls its auth method.
  return statelessEngineKinds.has(kind) && !isPublic && !(kind === 'token' && path.startsWith('renew'));
}
