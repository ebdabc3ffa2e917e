import type { Feature } from '../../feature.ts';
import { Subscriptions } from './subscriptions.ts';
import { createWebhookRoutes } from './webhooks/routes.ts';
import { createWebhookTask } from './webhooks/webhook-sender.ts';
import { subscribeRoute } from './subscribe-route.ts';
import { webhookEdges } from './webhooks/edges.ts';

export const eventsFeature: Feature<{ readonly source: string; readonly subscriptions: Subscriptions }> = {
  records: [{ mount: 'event', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'kept' }],
  create: (node) => {
    const source = `vault://${node.clusterName}`;
    return { source, subscriptions: new Subscriptions({ ...node, notifier: node.pendingWrites.events, source }) };
  },
  routes: ({ runtime }) => [{ mount: 'event', engine: createWebhookRoutes(runtime) }],
  edges: [webhookEdges],
  nodeRoutes: [subscribeRoute],
  leaderTasks: ({ runtime, source }) => [createWebhookTask(runtime, source)],
};
