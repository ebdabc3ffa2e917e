import { shell } from '@lockstep/contract/command-line';
import { parseDuration } from '@lockstep/contract/duration';
import type { Capability } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { withWorkBudgetSync } from '@lockstep/contract/work-budget';
import type { Acl } from '@lockstep/policy/acl';
import { findConstraintViolation } from '@lockstep/policy/constraints';
import type { AclRequestInput } from '@lockstep/policy/acl-request';
import { findEquivalentPathRefusal, listRequiredAclChecks } from '@lockstep/policy/policy-path';
import type { ApiRequest } from '../api-request.ts';
import type { Permissions } from './authenticate.ts';
import { explainOwnerDenial } from './service-policies.ts';
import { OwnerDenialError } from '../service-grants.ts';
import type { Authorizer } from '../runtime-interfaces.ts';
import { rootScope } from '../scope.ts';
import type { CanonicalRequestTarget } from '../resolution.ts';
import { explainTeamDenial } from './team-denials.ts';

/** The capabilities that a request requires, and the caller's ACL. */
export interface AccessCheck {
  readonly acl: Acl;
  readonly now: TimeMs;
  /** The capabilities that allow the request. The caller needs any one of them. */
  readonly anyOf: readonly Capability[];
  readonly needsSudo: boolean;
  /** Path and fields to check against the ACL. */
  readonly target: CanonicalRequestTarget;
  /** False if the route never wraps its response, and so cannot satisfy a rule that requires wrapping. */
  readonly canWrap?: boolean;
  /** Replaces the request's body. No constraint allows an unknown one. */
  readonly data?: ApiRequest['data'] | 'unknown';
}

/**
 * Throws `denied` unless the caller's policies allow the request. The error includes an id for `lockstep policy
 * explain`.
 */
export function requireAllowedByPolicy(runtime: Authorizer, request: ApiRequest, access: AccessCheck): void {
  let isAllowed = false;
  try {
    withWorkBudgetSync(() => checkPolicies(runtime, request, access));
    isAllowed = true;
  } finally {
    runtime.audit.updateCaller(request, { isAllowed, isCreate: access.anyOf.every((name) => name === 'create') });
  }
}

/**
 * Throws `denied` if the caller cannot reach the namespace, or a rule denies the request's path or an equivalent one.
 */
export function requireNotDenied(
  runtime: Authorizer,
  request: ApiRequest,
  { grants }: Permissions,
  { acl, now, anyOf, target }: AccessCheck,
): void {
  const denied = [target, ...(target.equivalentPaths ?? [])]
    .flatMap((one) => listRequiredAclChecks(acl, one))
    .find((check) => check.acl.findEffectiveRule(check.path)?.isDeny === true);
  const isAllowed = grants.length > 0 && denied === undefined;
  runtime.audit.updateCaller(request, { isAllowed });
  if (isAllowed) return;
  const denial = { atMs: now, path: (denied ?? target).path, anyOf, needsSudo: false, broken: '', equivalentPath: '' };
  throw createPolicyDenial(runtime, request, denial);
}

function checkPolicies(runtime: Authorizer, request: ApiRequest, access: AccessCheck): void {
  const { acl, now, anyOf, needsSudo, target } = access;
  const { path } = target;
  const given = getPolicyInput(request, target, access);
  const failed = listRequiredAclChecks(acl, target).find(
    (check) =>
      !anyOf.some((capability) => check.acl.allows(check.path, capability, given)) ||
      (needsSudo && !check.acl.allowsSudo(check.path)),
  );
  const deny = (broken = '', equivalentPath = ''): never => {
    throw createPolicyDenial(runtime, request, { atMs: now, path, anyOf, needsSudo, broken, equivalentPath });
  };
  if (failed === undefined) {
    const refusal = findEquivalentPathRefusal(acl, target, { anyOf, given });
    return refusal === undefined ? undefined : deny(refusal.violation, refusal.path);
  }
  const rule = failed.acl.findEffectiveRule(failed.path);
  const capability = anyOf.find((name) => rule?.capabilities.has(name));
  const broken =
    rule?.constraints === undefined || capability === undefined
      ? undefined
      : findConstraintViolation(rule.constraints, { capability, given });
  deny(broken);
}

export function createPolicyDenial(
  runtime: Authorizer,
  ...[request, denial]: Parameters<Authorizer['audit']['createDenialId']>
): LockstepError {
  const hint = `to see why: ${shell`lockstep policy explain ${runtime.audit.createDenialId(request, denial)}`}`;
  const token = runtime.audit.findCallerToken(request);
  const reason = token && explainOwnerDenial(runtime, token, request.scope ?? rootScope, denial);
  if (reason !== undefined) return new OwnerDenialError(reason, hint);
  const advice = token && explainTeamDenial(runtime, token, request.scope ?? rootScope, denial.path);
  const message = advice === undefined ? 'permission denied' : `permission denied: ${advice}`;
  return new LockstepError('denied', message, { subcode: 'policy', hint });
}

export function getPolicyInput(
  { data: body, wrapTtl, items }: ApiRequest,
  { fields, pathParameters }: CanonicalRequestTarget,
  { canWrap = true, data = body }: Partial<AccessCheck>,
): AclRequestInput {
  // One decision covers all items of a combined request, so it must hold for any parameters.
  if (data === 'unknown' || items !== undefined)
    return { parameters: {}, hasUnknownParameters: true, wrapSeconds: undefined };
  const seconds = wrapTtl === undefined ? 0 : parseDuration('X-Vault-Wrap-TTL', wrapTtl);
  return {
    parameters: data,
    fields,
    pathParameters,
    // For policy checks, a wrapping TTL below one second counts as no wrapping.
    wrapSeconds: canWrap && seconds > 0 ? seconds : undefined,
  };
}
