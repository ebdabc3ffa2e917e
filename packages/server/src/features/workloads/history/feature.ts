import type { Feature } from '../../feature.ts';
import { createHistoryRoutes } from './routes.ts';

export const historyFeature: Feature = {
  records: [
    { mount: 'history', afterRestore: 'reverted', afterPromotion: 'ignored', afterNamespaceDeletion: 'deleted' },
  ],
  routes: ({ runtime }) => [{ mount: 'history', engine: createHistoryRoutes(runtime), isNamespaced: true }],
};
