import type { Feature } from '../../feature.ts';
import { tokenRecords } from '../cleanup/token-records.ts';
import { wrappingRoutes } from './wrapping-routes.ts';

export const wrappingFeature: Feature = {
  records: [tokenRecords],
  routes: ({ runtime }) => [{ mount: 'token', engine: wrappingRoutes(runtime), isNamespaced: true }],
};
