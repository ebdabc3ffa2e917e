// Every request's token and policies are checked here. The kinds of request differ only in what they skip:
//
// Kind of request       Skips                        Because
// an engine's route     what `policyCheck` says      some handlers authorize each object themselves
// a public route        checks 3 and 4               anyone may call it, so it only identifies the caller
// a service's read      check 1                      a delivery has checked the service's login, and stores no token
// a node's own route    standing access              that rule covers only the credentials of mounts
// a subscription        standing access              it is authorized again when an access grant ends
// a forwarded request   check 4, if it is anonymous  the source Vault receives a login or a public read without a token
//
// "Standing access" is the part of check 4 that refuses temporary access for a credential that would outlast it.
import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import { isClockStepError } from '@lockstep/contract/clock-step';
import type { Capability, LockExemption } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { combineNamespaceAcls } from '@lockstep/policy/namespace-acl';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { ApiRequest } from '../api-request.ts';
import { authenticateRequest, type Principal } from './authenticate.ts';
import { requireAllowedByPolicy, requireNotDenied } from './require-allowed.ts';
import { requireStandingAccess, type UnlinkedKind } from './standing-access.ts';
import type { CanonicalRequestTarget } from '../resolution.ts';
import type { Authorizer } from '../runtime-interfaces.ts';
import { requireAvailableScope, type Scope } from '../scope.ts';
import { createInvalidWrappingTokenError } from '../wrapping/invalid-token-error.ts';

/**
 * Authenticates and authorizes a request. It checks, in this order:
 * 1. the token, if there is one;
 * 2. that the namespace exists and is not locked;
 * 3. that there was a valid token;
 * 4. that the caller's policies allow what the request needs.
 *
 * @param describe - Returns what the request needs. That can depend on the caller: a write to a cubbyhole needs
 *   `create` or `update` according to the caller's own data. It runs between checks 3 and 4.
 * @returns The caller, and the result of `describe`.
 * @throws {LockstepError} `denied` for the token or the policies; otherwise as {@link identifyCaller}.
 */
export function authorizeCaller<Description extends { readonly needs: RequiredAccess }>(
  runtime: Authorizer,
  request: ApiRequest,
  context: CallerContext,
  describe: (principal: Principal) => Description,
): { readonly principal: Principal; readonly described: Description } {
  const principal = identifyCaller(runtime, request, context);
  if (principal === undefined) throw createUnauthenticatedError(request);
  const described = describe(principal);
  requireAccess(runtime, request, { ...context, principal }, described.needs);
  return { principal, described };
}

export interface CallerContext {
  /** The namespace of the request. */
  readonly scope: Scope;
  readonly now: TimeMs;
  /** Why a locked namespace still serves the request. */
  readonly lockExemption?: LockExemption | undefined;
  /** The result of an implied login. It replaces the request's token. */
  readonly principal?: Principal | undefined;
  /** True if a token that expires within a clock step counts as no token, instead of failing the request. */
  readonly ignoresExpiringToken?: boolean;
}

/** What the caller's policies must allow. `Route.policyCheck` describes the three kinds of check. */
export type RequiredAccess =
  | { readonly policyCheck: 'none' }
  | {
      readonly policyCheck: 'capability' | 'deny-only';
      readonly target: CanonicalRequestTarget;
      /** The capabilities that allow the request. The caller needs any one of them. */
      readonly anyOf: readonly Capability[];
      readonly needsSudo: boolean;
      /** False if the response is never wrapped, so the request cannot satisfy a rule that requires wrapping. */
      readonly canWrap: boolean;
      /** Set if the request obtains a credential that would outlast an access grant, and so needs standing access. */
      readonly unlinkedKind?: UnlinkedKind | undefined;
    };

/**
 * Makes the first two checks of {@link authorizeCaller}, for a request that needs no token. It grants nothing.
 *
 * @returns Undefined if the request has no valid token.
 * @throws {LockstepError} `not-found` if the namespace is being deleted; `namespace-locked` if it is locked;
 *   `unavailable` if the token expires within a clock step; `denied` if the caller has too many groups or policies.
 */
export function identifyCaller(
  runtime: Authorizer,
  request: ApiRequest,
  context: CallerContext,
): Principal | undefined {
  const { scope, lockExemption } = context;
  const principal = context.principal ?? authenticate(runtime, request, context);
  if (principal !== undefined && lockExemption === 'revocation') {
    requireAvailableScope(runtime, scope, { ignoresLocksBelow: getTokenNamespace(principal.token) });
    return withoutLockedNamespaces(runtime, principal, scope);
  }
  requireAvailableScope(runtime, scope, { ignoresOwnLock: lockExemption === 'unlock' });
  return principal;
}

function authenticate(runtime: Authorizer, request: ApiRequest, context: CallerContext): Principal | undefined {
  try {
    return authenticateRequest(runtime, request, context.scope, context.now);
  } catch (error) {
    if (context.ignoresExpiringToken === true && isClockStepError(error)) return undefined;
    throw error;
  }
}

/** An intruder may have written the policies and groups of a locked namespace, so they neither allow nor deny. */
function withoutLockedNamespaces(runtime: Authorizer, principal: Principal, scope: Scope): Principal {
  const state = runtime.state(clusterMounts.namespace);
  const lockedAt = principal.grants.findIndex((grant) => readNamespace(state, grant.scope.id)?.lock !== undefined);
  if (lockedAt < 0) return principal;
  const grants = principal.grants.slice(0, lockedAt);
  const layers = grants.map((grant) => ({ acl: grant.acl, namespacePath: grant.scope.path }));
  return { ...principal, grants, acl: combineNamespaceAcls(layers, scope.path) };
}

function requireAccess(
  runtime: Authorizer,
  request: ApiRequest,
  { principal, scope, now }: CallerContext & { readonly principal: Principal },
  needs: RequiredAccess,
): void {
  if (needs.policyCheck === 'none') return;
  const { target, anyOf, needsSudo, canWrap, unlinkedKind } = needs;
  const access = { acl: principal.acl, now, target, anyOf, needsSudo, canWrap };
  if (needs.policyCheck === 'deny-only') return requireNotDenied(runtime, request, principal, access);
  requireAllowedByPolicy(runtime, request, access);
  if (unlinkedKind !== undefined)
    requireStandingAccess(runtime, request, access, { token: principal.token, scope, kind: unlinkedKind });
}

function createUnauthenticatedError({ token, operation, path, data }: ApiRequest): LockstepError {
  if (token === undefined) return new LockstepError('denied', 'missing client token', { subcode: 'missing-token' });
  // For an unwrap, the caller's token is the wrapping token unless the body supplies one.
  const isUnwrap = operation === 'write' && path === 'sys/wrapping/unwrap' && (data['token'] ?? '') === '';
  return isUnwrap ? createInvalidWrappingTokenError() : new LockstepError('denied', 'permission denied');
}
