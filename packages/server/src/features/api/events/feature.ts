// Tells clients about changes, so that they need not poll.
//
// Apply stores the *events* of each log entry in a bounded history, so every node has the same events in the same
// order. A *subscription* streams them from any node, and can resume after an event's ID. A *webhook* is a URL to which
// the leader posts them (`webhooks/`).
//
// Invariants:
// - A subscriber receives only what its current policies allow. A webhook has the current policies of the client that
//   last configured it.
// - A subscriber that resumes misses no event silently. It is refused if the history no longer has its position.
// - A webhook gets its events in order, and at least once.
//
// See also:
// - Server: `apply/event-history.ts` and `apply/webhooks`.
// - CLI: `cli/src/api/events`.
// - Tests: `test/integration/api/events`.
// - Guide: docs/reference/events.md.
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
