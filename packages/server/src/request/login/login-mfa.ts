import { type IdentityFact, identityFacts } from '@lockstep/auth/identity/facts.generated';
import { checkMfaPasscodes } from '@lockstep/auth/identity/mfa/check-passcodes';
import type { MfaConstraint } from '@lockstep/auth/identity/mfa/constraints';
import type { MfaEngineRuntime } from '@lockstep/auth/identity/mfa/mfa-runtime';
import { mfaHeader, parseMfaHeader } from '@lockstep/auth/identity/mfa/parse-passcodes';
import type { ResolvedLoginEntity } from '@lockstep/auth/identity/log-in-entity';
import { derivePlaceholderEntityId, mfaRequiredWarning, suspendLogin } from '@lockstep/auth/identity/mfa/pending-login';
import { readMfaSecrets, readPendingLogin } from '@lockstep/auth/identity/mfa/records';
import type { Identity } from '@lockstep/auth/identity/read-identity';
import type { LoginToken } from '@lockstep/auth/token/issue-login';
import type { Call, LoginGrant, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import type { MfaPasscodes, MfaValidation } from '@lockstep/contract/login-mfa';
import { getMountType } from '@lockstep/engine-system/mount-plugin';
import { getMountClass, findMountById, readMountTable } from '@lockstep/engine-system/mount-table';
import { appendIdentityLinks } from '@lockstep/auth/token/links';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import { requireSameAcrossStep } from '@lockstep/contract/clock-step';
import type { FactRecord } from '../../apply/transaction.ts';
import type { ApiRequest } from '../api-request.ts';
import { deferLoginChanges, type MethodCompletion, removeOutdatedPendingLogins } from './deferred-login.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getCallScope } from '../scope.ts';
import { readMfaConfigs, readMfaConstraints } from './mfa-constraints.ts';

/** The auth mount, path and client address of a login. For `sys/mfa/validate`, these are of the first phase. */
export interface LoginOrigin {
  readonly mount: MountView;
  readonly path: string;
  readonly address: string;
}

/** A login that its auth method has accepted. */
export interface AcceptedLogin {
  readonly request: ApiRequest;
  readonly call: Call;
  readonly grant: LoginGrant;
  readonly completion: MethodCompletion;
  readonly origin: LoginOrigin;
  readonly entity: ResolvedLoginEntity;
  /** The identity after this login has updated its group memberships. */
  readonly identity: Identity | undefined;
  readonly validation: MfaValidation | undefined;
  /** True if the request replaces the token of an earlier one with the same idempotency key. */
  readonly isRetry: boolean;
}

/** The outcome of the MFA check. Its facts are the pending login, or else the used and the wrong codes. */
export type MfaOutcome = {
  readonly facts: readonly FactRecord[];
} & (
  | { readonly kind: 'allowed'; readonly isEnforced: boolean; readonly warnings: readonly string[] }
  | { readonly kind: 'pending'; readonly response: LoginToken }
  | { readonly kind: 'denied'; readonly refusal: LockstepError }
);

/**
 * Decides whether a login gets its token now, must present a second factor, or is denied. Every login of every auth
 * method passes through this function.
 *
 * Call it after all other checks. An error that is thrown only for a correct passcode would reveal that the passcode is
 * correct, without the commit that limits concurrent guesses.
 */
export function checkLoginMfa(
  runtime: StateReader,
  login: AcceptedLogin,
  constraints: readonly MfaConstraint[],
): MfaOutcome {
  const { call, origin, identity, validation } = login;
  const passcodes = validation?.passcodes ?? parseMfaHeader(login.request.headerValues?.(mfaHeader) ?? []);
  const { mounts } = getCallScope(call);
  if (constraints.length === 0) {
    if (validation !== undefined)
      throw new LockstepError('failed-precondition', 'the login enforcements have changed; log in again');
    const warnings = passcodes === undefined ? [] : ['Found MFA header but failed to find MFA Enforcement Config'];
    return { kind: 'allowed', isEnforced: false, facts: [], warnings };
  }
  if (identity === undefined)
    throw new LoginFailedError('denied', 'permission denied', 'MFA is required, but the login has no entity');
  const entityId = identity.entity.id;
  const outcome =
    passcodes === undefined
      ? suspend(runtime, login, constraints)
      : checkPasscodes(runtime, login, { entityId, constraints, passcodes });
  if (validation !== undefined) return outcome;
  const removals = removeOutdatedPendingLogins(runtime.state(mounts.identity), origin.mount, login);
  return { ...outcome, facts: [...toIdentityRecords(call, removals), ...outcome.facts] };
}

/** Returns the constraints for {@link checkLoginMfa}. */
export function listLoginConstraints(
  runtime: StateReader,
  call: Call,
  { origin: { mount }, identity }: Pick<AcceptedLogin, 'origin' | 'identity'>,
): readonly MfaConstraint[] {
  const scope = getCallScope(call);
  const entry = findMountById(runtime.state(scope.mounts.system), mount.id);
  const mountType = entry === undefined ? '' : getMountType(entry);
  return readMfaConstraints(runtime, scope, { mountAccessor: mount.accessor, mountType, identity });
}

function suspend(runtime: StateReader, login: AcceptedLogin, constraints: readonly MfaConstraint[]): MfaOutcome {
  const { call, grant, entity } = login;
  const { mount, path, address } = login.origin;
  const entityId = entity.isNew ? derivePlaceholderEntityId(mount.accessor, grant.alias?.name ?? '') : entity.entityId;
  const deferred = deferLoginChanges(runtime.state(getCallScope(call).mounts.identity), login);
  const identity = { mount, alias: grant.alias, entityId: '' };
  const links = grant.provenance ? appendIdentityLinks(grant.provenance, identity, getLogTimeMs(call)) : [];
  const { fact, auth } = suspendLogin(
    call,
    grant,
    { entityId, mountId: mount.id, path, address, deferred, links },
    constraints,
  );
  const response = { record: undefined, auth, warnings: [mfaRequiredWarning] };
  return { kind: 'pending', facts: toIdentityRecords(call, [fact]), response };
}

function checkPasscodes(
  runtime: StateReader,
  { call, validation, isRetry }: AcceptedLogin,
  {
    entityId,
    constraints,
    passcodes,
  }: { readonly entityId: string; readonly constraints: readonly MfaConstraint[]; readonly passcodes: MfaPasscodes },
): MfaOutcome {
  const mount = getCallScope(call).mounts.identity;
  const secrets = readMfaSecrets(runtime.state(mount), entityId);
  // The refusal counts as no attempt, so it must not depend on the passcode.
  for (const { periodSeconds } of secrets) requireSameAcrossStep(call, (ms) => Math.floor(ms / 1_000 / periodSeconds));
  const rollbackMs = Math.max(runtime.rollback.timeMs, runtime.time.rewinds.at(-1)?.toMs ?? 0);
  const { facts, failure } = checkMfaPasscodes(constraints, {
    passcodes,
    secrets,
    nowMs: call.now,
    rollbackMs,
    isRetry,
  });
  if (failure !== undefined) {
    const refusal = new LockstepError('denied', validation === undefined ? `permission denied: ${failure}` : failure);
    return { kind: 'denied', facts: toIdentityRecords(call, facts), refusal };
  }
  return { kind: 'allowed', isEnforced: true, facts: toIdentityRecords(call, facts), warnings: [] };
}

/**
 * Returns the facts with which an idempotent retry replaces the pending login of the earlier request.
 *
 * @param results - The earlier request's apply results.
 * @throws {LockstepError} `failed-precondition` if that login is no longer pending. A retry gets back the use of a
 * single-use credential, so it could otherwise obtain a second token.
 */
export function replacePendingLogin(
  runtime: StateReader,
  call: Call,
  results: readonly (JsonObject | undefined)[],
): readonly FactRecord[] {
  const id = results.map((result) => result?.['pendingLoginId']).find((value) => typeof value === 'string');
  if (id === undefined) return [];
  const mount = getCallScope(call).mounts.identity;
  if (readPendingLogin(runtime.state(mount), id)?.isCompleted !== false)
    throw new LockstepError(
      'failed-precondition',
      'the login under this idempotency key was validated or has expired; use a new key',
    );
  return toIdentityRecords(call, [{ type: 'pendingLoginRemoved', id }]);
}

/** Creates the node services that the routes of `identity/mfa/` depend on. */
export function createMfaEngineRuntime(runtime: StateReader): MfaEngineRuntime {
  return {
    readConfigs: (call) => readMfaConfigs(runtime, getCallScope(call)),
    hasAuthType: (call, type) =>
      type === 'token' ||
      readMountTable(runtime.state(getCallScope(call).mounts.system)).mounts.some(
        (mount) => getMountClass(mount) === 'auth' && getMountType(mount) === type,
      ),
  };
}

/** Returns the records of facts for the identity mount of the call's namespace. */
export function toIdentityRecords(call: Call, facts: readonly IdentityFact[]): readonly FactRecord[] {
  const mount = getCallScope(call).mounts.identity;
  return facts.map((fact) => ({ mount, factVersion: call.factVersion, fact: identityFacts.encode(fact) }));
}
