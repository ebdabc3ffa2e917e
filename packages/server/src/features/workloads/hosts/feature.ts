import { identity } from '@lockstep/auth/identity/engine';
import type { Feature } from '../../feature.ts';
import type { OpenGroup } from './group-requests.ts';
import { createHostRoutes, withHostTimers } from './routes.ts';
import { openHostGroup } from '../services/open-host-group.ts';
import { toErrorLogFields } from '../../../telemetry/log.ts';
import { ContactWriter } from './contact-writer.ts';
import { contactWriteIntervalMs, outageCheckIntervalMs } from './limits.ts';
import { enrollmentEdges, hostEdges, workingHostEdges } from './edges.ts';
import { OutageMonitor } from './outage-monitor.ts';

export const hostsFeature: Feature<{ readonly outages: OutageMonitor; readonly contacts: ContactWriter }> = {
  create: (node) => {
    const logFault = (error: unknown): void =>
      node.log.named('storage').error('contact-write-failed', toErrorLogFields(error));
    return { outages: new OutageMonitor(node), contacts: new ContactWriter(node.runtime, logFault) };
  },
  start: ({ outages, contacts, opened }) => {
    const timer = setInterval(() => outages.check(), outageCheckIntervalMs);
    opened.defer(() => clearInterval(timer));
    const contactTimer = setInterval(() => void contacts.flush(), contactWriteIntervalMs);
    opened.defer(() => clearInterval(contactTimer));
  },
  records: [{ mount: 'identity', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  edges: [hostEdges, workingHostEdges, enrollmentEdges],
  routes: ({ runtime, consensus, contacts, log }) => {
    const openGroup: OpenGroup = (call, group) => openHostGroup(runtime, call, group);
    const store = withHostTimers(runtime, identity, openGroup, log.named('auth'));
    return [
      { mount: 'identity', path: 'identity/', engine: store, isNamespaced: true },
      { mount: 'identity', engine: createHostRoutes(runtime, { consensus, openGroup, contacts }), isNamespaced: true },
    ];
  },
};
