import type { Feature } from '../../feature.ts';
import { createUserRoutes } from './routes.ts';

export const usersFeature: Feature = {
  records: [{ mount: 'identity', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  routes: ({ runtime, consensus }) => [
    { mount: 'identity', engine: createUserRoutes(runtime, consensus), isNamespaced: true },
  ],
};
