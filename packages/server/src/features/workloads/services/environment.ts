import type { JsonObject } from '@lockstep/contract/json';
import { findMountType, type ServiceEnvironment } from '@lockstep/service/environment';
import { spiffeMount } from '@lockstep/service/names';
import type { Need } from '@lockstep/service/needs';
import { getNamedRolePath } from '@lockstep/service/pki-role';
import { createMountFinder } from '../../../request/routing/mount-finder.ts';
import type { NestedRequests } from '../../../request/nested-requests.ts';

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
