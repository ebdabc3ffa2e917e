import { randomUUID } from 'node:crypto';
import { type AuditChainHeadPublisherOptions, AuditChainHeadPublisher } from './head-publisher.ts';
import type { Feature } from '../../feature.ts';
import { auditEngine } from '@lockstep/engine-system/audit/engine';
import { type AuditRouteOptions, createAuditDeviceRoutes } from './device-routes.ts';
import { createAuditPathResolver } from './query-route.ts';
import { warnOfRemovedMembers } from './removed-members.ts';
import { logTaskFailure } from '../../../telemetry/log.ts';

interface Dependencies {
  readonly auditDevices: Omit<AuditRouteOptions, 'resolvePath' | 'newId'> &
    Pick<AuditChainHeadPublisherOptions, 'devices'>;
}

export const auditFeature: Feature<unknown, Dependencies> = {
  records: [{ mount: 'audit', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'kept' }],
  routes: ({ runtime, consensus, auditDevices }) => {
    const resolvePath = createAuditPathResolver(runtime);
    const search = warnOfRemovedMembers(auditDevices.search, runtime, consensus);
    return [
      { mount: 'audit', engine: createAuditDeviceRoutes({ ...auditDevices, search, resolvePath, newId: randomUUID }) },
      { mount: 'audit', engine: auditEngine },
    ];
  },
  start: (node) => {
    const publisher = new AuditChainHeadPublisher({
      ...node,
      devices: node.auditDevices.devices,
      node: node.consensus.status().id,
      nodeName: node.config.node.name,
      isReady: () => node.canReadState() && node.consensus.status().raft.leader !== 0,
      onFault: (error) => logTaskFailure(node.log.named('audit'), 'audit-heads-publish-failed', error),
    });
    node.opened.defer(() => publisher.close());
  },
};
