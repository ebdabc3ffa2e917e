import type { Feature } from '../../feature.ts';
import { createDeliveryRoutes } from './routes.ts';

export const deliveryFeature: Feature = {
  records: [{ mount: 'identity', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  routes: ({ runtime }) => [{ mount: 'identity', engine: createDeliveryRoutes(runtime), isNamespaced: true }],
};
