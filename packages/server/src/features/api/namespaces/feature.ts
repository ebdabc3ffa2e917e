import type { Feature } from '../../feature.ts';
import { namespaceRoutes } from './namespace-routes.ts';

export const namespacesFeature: Feature = {
  records: [
    { mount: 'namespace', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' },
  ],
  routes: ({ runtime }) => [{ mount: 'namespace', engine: namespaceRoutes(runtime) }],
};
