import { clusterMounts } from '@lockstep/storage/mounts';
import { type WebhookDeliveryDependencies, deliverPendingWebhookEvents } from './deliver-round.ts';
import { readWebhook, readWebhookNames } from '../../../../apply/webhooks/records.ts';
import { recordWebhookUse, resolveWebhookAcl } from './webhook-acl.ts';
import type { LeaderTask } from '../../../../background/leader-tasks.ts';

/**
 * Interval at which the leader checks for new events. It also limits how often delivery progress is written to the Raft
 * log.
 */
const webhookPollIntervalMs = 500;

/** Delivers webhook events. Webhooks are served concurrently, with at most one request in flight per webhook. */
export function createWebhookTask(runtime: WebhookDeliveryDependencies['runtime'], source: string): LeaderTask {
  const run: LeaderTask['run'] = ({ fork }) => {
    for (const name of readWebhookNames(runtime.state(clusterMounts.event)))
      fork(`the delivery to the webhook ${name}`, (round) => deliver({ ...round, runtime, source }, name));
  };
  return { name: 'the delivery to webhooks', intervalMs: webhookPollIntervalMs, run };
}

async function deliver(context: WebhookDeliveryDependencies, name: string): Promise<void> {
  const { runtime } = context;
  const webhook = readWebhook(runtime.state(clusterMounts.event), name);
  const nowMs = runtime.estimateNowMs(0);
  // A webhook needs its permissions even while it has no events.
  if (webhook !== undefined && nowMs > 0 && resolveWebhookAcl(runtime, webhook) !== undefined)
    recordWebhookUse(runtime, webhook, nowMs);
  let hasMore = true;
  while (hasMore) hasMore = await deliverPendingWebhookEvents(context, name);
}
