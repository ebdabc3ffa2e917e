// Repeats the owner's part of the checks of a service's write. The result is the service's *grant*. Nothing stores it,
// so it applies to services of every release, and a service works again when the access returns.
//
// - If the owner lacks a path or has it only with constraints, or a named PKI role refuses the names, the derived
//   policy applies without that rule.
// - If an owner record does not list one of several host groups, the tokens, logins and SVIDs of that group are
//   refused.
// - If an owner record does not list the place, or the owner is gone or has lost the records of the service's last
//   write, all tokens, logins and SVIDs are refused, and the derived policy has no rules.
// - If an owner record has `token_bound_cidrs`, a request from another address is refused.
//
// A rule is removed and not denied, so what an administrator gives to the service's entity remains. A derived policy
// does not count among an owner's, because a service could then keep its own access. An impact report runs the same
// review on its overlay.
import { LockstepError } from '@lockstep/contract/errors';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { Acl } from '@lockstep/policy/acl';
import type { CompiledPolicy } from '@lockstep/policy/compile';
import { readPolicy } from '@lockstep/policy/read-policy';
import type { Rule } from '@lockstep/policy/rule';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { ServiceDefinition, ServicePlace } from '@lockstep/reports/service-reports';
import { findNeedObstacle } from '@lockstep/service/allows-need';
import { getOwnerRecordPath, getServicePolicyName, getServiceRoleName } from '@lockstep/service/names';
import { type CertificateNeed, type DelegatedAccess, resolveNeeds } from '@lockstep/service/needs';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { isServiceOwnPath } from '@lockstep/service/policy-rules';
import { ServiceError } from '@lockstep/service/service-error';
import type { ServiceRecord } from '../../apply/services/facts.generated.ts';
import type { PermissionSource } from '../authorize/authenticate.ts';
import { AclCache } from '../caller-acl.ts';
import { createMountFinder } from '../routing/mount-finder.ts';
import type { Scope } from '../scope.ts';
import type { LostRule, ServiceGrant } from '../service-grants.ts';
import { findNameViolation } from './certificate-names.ts';
import { describeGrantor, describeObstacle, findGroupAcl, resolveTarget } from './owner-access.ts';
import { allowsPlace, listDelegatingRecords, listOwnerRecords, resolveOwnerName } from './owner-records.ts';
import { deriveServicePrincipal } from './service-links.ts';

/** Creates a cache whose grants of services come from the review in this file. */
export function createAclCache(): AclCache {
  const acls: AclCache = new AclCache(({ state }, scope, service) => reviewGrant({ state, acls }, scope, service));
  return acls;
}

interface Review {
  readonly source: PermissionSource;
  readonly scope: Scope;
  readonly service: ServiceRecord;
  readonly definition: ServiceDefinition;
  /** The owner's current name. */
  readonly owner: string;
}

function reviewGrant(source: PermissionSource, scope: Scope, service: ServiceRecord): ServiceGrant {
  const { name } = service;
  const definition: ServiceDefinition = JSON.parse(service.definitionJson);
  const review = { source, scope, service, definition, owner: resolveOwnerName(source, scope, definition.owner) };
  const principal = deriveServicePrincipal(scope.id, name);
  const stored = readPolicy(source.state(scope.mounts.policy), getServicePolicyName(name));
  const stop = (stopReason: string): ServiceGrant => {
    const policy = stored && { ...stored, rules: [] };
    const lostRules = (stored?.rules ?? []).map(
      ({ pattern, capabilities }): LostRule => ({
        path: pattern.text,
        capabilities,
        cause: 'owner',
        reason: stopReason,
      }),
    );
    return { principal, policy, stopReason, lostGroups: [], addressLimits: [], lostRules };
  };

  const acl = findOwnerAcl(review);
  if (typeof acl === 'string') return stop(`the owner of service "${name}" is the group "${review.owner}", ${acl}`);

  const groups = listPlaceGroups(definition.runs_on);
  const lostGroups = groups.flatMap((group) => {
    const reason = findPlaceRefusal(review, { hosts: group }, ` on the host group "${group}"`);
    return reason === undefined
      ? []
      : { name: group, principal: deriveServicePrincipal(scope.id, name, group), reason };
  });
  const placeRefusal = lostGroups.length === groups.length && findPlaceRefusal(review, definition.runs_on, '');
  if (typeof placeRefusal === 'string') return stop(placeRefusal);

  const addressLimits = listOwnerRecords(source, scope, review.owner)
    .filter(({ tokenBoundCidrs }) => tokenBoundCidrs.length > 0)
    .map((record) => ({
      cidrs: record.tokenBoundCidrs,
      reason: `service "${name}" sent the request from outside the token_bound_cidrs of ${getOwnerRecordPath(record.name)}`,
    }));
  return { principal, stopReason: undefined, lostGroups, addressLimits, ...narrowPolicy(review, acl, stored) };
}

