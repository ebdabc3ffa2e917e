import { findTokenByAccessor } from '@lockstep/auth/token/lookup';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { explainAccess } from '@lockstep/policy/explain';
import { emptyIdentity } from '@lockstep/contract/identity-template';
import { readPolicies } from '@lockstep/policy/read-policy';
import { clusterMounts } from '@lockstep/storage/mounts';
import { toTemplateIdentity } from './caller-acl.ts';
import { resolveTokenPermissions } from './authenticate.ts';
import type { Host } from './host.ts';
import { canonicalizePath } from './canonicalize.ts';
import { rootScope } from './scope.ts';

/** Explains the denial with the given id by re-evaluating the request against the current policies. */
export function explainDenial(host: Host, id: string, call: Pick<Call, 'now'>): JsonObject {
  const denial = host.audit.denials.open(id);
  // Without the original path, an explanation would be misleading.
  if (denial.path === '')
    throw new LockstepError('failed-precondition', 'the path was too long to be stored in this id; see the audit log');
  const token = findTokenByAccessor(host.state(clusterMounts.token), denial.accessor, call.now);
  const permissions = token === undefined ? undefined : resolveTokenPermissions(host, token);
  const isEntityInvalid = token !== undefined && permissions === undefined;
  const names = permissions?.policies ?? denial.policies;
  const identity = permissions?.identity === undefined ? emptyIdentity : toTemplateIdentity(permissions.identity);
  const policies = readPolicies(host.state(rootScope.mounts.policy), names);
  const existing = new Set(policies.map(({ name }) => name));
  const { canonicalPath } = canonicalizePath(host, denial.path);
  const found = explainAccess(
    { ...denial, canonicalPath, given: undefined, brokenThen: denial.broken },
    { policies, identity },
  );
  return {
    allowed_now: found.isAllowed && !isEntityInvalid,
    reason: isEntityInvalid ? 'the entity of this token is deleted or disabled' : found.reason,
    path: denial.path,
    needed_capabilities: [...denial.anyOf, ...(denial.needsSudo ? ['sudo'] : [])],
    missing_capabilities: found.missing,
    matched_rules: found.matched.map((rule) => ({ ...rule })),
    suggested_rule: found.suggestion ?? '',
    refused_at: new Date(denial.atMs).toISOString(),
    accessor: denial.accessor,
    display_name: denial.displayName,
    policies: names,
    missing_policies: names.filter((name) => !existing.has(name)),
    token_is_alive: token !== undefined,
  };
}
