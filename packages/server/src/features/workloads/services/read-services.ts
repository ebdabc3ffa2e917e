import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import type {
  HostGroupList,
  Service,
  ServiceDefinition,
  ServiceDelivery,
  ServiceList,
} from '@lockstep/reports/service-reports';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { servicesPerNamespaceMax } from '@lockstep/service/limits';
import { getServicePath } from '@lockstep/service/names';
import type { ServiceRecord } from '../../../apply/services/facts.generated.ts';
import { hostGroupPrefix, readHostGroup, readServiceRecord, servicePrefix } from '../../../apply/services/records.ts';
import type { StateReader, TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { getCallScope, type Scope } from '../../../request/scope.ts';
import { requireCallerPermissions } from '../../api/namespaces/visible-namespaces.ts';
import { listDerivedPaths } from './derived-objects.ts';
import { listOwnerRecords } from '../../../request/services/owner-records.ts';
import { isMemberOf } from '../../../request/authorize/group-membership.ts';

type Reader = Pick<StateReader, 'state'>;

/** A service's record, with its JSON parsed. */
export interface StoredService extends ServiceRecord {
  readonly definition: ServiceDefinition;
  readonly delivery: ServiceDelivery;
}

export function readService(runtime: Reader, scope: Scope, name: string): StoredService | undefined {
  const record = readServiceRecord(runtime.state(scope.mounts.service), name);
  return record && toStoredService(record);
}

export function toStoredService(record: ServiceRecord): StoredService {
  return { ...record, definition: JSON.parse(record.definitionJson), delivery: JSON.parse(record.deliveryJson) };
}

/** @throws {LockstepError} `not-found` */
export function requireService(runtime: Reader, scope: Scope, name: string): StoredService {
  const service = readService(runtime, scope, name);
  if (service === undefined) throw createMissingServiceError(name);
  return service;
}

/**
 * Returns the HTTP entity tag of a service's record. The time distinguishes writes that have the same index after a
 * rollback.
 */
export function getServiceEntityTag(runtime: Reader, scope: Scope, name: string): string {
  const state = runtime.state(scope.mounts.service);
  const record = readServiceRecord(state, name);
  if (record === undefined) throw createMissingServiceError(name);
  return `W/"${record.updatedMs}-${state.version(servicePrefix + name)}"`;
}

function createMissingServiceError(name: string): LockstepError {
  return new LockstepError('not-found', `service "${name}" does not exist`);
}

/** Returns the names of a namespace's services that follow `after`, in order. */
export function listServiceNames(runtime: Reader, scope: Scope, after = ''): Promise<readonly string[]> {
  return listPage(runtime.state(scope.mounts.service), servicePrefix, { after, limit: 0 }, servicesPerNamespaceMax);
}

export function formatService(runtime: Reader, scope: Scope, service: StoredService): Service {
  const { name, definition, version, updatedMs, derived, delivery } = service;
  const time = new Date(updatedMs).toISOString();
  return {
    name,
    ...definition,
    version,
    updated_time: time,
    derived: listDerivedPaths(runtime, scope, derived),
    delivery,
  };
}

/**
 * Lists the services that the caller can read. The list needs no capability of its own, because a team's rule, such as
 * `sys/services/shop-*`, does not match its path. A `deny` rule for that path still applies.
 */
export async function listServices(
  runtime: TokenVerifier,
  call: Call,
  { after, limit }: PageRequest,
): Promise<ServiceList> {
  const scope = getCallScope(call);
  const permissions = requireCallerPermissions(runtime, call);
  const seesAll = permissions.acl.allowsSudo(getServicePath(''));
  const given = { parameters: {}, wrapSeconds: undefined };
  const isVisible = (name: string): boolean => seesAll || permissions.acl.allows(getServicePath(name), 'read', given);
  const names = (await filterYielding(await listServiceNames(runtime, scope, after), isVisible)).slice(
    0,
    limit || undefined,
  );
  const entries = await mapYielding(names, (name) => {
    const service = readService(runtime, scope, name);
    if (service === undefined) return [];
    const { owner, runs_on, version, updated_time } = formatService(runtime, scope, service);
    return [
      [
        name,
        {
          owner,
          runs_on,
          version,
          updated_time,
          is_own: isMemberOf(runtime, scope, permissions, owner),
          has_owner_record: listOwnerRecords(runtime, scope, owner).length > 0,
        },
      ] as const,
    ];
  });
  return { keys: entries.flat().map(([name]) => name), key_info: Object.fromEntries(entries.flat()) };
}

export async function listHostGroups(runtime: Reader, call: Call, page: PageRequest): Promise<HostGroupList> {
  const keys = await listPage(call.state, hostGroupPrefix, page, 2 * servicesPerNamespaceMax);
  const entries = await mapYielding(keys, (name) => {
    const { services = [], derived = [] } = readHostGroup(call.state, name) ?? {};
    return [name, { services, derived: listDerivedPaths(runtime, getCallScope(call), derived) }] as const;
  });
  return { keys, key_info: Object.fromEntries(entries) };
}
