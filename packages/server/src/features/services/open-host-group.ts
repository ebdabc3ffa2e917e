import type { Call } from '@lockstep/contract/engine';
import type { Host } from '../../request/host.ts';
import type { GroupRequests } from '../hosts/group-requests.ts';
import { ensureHostGroup, findHostGroup, getHostLoginSettings, releaseHostGroup } from './host-groups.ts';
import { NestedRequests } from './nested-requests.ts';

/** Gives the routes under `sys/hosts` access to a host group. */
export function openHostGroup(host: Host, call: Call, group: string): GroupRequests {
  const requests = new NestedRequests(host, call);
  return {
    ensure: () => ensureHostGroup(requests, group),
    release: () => releaseHostGroup(requests, group),
    describe: () => ({ ...getHostLoginSettings(group), services: findHostGroup(requests, group).services }),
    read: (path) => requests.read(path),
    write: (path, data) => requests.write(path, data),
    finish: () => requests.finish(),
  };
}
