import type { Feature } from '../feature.ts';
import { type SnapshotContext, snapshotRoutes } from './snapshot-routes.ts';
import { createSnapshotServices } from './open-snapshots.ts';
import { timeFeature } from '../time/feature.ts';
import { declareAdministration } from '../../request/access-edges.ts';

export const snapshotsFeature: Feature<Pick<SnapshotContext, 'saver' | 'restorer' | 'surveyClocks'>> = {
  edges: [
    declareAdministration(
      'restore a snapshot',
      'the snapshot gives it the access',
      'sys/storage/raft/snapshot',
      'sys/storage/raft/snapshot-force',
    ),
  ],
  records: [],
  create: (node) => ({
    ...createSnapshotServices(node, node.listCarryovers()),
    surveyClocks: node.use(timeFeature).surveyClocks,
  }),
  nodeRoutes: snapshotRoutes,
};
