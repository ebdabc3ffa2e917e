import { identity } from '@lockstep/auth/identity/engine';
import type { Feature } from '../../feature.ts';
import type { OpenGroup } from './group-requests.ts';
import { createHostRoutes, withHostTimers } from './routes.ts';
import { openHostGroup } from '../services/open-host-group.ts';
import { hostEdges, workingHostEdges } from './edges.ts';
import { outageCheckIntervalMs } from './limits.ts';
import { OutageMonitor } from './outage-monitor.ts';

export const hostsFeature: Feature<{ readonly outages: OutageMonitor }> = {
  create: (node) => ({ outages: new OutageMonitor(node) }),
  start: ({ outages, opened }) => {
    const timer = setInterval(() => outages.check(), outageCheckIntervalMs);
    opened.defer(() => clearInterval(timer));
  },
  records: [{ mount: 'identity', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  edges: [hostEdges, workingHostEdges],
  routes: ({ runtime, consensus }) => {
    const openGroup: OpenGroup = (call, group) => openHostGroup(runtime, call, group);
    const store = withHostTimers(runtime, identity, openGroup);
    return [
      { mount: 'identity', path: 'identity/', engine: store, isNamespaced: true },
      { mount: 'identity', engine: createHostRoutes(runtime, { consensus, openGroup }), isNamespaced: true },
    ];
  },
};