/** Returns the owner's ACL, or a clause that says why it has none. */
function findOwnerAcl({ source, scope, owner }: Review): Acl | string {
  try {
    return findGroupAcl(source, scope, owner, listDelegatingRecords(source, scope, owner));
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'denied')
      return 'whose policies exceed the size limit of an ACL';
    throw error;
  }
}

function findPlaceRefusal(review: Review, place: ServicePlace, where: string): string | undefined {
  const { source, scope, service, owner } = review;
  const records = listOwnerRecords(source, scope, owner);
  // Only a caller with `sudo` can write a service without a record. That write has approved the place.
  if (records.length === 0 && service.ownerRecords.length > 0)
    return `the owner of service "${service.name}" no longer has an owner record; ask an administrator to write ${getOwnerRecordPath(owner)}`;
  // The definition keeps the old path of a mount that has moved.
  const mountPath = readMountTable(source.state(scope.mounts.system)).byId.get(service.loginMount)?.path;
  const refusing = records.find((record) => !allowsPlace(record, place, mountPath));
  if (refusing === undefined) return undefined;
  return `service "${service.name}"${where} runs outside the places of ${getOwnerRecordPath(refusing.name)}; move it, or ask an administrator to add its place to runs_on`;
}

/**
 * Checks the stored rules and not the needs. After a mount has been replaced, a need can have another path than the
 * rule that was derived from it.
 */
function narrowPolicy(
  review: Review,
  acl: Acl,
  stored: CompiledPolicy | undefined,
): Pick<ServiceGrant, 'policy' | 'lostRules'> {
  const certificates = mapCertificateNeeds(review);
  const rules: Rule[] = [];
  const lostRules: LostRule[] = [];
  for (const rule of stored?.rules ?? []) {
    const { pattern, capabilities } = rule;
    const certificate = certificates.get(pattern.text);
    const ofOwner = certificate ? findAccessRefusal(review, acl, certificate) : findRuleRefusal(review, acl, rule);
    const refusal = ofOwner ?? (certificate && findRoleRefusal(review, certificate));
    if (refusal === undefined) {
      rules.push(rule);
      continue;
    }
    const cause = ofOwner === undefined ? 'pki-role' : 'owner';
    lostRules.push({ path: pattern.text, capabilities, cause, reason: `service "${review.service.name}" ${refusal}` });
  }
  return { policy: stored === undefined || lostRules.length === 0 ? stored : { ...stored, rules }, lostRules };
}

/** Returns the certificate needs by the paths of their derived roles. */
function mapCertificateNeeds({ source, scope, service, definition }: Review): ReadonlyMap<string, CertificateNeed> {
  const byPath = new Map<string, CertificateNeed>();
  for (const need of resolveNeeds(parseDefinition(service.name, definition), createMountFinder(source, scope))) {
    if (need instanceof ServiceError || need.kind !== 'certificate') continue;
    for (const action of ['issue', 'sign'])
      byPath.set(`${need.mount}${action}/${getServiceRoleName(service.name)}`, need);
  }
  return byPath;
}

/** A rule without these capabilities only announces the changes of a trust bundle, which is public. */
const delegatedCapabilities = ['read', 'update', 'delete'] as const;

function findRuleRefusal(review: Review, acl: Acl, { pattern, capabilities }: Rule): string | undefined {
  if (isServiceOwnPath(review.service.name, pattern.text)) return undefined;
  return delegatedCapabilities
    .filter((capability) => capabilities.has(capability))
    .map((capability) => findAccessRefusal(review, acl, { keyPath: [], apiPath: pattern.text, capability }))
    .find((refusal) => refusal !== undefined);
}

function findRoleRefusal({ source, scope, service }: Review, need: CertificateNeed): string | undefined {
  // The service of a planned write has no copy yet, and the same plan may create the role that it names.
  const hasCopy = service.derived.some(({ copyJson }) => copyJson !== '');
  return hasCopy ? findNameViolation(source, scope, need) : undefined;
}

function findAccessRefusal({ source, scope, owner }: Review, acl: Acl, access: DelegatedAccess): string | undefined {
  const obstacle = findNeedObstacle(acl, resolveTarget(source, scope, access), access.capability);
  if (obstacle === undefined) return undefined;
  return describeObstacle(
    access,
    obstacle,
    describeGrantor(source, scope, owner, listDelegatingRecords(source, scope, owner)),
  );
}
