import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import type { ApiRequest } from '../../request/api-request.ts';
import { findValidToken } from '../../request/authorize/authenticate.ts';
import type { MountRouter, TokenVerifier } from '../../request/runtime-interfaces.ts';
import { isMigrating, isWorkerRoute } from '../../request/routing/local-routes.ts';
import { findMountedEngine } from '../../request/routing/resolve-mount.ts';
import type { Resolution } from '../../request/resolution.ts';
import { hasPreconditions } from '../../request/preconditions/precondition-headers.ts';

/** Returns whether a request may run in a worker. All other requests are relayed to the main thread. */
export function canRunInWorker(
  runtime: TokenVerifier & MountRouter,
  request: ApiRequest,
  resolution: Resolution,
  nowMs: number,
): boolean {
  if (resolution.kind !== 'route') return false;
  const { mount, route } = resolution;
  const { token } = request;
  // A precondition can name the read of any engine.
  if (hasPreconditions(request)) return false;
  if (!isWorkerRoute(mount.engine, route) || (token === undefined && !route.isPublic)) return false;
  if (isMigrating(runtime)) return false;
  const isRenewal = mount.engine === runtime.tokenEngine && route.path === 'renew-self';
  return !isRenewal || (token !== undefined && canRenewInWorker(runtime, token, nowMs));
}

export function createMountChangedError(): LockstepError {
  return new LockstepError('contended', 'the mount changed under this request; nothing was changed, try again');
}

/** A renewal calls the auth method that issued the token, which never changes. */
function canRenewInWorker(runtime: TokenVerifier, presented: Secret, nowMs: number): boolean {
  const token = findValidToken(runtime, presented, nowMs);
  if (token === undefined) return false;
  if (token.loginMount === '') return true;
  const system = runtime.state(getNamespaceMounts(getTokenNamespace(token)).system);
  return findMountedEngine(system, token.loginMount)?.engine.workerSafeLogin !== undefined;
}
