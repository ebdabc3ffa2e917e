// The effects of changes on what owners grant their services. See `request/services/review-grant.ts`.
import { readAlias, readEntity } from '@lockstep/auth/identity/read-identity';
import { formatMetadataAlias } from '@lockstep/auth/roles/role-name';
import { getEffectiveCapabilities } from '@lockstep/policy/policy-path';
import { getHostGroupRoleName, getServiceRoleName, servicePolicyPrefix } from '@lockstep/service/names';
import { readOwnerRecord } from '../../../../apply/services/records.ts';
import type { AccessEdge } from '../../../../request/access-edges.ts';
import type { PermissionSource } from '../../../../request/authorize/authenticate.ts';
import { isServicePolicyName } from '../../../../request/authorize/service-policies.ts';
import { findLostRule, type ServiceGrant } from '../../../../request/service-grants.ts';
import { formatOwnerRecord } from '../../../../request/services/owner-records.ts';
import type { ReportContext } from './context.ts';
import { type Loss, resolveUseTarget } from './evaluate-use.ts';
import type { Effect, Plan } from './plan.ts';
import { type Caller, listHostIds, type Use } from './recorded-uses.ts';
import type { Change } from './simulate-change.ts';
import { resolveAccess } from './subjects.ts';

/** Returns why a use of a service fails in the state `after`, if the cause is that its owner no longer grants it. */
export function findOwnerLoss(context: ReportContext, after: PermissionSource, use: Use): Loss | undefined {
  const { caller, scope, capability } = use;
  const name = caller.policies.find(isServicePolicyName)?.slice(servicePolicyPrefix.length);
  if (name === undefined || scope.id !== caller.scope.id) return undefined;
  const findReason = (source: PermissionSource): string | undefined => {
    const grant = source.acls.services.find(source, scope, name);
    if (grant === undefined) return undefined;
    const isOwnLogin = caller.role?.path.endsWith(`/${getServiceRoleName(name)}`) === true;
    const ofPlace = isOwnLogin ? (grant.stopReason ?? findGroupLoss(context, grant, caller)) : undefined;
    if (ofPlace !== undefined || capability === 'login') return ofPlace;
    const target = resolveUseTarget(context, use);
    const reason = findLostRule(grant, target.path, [capability])?.reason;
    const acl = reason === undefined ? undefined : resolveAccess(source, caller, scope)?.acl;
    return acl !== undefined && getEffectiveCapabilities(acl, target).includes(capability) ? undefined : reason;
  };
  const reason = findReason(after);
  if (reason === undefined || findReason(context.current) !== undefined) return undefined;
  // The next step of a denial does not apply to a change that has not been made.
  return { isCertain: true, reason: reason.split('; ')[0] ?? reason };
}

/** A caller without a host stands for the service in all its groups. */
function findGroupLoss({ runtime }: ReportContext, { lostGroups }: ServiceGrant, caller: Caller): string | undefined {
  const state = runtime.state(caller.scope.mounts.identity);
  const host = readEntity(state, listHostIds(caller).at(-1) ?? '');
  const aliases = host?.aliasIds.flatMap((id) => readAlias(state, id)?.name ?? []);
  return lostGroups.find(({ name }) => {
    const prefix = formatMetadataAlias(getHostGroupRoleName(name), '');
    return aliases?.some((alias) => alias.startsWith(prefix)) ?? true;
  })?.reason;
}

/** Adds the unchanged fields to a partial change of an owner record, because its route replaces the whole record. */
export function completeOwnerChange({ overlay }: Plan, change: Change): Change {
  const [, name] = /^sys\/service-owners\/([^/]+)$/.exec(change.path) ?? [];
  if (name === undefined || change.operation === 'delete' || change.isWholeBody === true) return change;
  const record = readOwnerRecord(overlay.read(change.scope.mounts.service), name);
  return record === undefined ? change : { ...change, fields: { ...formatOwnerRecord(record), ...change.fields } };
}

/** Returns the effect of a change of the PKI role that a service names. The role may no longer allow its names. */
export function findNamedRoleEffect({ objects }: Plan, edge: AccessEdge): Effect | undefined {
  const { from, to, capability, followsMount } = edge;
  const isNamedRole = from.kind === 'service' && capability === undefined && followsMount !== true;
  return isNamedRole ? objects.get(to.scope.path + to.name) : undefined;
}
