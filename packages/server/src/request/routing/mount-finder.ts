import { findMountByPath } from '@lockstep/engine-system/mount-table';
import type { ServiceEnvironment } from '@lockstep/service/environment';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';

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
