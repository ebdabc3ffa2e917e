import { findAliasByName } from '@lockstep/auth/identity/read-identity';
import type { EdgeSupplier } from '../../../../request/access-edges.ts';
import { getScanState } from '../../../../background/credential-scans.ts';
import { readRoleIndex } from '../grants.ts';

/** Leads from a user or AppRole to the entity that all of its logins have. */
export const roleEntityEdges: EdgeSupplier = {
  kinds: ['logs-in-as'],
  async *list({ runtime, readOnce, pace }, scope) {
    for (const { kind, mount, inventory, name, path, data } of (await readOnce(readRoleIndex, scope)).all) {
      await pace();
      const login = kind === 'user' ? name : inventory?.findRoleAlias?.(getScanState(runtime, mount.id), name);
      if (login === undefined || data['alias_from_metadata']) continue;
      const criteria = { mountAccessor: mount.accessor, name: login, isGroupAlias: false };
      const id = findAliasByName(getScanState(runtime, scope.mounts.identity), criteria)?.ownerId;
      if (id !== undefined)
        yield {
          kind: 'logs-in-as',
          from: { kind: 'role', scope, name: path },
          to: { kind: 'entity', scope, name: id },
        };
    }
  },
};
