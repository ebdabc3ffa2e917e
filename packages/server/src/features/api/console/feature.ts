import type { Feature } from '../../feature.ts';
import { sessionRoutes } from './session-routes.ts';
import { tokenRecords } from '../cleanup/token-records.ts';

export const consoleFeature: Feature = {
  records: [tokenRecords],
  routes: ({ runtime }) => [{ mount: 'token', engine: sessionRoutes(runtime) }],
};
