import { Gauge, type Registry } from 'prom-client';

/** Registers the gauges of the cluster time. A node omits them while `clusterTimeMs` returns undefined. */
export function registerTimeGauges(
  registry: Registry,
  clusterTimeMs: () => number | undefined,
  wallMs: () => number,
): void {
  const rows = [
    ['lockstep_cluster_time_seconds', 'Cluster time, since the Unix epoch', (): number => 0],
    ['lockstep_cluster_time_lead_seconds', "Cluster time minus this node's wall clock", wallMs],
  ] as const;
  for (const [name, help, originMs] of rows) {
    const collect = (): void => {
      const timeMs = clusterTimeMs();
      if (timeMs === undefined) gauge.remove();
      else gauge.set(Math.round(timeMs - originMs()) / 1000);
    };
    const gauge: Gauge = new Gauge({ name, help, registers: [registry], collect });
  }
}
