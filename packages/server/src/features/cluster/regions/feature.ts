import type { Feature } from '../../feature.ts';
import type { RegionPromoter } from './promotion/region-promoter.ts';
import { defineRegionSealCheck } from '../seals/region-seals.ts';
import { failbackRoutes } from './failback/failback-routes.ts';
import { promoteRoute } from './promotion/promote-route.ts';
import { type RegionRouteDependencies, regionRoutes } from './region-routes.ts';
import { registerRegionGauges } from './region-gauges.ts';
import { vaultReplicationRoutes } from './vault-replication.ts';

interface Dependencies {
  readonly config: Pick<RegionRouteDependencies, 'initialPrimaryRegion' | 'raftTimings'>;
  readonly promoter: Pick<RegionPromoter, 'survey' | 'promote'>;
}

export const regionsFeature: Feature<unknown, Dependencies> = {
  records: [{ mount: 'system', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'kept' }],
  routes: (node) => [
    { mount: 'system', engine: regionRoutes({ ...node.config, ...node, checkSeals: defineRegionSealCheck(node) }) },
  ],
  nodeRoutes: [promoteRoute, ...failbackRoutes, ...vaultReplicationRoutes],
  gauges: ({ metrics, consensus, config }) => registerRegionGauges(metrics.registry, consensus, config.raftTimings),
};
