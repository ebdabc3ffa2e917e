// Lists the objects of an environment. `environment` is its full name, such as `shop-staging`.
import type { Call } from '@lockstep/contract/engine';
import { getStringArrayField } from '@lockstep/contract/json';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import type { HostGroup } from '../../../apply/services/facts.generated.ts';
import { hostGroupPrefix, readHostGroup, readServiceRecord, servicePrefix } from '../../../apply/services/records.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findTarget, readAsServer } from '../../../request/nested-requests.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope, type Scope } from '../../../request/scope.ts';
import { findEnvironmentOfName } from '../../../request/teams/find-team.ts';

type Reader = Pick<StateReader, 'state'>;

/** Returns the services whose owner is the environment. One that has its name may still have an earlier owner. */
export async function listOwnedServices(
  runtime: Reader,
  scope: Scope,
  environment: string,
): Promise<readonly string[]> {
  const state = runtime.state(scope.mounts.service);
  const adopted = findEnvironmentOfName(runtime, scope, environment)?.environment.adoptedServices ?? [];
  return [...(await listOwnedNames(state, servicePrefix, environment)), ...adopted].filter((name) =>
    isServiceOwner(runtime, scope, environment, name),
  );
}

export function isServiceOwner(runtime: Reader, scope: Scope, environment: string, service: string): boolean {
  return readServiceRecord(runtime.state(scope.mounts.service), service)?.ownerRecords.includes(environment) === true;
}

export async function listOwnedHostGroups(
  runtime: Reader,
  scope: Scope,
  environment: string,
): Promise<readonly HostGroup[]> {
  const state = runtime.state(scope.mounts.service);
  return (await listOwnedNames(state, hostGroupPrefix, environment)).flatMap(
    (name) => readHostGroup(state, name) ?? [],
  );
}

/** Returns the names after `prefix` that are the environment's, or start with it and a hyphen. */
export async function listOwnedNames(
  state: ReadableState,
  prefix: string,
  environment: string,
): Promise<readonly string[]> {
  const names = state.get(prefix + environment) === undefined ? [] : [environment];
  for await (const key of scanKeys(state, `${prefix}${environment}-`)) names.push(key.slice(prefix.length));
  return names;
}

/** @param collection - Such as `pki/roles`. */
export async function listOwnedRoles(
  runtime: Runtime,
  call: Call,
  collection: string,
  environment: string,
): Promise<readonly string[]> {
  return (await listKeys(runtime, call, collection)).filter((one) =>
    `${one.toLowerCase()}-`.startsWith(`${environment}-`),
  );
}

/** Lists an API path with the server's authority. The list is empty if no mount serves the path. */
export async function listKeys(runtime: Runtime, call: Call, path: string): Promise<readonly string[]> {
  const target = findTarget(runtime, getCallScope(call), 'list', path);
  const data = target && (await runtime.withoutTracking(() => readAsServer(runtime, call, target)));
  return getStringArrayField(data, 'keys');
}
