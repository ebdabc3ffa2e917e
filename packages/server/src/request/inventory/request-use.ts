import type { IssuedToken } from '@lockstep/auth/token/facts.generated';
import type { EncodedDecision } from '@lockstep/contract/engine';
import type { SecretRevision } from '@lockstep/contract/secret-revision';
import { LockstepError } from '@lockstep/contract/errors';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { runUserAgent } from '@lockstep/service/names';
import type { AdmittedRequest } from '../admitted-request.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getRoutingState } from '../scope.ts';
import type { ObservedUse } from './observed-use.ts';
import type { UseObserver } from './use-recorder.ts';
import { formatSubject } from '../../apply/inventory/keys.ts';
import { findEngine } from '../../apply/mount-engines.ts';

/** The parts of an admitted request that its use consists of. */
export type UsedRequest = Pick<
  AdmittedRequest,
  | 'token'
  | 'caller'
  | 'scope'
  | 'route'
  | 'target'
  | 'capability'
  | 'call'
  | 'fields'
  | 'mountsUnchanged'
  | 'implied'
  | 'engine'
>;

/** Records the use of an engine's route, unless the request needs no capability and leaves nothing to review. */
export function recordRequestUse(
  { uses }: UseObserver,
  { token, caller, scope, route, target, capability, call, fields, mountsUnchanged, implied, engine }: UsedRequest,
  { revision, isMissing = false }: { readonly revision?: SecretRevision | undefined; readonly isMissing?: boolean },
): void {
  if (route.isPublic || token === undefined) return;
  if (route.policyCheck !== 'capability' && (route.exposes === 'nothing' || isMissing)) return;
  const usedSudo = route.needsSudo || caller?.hasUsedSudo === true;
  const address = call.from?.address ?? '';
  if (implied !== undefined) {
    for (const one of implied.allowed) {
      const used = { path: one.path, storedPath: one.path.replace(/\/$/, '') };
      uses.record({ ...one, token, scope, target: used, nowMs: call.now, address, isMissing });
    }
    return;
  }
  const { exposes } = route;
  const roleVersion =
    typeof exposes === 'object' && exposes.findTtlSeconds !== undefined
      ? call.state.version(exposes.prefix + String(fields[exposes.field]))
      : undefined;
  const isRun = revision !== undefined && call.from?.userAgent === runUserAgent && engine.kind === 'kv';
  const detail = isRun ? 'run' : undefined;
  uses.record(
    { token, scope, target, capability, nowMs: call.now, address, usedSudo, isMissing, revision, roleVersion, detail },
    mountsUnchanged.kind === 'unchanged' ? mountsUnchanged.version : undefined,
  );
}

/**
 * Records the failures that count as uses: a 404, on which a client may depend, and a write that may have been applied.
 */
export function recordFailedRequestUse(runtime: UseObserver, admitted: UsedRequest, error: unknown): void {
  if (!(error instanceof LockstepError) || (error.code !== 'not-found' && error.code !== 'outcome-unknown')) return;
  try {
    recordRequestUse(runtime, admitted, { isMissing: error.code === 'not-found' });
  } catch (cause) {
    // The request's own error must reach the client, even if the node can no longer read its state.
    if (!(cause instanceof LockstepError)) throw cause;
  }
}

/** Returns the use of a login's role and credential, or undefined if its auth mount is gone. */
export function describeLoginUse(
  runtime: StateReader,
  { scope, call }: AdmittedRequest,
  { login, builtIn }: Pick<EncodedDecision, 'login' | 'builtIn'>,
  token: IssuedToken,
): ObservedUse | undefined {
  const mount = readMountTable(getRoutingState(runtime, scope.mounts)).byId.get(token.loginMount);
  if (mount === undefined) return undefined;
  const { findSubject } = findEngine({ class: 'auth', kind: mount.kind })?.inventory ?? {};
  const subject = (login?.alias && findSubject?.({ payload: login.payload, alias: login.alias.name })) ?? '';
  return {
    token,
    scope,
    target: { path: `${mount.path}login` },
    capability: 'login',
    nowMs: call.now,
    address: call.from?.address ?? '',
    detail: subject === '' ? login?.credentialAccessor : formatSubject(subject),
    // A login that awaits its second factor does not keep the accessor.
    isMerged: builtIn?.kind === 'validate-mfa' && mount.kind === 'approle',
  };
}
