import type { Feature } from '../../feature.ts';
import { createRevalidationRoutes } from './revalidate.ts';

export const revalidationFeature: Feature = {
  records: [],
  routes: ({ runtime }) => [{ engine: createRevalidationRoutes(runtime), isNamespaced: true }],
};
