import type { JsonObject } from '@lockstep/contract/json';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { findMountType, type ServiceEnvironment } from '@lockstep/service/environment';
import { spiffeMount } from '@lockstep/service/names';
import type { Need } from '@lockstep/service/needs';
import { getNamedRolePath } from '@lockstep/service/pki-role';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import type { Scope } from '../../request/scope.ts';
import type { NestedRequests } from '../../request/nested-requests.ts';

/** Returns the part of a namespace's environment that `listNeeds` uses. */
export function createMountFinder(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
): Pick<ServiceEnvironment, 'findMount'> {
  return {
    findMount: (path) => {
      const mount = findMountByPath(runtime.state(scope.mounts.system), path);
      return mount && { path: mount.view.path, type: mount.kind === 'kv' ? 'kv-v2' : mount.kind };
    },
  };
}

/** Reads the SPIFFE configuration, and the PKI roles that `needs` name. */
export async function loadEnvironment(requests: NestedRequests, needs: readonly Need[]): Promise<ServiceEnvironment> {
  const mounts = createMountFinder(requests.runtime, requests.scope);
  const paths = [
    ...(findMountType(mounts, spiffeMount) === 'spiffe' ? [`${spiffeMount}config`] : []),
    ...needs.filter((need) => need.kind === 'certificate').map(getNamedRolePath),
  ];
  const objects = new Map<string, JsonObject | undefined>();
  for (const path of paths) objects.set(path, await requests.read(path));
  return { ...mounts, readObject: (path) => objects.get(path) };
}
