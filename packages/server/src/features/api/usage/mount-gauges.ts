import type { Engine } from '@lockstep/contract/engine';
import type { EngineGauge } from '@lockstep/contract/engine-gauge';
import { MountId } from '@lockstep/contract/ids';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { Gauge, type Registry } from 'prom-client';
import * as engines from '../../../engines.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { rootScope } from '../../../request/scope.ts';

export interface GaugeDependencies {
  /** A sealed node cannot read the state, so it omits these gauges. */
  readonly sealController: { readonly isSealed: boolean };
  readonly runtime: Pick<StateReader, 'state'>;
  readonly wallMs: () => number;
}

/** Registers the gauges that engines define. Each value is combined over all mounts of the engine. */
export function registerMountGauges(registry: Registry, source: GaugeDependencies): void {
  const registered: readonly Engine[] = Object.values(engines);
  for (const engine of registered) {
    for (const definition of engine.gauges ?? []) {
      const { name, help, label } = definition;
      const gauge = new Gauge({
        name,
        help,
        labelNames: [label],
        registers: [registry],
        collect: async () => {
          const sums = source.sealController.isSealed
            ? new Map<string, number>()
            : await combineOverMounts(engine, definition, source);
          gauge.reset();
          for (const [value, sum] of sums) gauge.set({ [label]: value }, sum);
        },
      });
    }
  }
}

/** Registers the gauge of this node's open circuit breakers, in all namespaces. */
export function registerCircuitBreakerGauge(registry: Registry, count: () => number): void {
  const gauge: Gauge = new Gauge({
    name: 'lockstep_circuit_breakers_open',
    help: 'Database connections whose last probe from this node failed, so that requests are refused',
    registers: [registry],
    collect: () => gauge.set(count()),
  });
}

async function combineOverMounts(
  engine: Engine,
  { read, combine = (a, b) => a + b }: EngineGauge,
  { runtime, wallMs }: GaugeDependencies,
): Promise<ReadonlyMap<string, number>> {
  const sums = new Map<string, number>();
  for (const mount of readMountTable(runtime.state(rootScope.mounts.system)).mounts) {
    if (mount.kind !== engine.kind || getMountClass(mount) !== engine.class) continue;
    const found = await read(runtime.state(MountId(mount.id)), wallMs());
    for (const [value, count] of Object.entries(found)) {
      const before = sums.get(value);
      sums.set(value, before === undefined ? count : combine(before, count));
    }
  }
  return sums;
}
