// What the reports need to know about services, and about the policies and roles that derive from them.
import assert from 'node:assert/strict';
import { findGroupByName } from '@lockstep/auth/identity/read-identity';
import { encodeStoredPolicy } from '@lockstep/policy/stored-policy';
import { policyStorageKey } from '@lockstep/policy/keys';
import type { ServiceEnvironment } from '@lockstep/service/environment';
import { expandService } from '@lockstep/service/expand-service';
import { getServicePolicyName } from '@lockstep/service/names';
import { type ParsedService, parseDefinition } from '@lockstep/service/parse-definition';
import { serviceRecordCodec } from '../../../../apply/services/facts.generated.ts';
import { readOwnerRecord, readServiceRecord, servicePrefix } from '../../../../apply/services/records.ts';
import { createOwnerCheck } from '../../../../request/services/owner-access.ts';
import type { Scope } from '../../../../request/scope.ts';
import { parseWrittenDefinition } from '../../../../request/teams/service-defaults.ts';
import type { ReportContext } from './context.ts';
import { listFolders } from './engine-objects.ts';
import type { Plan } from './plan.ts';
import type { Change } from './simulate-change.ts';
import { resolveNeeds } from '@lockstep/service/needs';
import { ServiceError } from '@lockstep/service/service-error';
import { includesPlace } from '@lockstep/service/places';
import { getNodeKey } from '../../../../request/access-edges.ts';
import { createMountFinder } from '../../../../request/routing/mount-finder.ts';

/**
 * Applies the write or deletion of a service to its policy in the overlay.
 * Leaving a place counts as a deletion, because the recorded callers run in the old place.
 */
export function simulateServiceChange(
  context: ReportContext,
  { overlay, created, dropped }: Plan,
  { scope, operation, fields, index }: Change,
  name: string,
): void {
  const record = readServiceRecord(context.runtime.state(scope.mounts.service), name);
  if (record === undefined) return;
  const service = operation === 'write' ? parseWrittenDefinition(context.runtime, scope, name, fields) : undefined;
  const node = getNodeKey({ kind: 'service', scope, name });
  const before = parseDefinition(name, JSON.parse(record.definitionJson));
  const key = policyStorageKey(getServicePolicyName(name));
  if (service === undefined || !includesPlace(service.definition.runs_on, before.definition.runs_on)) {
    dropped.set(node, ['']);
    return overlay.write(scope.mounts.policy, index).delete(key);
  }
  dropped.set(node, listDroppedNeeds(context, scope, before, service));
  // A mount that the changes create has no recorded uses.
  const exists = (path: string): boolean => !listFolders(path).some((one) => created.has(scope.path + one));
  const sources = service.sources.filter(({ path }) => exists(path));
  const allow = Object.fromEntries(Object.entries(service.definition.allow ?? {}).filter(([path]) => exists(path)));
  const text = derivePolicy(context, scope, { ...service, sources, definition: { ...service.definition, allow } });
  overlay.write(scope.mounts.policy, index).put(key, encodeStoredPolicy({ text, allowsSlashes: false }));
  // The new definition's owner decides what that policy grants.
  const planned = { ...record, definitionJson: JSON.stringify(service.definition), derived: [], ownerRecords: [] };
  overlay.write(scope.mounts.service, index).put(servicePrefix + name, serviceRecordCodec.encode(planned));
}

/** Reports whether a change is to the owner record of a group that does not exist yet, and so has no services. */
export function isNewOwner({ runtime }: ReportContext, { scope: { mounts }, path }: Change): boolean {
  const [, name] = /^sys\/service-owners\/([^/]+)$/.exec(path) ?? [];
  if (name === undefined) return false;
  return (
    !findGroupByName(runtime.state(mounts.identity), name) && !readOwnerRecord(runtime.state(mounts.service), name)
  );
}

function listDroppedNeeds(
  { runtime }: ReportContext,
  scope: Scope,
  before: ParsedService,
  after: ParsedService,
): readonly string[] {
  const kept = new Set([...after.sources.map(({ path }) => path), ...Object.keys(after.definition.allow ?? {})]);
  return resolveNeeds(before, createMountFinder(runtime, scope)).flatMap((need) => {
    if (need instanceof ServiceError || kept.has(need.path)) return [];
    return need.kind === 'certificate' ? need.mount : need.apiPath;
  });
}

function derivePolicy({ runtime }: ReportContext, scope: Scope, service: ParsedService): string {
  const environment: ServiceEnvironment = {
    ...createMountFinder(runtime, scope),
    // The policy depends on no setting of the SPIFFE mount or a PKI role.
    // An earlier change may create them, and an error would reveal them to a client that cannot read them.
    readObject: () => ({ trust_domain: 'example.org', require_cn: false, key_type: 'any' }),
  };
  const hasOwnerAccess = createOwnerCheck(runtime, scope, service.definition.owner);
  const text = expandService(service, environment, hasOwnerAccess).objects[0]?.data['policy'];
  assert(typeof text === 'string', 'the first derived object is the policy');
  return text;
}
