import { TimeMs } from '@lockstep/contract/ids';
import type { ServiceHealth } from '@lockstep/reports/service-reports';
import { Gauge, type Registry } from 'prom-client';
import type { Round } from '../../../../background/leader-tasks.ts';
import { requestDeadlineMs } from '../../../../limits.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { listServiceNames } from '../read-services.ts';
import { monitorDutyCycle } from './limits.ts';
import { scanServiceScopes, startScan } from './scan.ts';

/**
 * Counts the results of all services for a gauge. A scrape checks nothing, and sees only a complete pass of the leader.
 */
export class HealthMonitor {
  #last: { readonly counts: ServiceHealth['counts']; readonly isCurrent: () => boolean } | undefined;

  async run(runtime: Runtime, { signal, isCurrent }: Pick<Round, 'signal' | 'isCurrent'>): Promise<void> {
    const counts = { failed: 0, unchecked: 0, warning: 0, ok: 0 };
    const check = startScan(runtime, signal, monitorDutyCycle);
    try {
      let startMs: number | undefined;
      for await (const scope of scanServiceScopes(runtime)) {
        startMs ??= await runtime.confirmRead(performance.now() + requestDeadlineMs);
        for (const name of await listServiceNames(runtime, scope)) {
          if (!isCurrent()) return;
          counts[(await check(scope, name, TimeMs(Math.floor(runtime.estimateNowMs(startMs))))).result]++;
        }
      }
      this.#last = { counts, isCurrent };
    } catch (error) {
      const unchecked = Object.values(this.#last?.counts ?? counts).reduce((sum, count) => sum + count) || 1;
      this.#last = { counts: { failed: 0, unchecked, warning: 0, ok: 0 }, isCurrent };
      throw error;
    }
  }

  registerGauge(registry: Registry): void {
    const gauge: Gauge<'result'> = new Gauge({
      name: 'lockstep_services',
      help: "Services of all namespaces, by the result of the leader's last check",
      labelNames: ['result'],
      registers: [registry],
      collect: () => {
        if (this.#last?.isCurrent() !== true) this.#last = undefined;
        gauge.reset();
        for (const [result, count] of Object.entries(this.#last?.counts ?? {})) gauge.set({ result }, count);
      },
    });
  }
}
