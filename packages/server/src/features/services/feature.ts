import type { Feature } from '../feature.ts';
import { createServiceDiagnosisRoutes } from './diagnosis/routes.ts';
import { createServiceRoutes } from './routes.ts';
import { inventoryFeature } from '../inventory/feature.ts';
import { serviceDependencyEdges, serviceLoginEdges, serviceWriteEdges } from './edges.ts';

export const servicesFeature: Feature = {
  records: [{ mount: 'service', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  edges: [serviceDependencyEdges, serviceLoginEdges, serviceWriteEdges],
  routes: (node) => {
    const diagnosis = createServiceDiagnosisRoutes(node.runtime, { ...node, ...node.use(inventoryFeature) });
    return [{ mount: 'service', engine: createServiceRoutes(node.runtime, diagnosis), isNamespaced: true }];
  },
};
