import { defineEngine, type Engine, type Route, routesOf } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { Host } from '../../../request/host.ts';
import { spelledPosition } from '../told-event.ts';
import type { Progress, Webhook, WebhookFact } from '../../../apply/webhooks/facts.generated.ts';
import { readNames, readProgress, readWebhook } from '../../../apply/webhooks/records.ts';
import { webhookAcl } from './rights.ts';
import { webhookFields, writeWebhook } from './write-webhook.ts';
import { webhookSpec } from '../../../apply/webhooks/engine.ts';

const route = routesOf<WebhookFact>();

/** Creates the routes under `sys/events/webhooks`. */
export function webhookRoutes(host: Host): Engine {
  return defineEngine<WebhookFact>({ ...webhookSpec, routes: routes(host) });
}

function routes(host: Host): readonly Route<WebhookFact>[] {
  const one = { path: 'events/webhooks/:name', needsSudo: true, fields: { name: webhookFields.name } };
  return [
    route({
      operation: 'list',
      path: 'events/webhooks',
      summary: 'List the webhooks',
      needsSudo: true,
      fields: {},
      handle: ({ state }) => ({ reply: { data: { keys: readNames(state).toSorted() } } }),
    }),
    route({
      ...one,
      operation: 'read',
      summary: "Read a webhook's settings and delivery status",
      handle: ({ state }, { name }) => {
        const webhook = readWebhook(state, name);
        return { reply: webhook === undefined ? {} : { data: replyOf(host, webhook, readProgress(state, name)) } };
      },
    }),
    route({
      ...one,
      operation: 'write',
      summary: "Create or change a webhook; it receives the events that the caller's policies allow",
      fields: webhookFields,
      exists: ({ state }, { name }) => readWebhook(state, name) !== undefined,
      handle: (call, values) => writeWebhook(host, call, values),
    }),
    route({
      ...one,
      operation: 'delete',
      summary: 'Delete a webhook',
      handle: ({ state }, { name }) => ({
        facts: readWebhook(state, name) === undefined ? [] : [{ type: 'webhookDeleted', name }],
        reply: {},
      }),
    }),
  ];
}

function replyOf(host: Host, webhook: Webhook, progress: Progress): JsonObject {
  const time = (ms: number): string | null => (ms === 0 ? null : new Date(ms).toISOString());
  return {
    url: webhook.url,
    event_types: webhook.types,
    path: webhook.pathPrefix,
    ca_cert: webhook.ca,
    timeout: webhook.timeoutSeconds,
    max_attempts: webhook.attemptsMax,
    policies: webhook.policies,
    entity_id: webhook.entityId,
    state: stateOf(host, webhook, progress),
    position: spelledPosition(progress),
    delivered: progress.delivered,
    dropped: progress.dropped,
    gaps: progress.gaps,
    attempts: progress.attempts,
    next_attempt: progress.attempts === 0 ? null : time(progress.retryAtMs),
    last_delivery: time(progress.deliveredMs),
    last_failure: time(progress.failedMs),
    last_error: progress.error,
  };
}

function stateOf(host: Host, webhook: Webhook, progress: Progress): string {
  if (!host.mayCallOutside()) return 'paused';
  if (webhookAcl(host, webhook) === undefined) return 'denied';
  return progress.retryAtMs === 0 ? 'active' : 'failing';
}
