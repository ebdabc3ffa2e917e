import type { Feature } from '../feature.ts';
import { ForwardingLimitersAndCaches } from './forwarding.ts';
import { forwardingRoutes } from './forwarding-routes.ts';
import { importRecordRoutes } from './import-record-routes.ts';
import { pluginsFeature } from '../plugins/feature.ts';
import { declareAdministration } from '../../request/access-edges.ts';
import { sourceLoginEdges } from './edges.ts';

export const migrationFeature: Feature<{ readonly forwarding: ForwardingLimitersAndCaches }> = {
  edges: [
    declareAdministration(
      'configure a migration',
      'it controls the source Vault',
      'sys/forwarding',
      'sys/forwarding/mounts/*',
    ),
    sourceLoginEdges,
  ],
  records: [
    { mount: 'forwarding', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'kept' },
    { mount: 'system', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' },
  ],
  create: ({ runtime }) => ({ forwarding: new ForwardingLimitersAndCaches(runtime, () => performance.now()) }),
  routes: ({ runtime, use }) => [
    { mount: 'forwarding', engine: forwardingRoutes(runtime) },
    { mount: 'system', engine: importRecordRoutes(runtime, use(pluginsFeature).awaitInstances), isNamespaced: true },
  ],
};
