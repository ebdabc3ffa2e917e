import { listLockedUsers } from '@lockstep/auth/lockout/locked-users';
import { type Call, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { LeaseFact } from '@lockstep/engine-system/leases/facts.generated';
import { type MountEntry, findMountById, readMountTable } from '@lockstep/engine-system/mount-table';
import { caseInsensitiveField } from '@lockstep/contract/canonical';
import { findEngine } from '../../../apply/mount-engines.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';

const route = createRouteFactory<LeaseFact>();

/** Returns the routes that list and unlock users who are locked out of password logins. */
export function lockedUserRoutes(runtime: LogWriter): readonly Route<LeaseFact>[] {
  const accessor = textField({ description: 'Accessor of the mount', default: '' });
  return [
    route.harmless({
      operation: 'read',
      path: 'locked-users',
      summary: 'List locked-out users',
      fields: { mount_accessor: accessor },
      handle: async (call, fields) => ({ reply: { data: await listLocked(runtime, call, fields.mount_accessor) } }),
    }),
    route.reviewed({
      operation: 'write',
      path: 'locked-users/:mount_accessor/unlock/:alias_identifier*',
      summary: 'Unlock a locked-out user',
      fields: {
        mount_accessor: accessor,
        alias_identifier: caseInsensitiveField(textField({ description: 'Login name of the user', required: true })),
      },
      handle: async (call, fields) => {
        await unlock(runtime, call, fields.mount_accessor, fields.alias_identifier);
        return { reply: {} };
      },
    }),
  ];
}

function mountsWithLockout(runtime: StateReader, call: Call, accessor: string): readonly MountEntry[] {
  const system = runtime.state(getCallScope(call).mounts.system);
  return readMountTable(system)
    .mounts.filter((mount) => accessor === '' || mount.accessor === accessor)
    .flatMap(({ id }) => findMountById(system, id) ?? [])
    .filter((mount) => findEngine(mount)?.buildUnlockFact !== undefined);
}

async function listLocked(runtime: StateReader, call: Call, accessor: string): Promise<JsonObject> {
  const locked = [];
  for (const { view: mount } of mountsWithLockout(runtime, call, accessor)) {
    const names = await listLockedUsers({ mount, now: call.now, state: runtime.state(mount.id) });
    if (names.length > 0)
      locked.push({
        mount_accessor: mount.accessor,
        mount_path: mount.path,
        counts: names.length,
        alias_identifiers: names,
      });
  }
  const total = locked.reduce((sum, { counts }) => sum + counts, 0);
  const summary = {
    namespace_id: call.namespace.id,
    namespace_path: call.namespace.path,
    counts: total,
    mount_accessors: locked,
  };
  return { by_namespace: [summary], total };
}

/** Unlocks a user. As in Vault, an unknown mount or a user who is not locked out is not an error. */
async function unlock(runtime: LogWriter, call: Call, accessor: string, name: string): Promise<void> {
  const { factVersion } = runtime;
  const facts = mountsWithLockout(runtime, call, accessor).flatMap((mount) => {
    const fact = findEngine(mount)?.buildUnlockFact?.(name);
    return fact === undefined ? [] : [{ mount: mount.view.id, factVersion, fact }];
  });
  await runtime.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
}
