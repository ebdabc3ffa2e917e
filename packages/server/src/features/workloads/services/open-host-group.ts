import type { Call } from '@lockstep/contract/engine';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import type { GroupRequests } from '../hosts/group-requests.ts';
import { ensureHostGroup, findHostGroup, getHostLoginSettings, releaseHostGroup } from './host-groups.ts';
import { NestedRequests } from '../../../request/nested-requests.ts';

/** Gives the routes under `sys/hosts` access to a host group. */
export function openHostGroup(runtime: Runtime, call: Call, group: string): GroupRequests {
  const requests = new NestedRequests(runtime, call);
  return {
    ensure: () => ensureHostGroup(requests, group),
    release: () => releaseHostGroup(requests, group),
    describe: () => ({ ...getHostLoginSettings(group), services: findHostGroup(requests, group).services }),
    read: (path) => requests.read(path),
    write: (path, data) => requests.write(path, data),
    finish: () => requests.finish(),
  };
}
