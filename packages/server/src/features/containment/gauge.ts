import { containmentStates, readContainmentCounter } from '@lockstep/auth/token/containment/records';
import { Gauge, type Registry } from 'prom-client';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { getStore } from './store.ts';

export function registerContainmentGauge(registry: Registry, runtime: StateReader, isReadable: () => boolean): void {
  const gauge: Gauge<'state'> = new Gauge({
    name: 'lockstep_containments',
    help: 'Containments in all namespaces; those in the state ending still have credentials to revoke',
    labelNames: ['state'],
    registers: [registry],
    collect: () => {
      if (!isReadable()) return gauge.reset();
      for (const state of containmentStates) gauge.set({ state }, readContainmentCounter(getStore(runtime), state));
    },
  });
}
