import { defineEngine, type Engine, type Route, createRouteFactory } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { buildDeletion, ignoreConflicts } from '@lockstep/contract/read-set';
import type { TokenVerifier } from '../../../../request/runtime-interfaces.ts';
import { formatEventPosition } from '../../../../apply/event-history.ts';
import { areRequestedCallsAllowed } from '../../../../apply/external-calls.ts';
import type { Progress, Webhook, WebhookFact } from '../../../../apply/webhooks/facts.generated.ts';
import { readWebhookNames, readWebhookProgress, readWebhook } from '../../../../apply/webhooks/records.ts';
import { resolveWebhookAcl } from './webhook-acl.ts';
import { parseSigningKey, webhookFields, writeWebhook } from './write-webhook.ts';
import { webhookEngineSpec } from '../../../../apply/webhooks/engine.ts';
import { omitFields } from '@lockstep/contract/compared-state';

const route = createRouteFactory<WebhookFact>();

/** Creates the routes under `sys/events/webhooks`. */
export function createWebhookRoutes(runtime: TokenVerifier): Engine {
  return defineEngine<WebhookFact>({ ...webhookEngineSpec, routes: buildRoutes(runtime) });
}

function buildRoutes(runtime: TokenVerifier): readonly Route<WebhookFact>[] {
  const itemRoute = { path: 'events/webhooks/:name', needsSudo: true, fields: { name: webhookFields.name } };
  return [
    route.harmless({
      operation: 'list',
      path: 'events/webhooks',
      summary: 'List the webhooks',
      needsSudo: true,
      fields: {},
      handle: ({ state }) => ({ reply: { data: { keys: readWebhookNames(state).toSorted() } } }),
    }),
    // The URL can be a credential, as that of a chat service is.
    route.reviewed({
      ...itemRoute,
      operation: 'read',
      summary: "Read a webhook's settings and delivery status",
      comparedState: omitFields(...statusFields),
      handle: ({ state }, { name }) => {
        const webhook = readWebhook(state, name);
        const progress = readWebhookProgress(ignoreConflicts(state, 'no precondition compares the status'), name);
        return {
          reply: webhook === undefined ? {} : { data: formatWebhook(runtime, webhook, progress) },
        };
      },
    }),
    route.reviewed({
      ...itemRoute,
      operation: 'write',
      changes: 'nothing',
      summary: "Create or change a webhook; it receives the events that the caller's policies allow",
      fields: webhookFields,
      form: { update: 'merge' },
      storedSecrets: ({ state }, { name, secret = '' }) => ({
        secret: () => readWebhook(state, name)?.key?.equals(parseSigningKey(secret)) === true,
      }),
      rejectsUnknownFields: true,
      exists: ({ state }, { name }) => readWebhook(state, name) !== undefined,
      handle: (call, values) => writeWebhook(runtime, call, values),
    }),
    route.reviewed({
      ...itemRoute,
      operation: 'delete',
      summary: 'Delete a webhook',
      handle: ({ state }, { name }) =>
        buildDeletion(readWebhook(state, name) === undefined ? [] : [{ type: 'webhookDeleted', name }]),
    }),
  ];
}

/** The fields of a webhook's reply that its deliveries change. */
const statusFields = [
  'state',
  'position',
  'delivered',
  'dropped',
  'gaps',
  'attempts',
  'next_attempt',
  'last_delivery',
  'last_failure',
  'last_error',
];

function formatWebhook(runtime: TokenVerifier, webhook: Webhook, progress: Progress): JsonObject {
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
    state: getDeliveryState(runtime, webhook, progress),
    position: formatEventPosition(progress, runtime.rollback),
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

function getDeliveryState(runtime: TokenVerifier, webhook: Webhook, progress: Progress): string {
  if (!areRequestedCallsAllowed(runtime)) return 'paused';
  if (resolveWebhookAcl(runtime, webhook) === undefined) return 'denied';
  return progress.retryAtMs === 0 ? 'active' : 'failing';
}
