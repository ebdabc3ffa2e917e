import type { Feature } from '../feature.ts';
import { type SnapshotContext, snapshotRoutes } from './snapshot-routes.ts';
import { createSnapshotServices } from './open-snapshots.ts';
import { timeFeature } from '../time/feature.ts';

export const snapshotsFeature: Feature<Pick<SnapshotContext, 'saver' | 'restorer' | 'surveyClocks'>> = {
  records: [],
  create: (node) => ({
    ...createSnapshotServices(node, node.listCarryovers()),
    surveyClocks: node.use(timeFeature).surveyClocks,
  }),
  nodeRoutes: snapshotRoutes,
};
