// Reports the mounts of all namespaces that need an operator, as a gauge and as a list.
import { createRouteFactory, type Route } from '@lockstep/contract/engine';
import { getMountNamespace } from '@lockstep/contract/ids';
import type { JsonObject } from '@lockstep/contract/json';
import { mountConditions } from '@lockstep/contract/mount-condition';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { countMountConditions, listMountConditions, type MountConditionEntry } from '@lockstep/storage/condition-index';
import { internalMountId } from '@lockstep/storage/mounts';
import { Gauge, type Registry } from 'prom-client';
import { parseStandbyCheckKey } from '../../../apply/job-delays.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { findScope } from '../../../request/scope.ts';
import type { GaugeDependencies } from './mount-gauges.ts';

/** Maximum mounts in a response of `sys/mount-conditions`. */
const conditionMountsPerListMax = 100;

type MountStateReader = Pick<StateReader, 'state'>;

export function registerMountConditionGauge(registry: Registry, { sealController, runtime }: GaugeDependencies): void {
  const gauge: Gauge<'condition'> = new Gauge({
    name: 'lockstep_mount_conditions',
    help: 'CA rotations, trust bundles, public certificates and emergencies that need an operator, in all namespaces; sys/mount-conditions lists them',
    labelNames: ['condition'],
    registers: [registry],
    collect: () => {
      if (sealController.isSealed) return gauge.reset();
      const counts = countMountConditions(runtime.state(internalMountId));
      for (const condition of mountConditions) gauge.set({ condition }, counts.get(condition) ?? 0);
    },
  });
}

export function createMountConditionsRoute(runtime: MountStateReader): Route<never> {
  return createRouteFactory<never>().harmless({
    operation: 'read',
    path: 'mount-conditions',
    summary:
      'List the CA rotations, trust bundles, public certificates and emergencies that need an operator, in all namespaces',
    fields: {},
    handle: async () => {
      const state = runtime.state(internalMountId);
      const entries = await listMountConditions(state, conditionMountsPerListMax);
      const total = [...countMountConditions(state).values()].reduce((sum, count) => sum + count, 0);
      const conditions = entries.flatMap((entry) => formatEntry(runtime, entry));
      return { reply: { data: { conditions, omitted: Math.max(0, total - entries.length) } } };
    },
  });
}

/** Returns nothing for a disabled mount whose data is not yet deleted. */
function formatEntry(
  runtime: MountStateReader,
  { mount: id, path, condition }: MountConditionEntry,
): readonly JsonObject[] {
  const scope = findScope(runtime, getMountNamespace(id));
  if (scope?.mounts.identity === id && condition === 'awaiting-review')
    return [{ path: `${scope.path}sys/${path}`, condition }];
  const mount = scope && findMountById(runtime.state(scope.mounts.system), id);
  if (scope === undefined || mount === undefined) return [];
  // A condition about the standby region applies to the whole mount.
  return [{ path: scope.path + mount.view.path + (parseStandbyCheckKey(path) === undefined ? path : ''), condition }];
}
