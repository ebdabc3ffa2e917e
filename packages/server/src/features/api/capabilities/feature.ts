import type { Feature } from '../../feature.ts';
import { capabilityRoutes } from './capability-routes.ts';

export const capabilitiesFeature: Feature = {
  records: [],
  routes: ({ runtime }) => [{ engine: capabilityRoutes(runtime) }],
};
