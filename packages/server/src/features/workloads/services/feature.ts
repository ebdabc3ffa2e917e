import type { Feature } from '../../feature.ts';
import { createServiceDiagnosisRoutes } from './diagnosis/routes.ts';
import { monitorIntervalMs } from './health/limits.ts';
import { createServiceHealthRoute } from './health/route.ts';
import { HealthMonitor } from './health/monitor.ts';
import { createServiceRoutes } from './routes.ts';
import { inventoryFeature } from '../../access/inventory/feature.ts';
import { serviceDependencyEdges, serviceLoginEdges } from './edges.ts';

export const servicesFeature: Feature<{ readonly monitor: HealthMonitor }> = {
  create: () => ({ monitor: new HealthMonitor() }),
  leaderTasks: ({ runtime, monitor }) => [
    { name: 'the check of all services', intervalMs: monitorIntervalMs, run: (round) => monitor.run(runtime, round) },
  ],
  gauges: ({ metrics, monitor }) => monitor.registerGauge(metrics.registry),
  records: [{ mount: 'service', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  edges: [serviceDependencyEdges, serviceLoginEdges],
  routes: (node) => {
    const diagnosis = createServiceDiagnosisRoutes(node.runtime, { ...node, ...node.use(inventoryFeature) });
    return [
      {
        mount: 'service',
        engine: createServiceRoutes(node.runtime, [...diagnosis, createServiceHealthRoute(node.runtime)]),
        isNamespaced: true,
      },
    ];
  },
};
