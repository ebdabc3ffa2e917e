import { faultFields } from '../telemetry/log.ts';
import { clusterName, type NodeContext, requireState } from './node-context.ts';
import type { Host } from '../request/host.ts';
import type { StateDb } from '@lockstep/storage/state-db';
import { Subscriptions } from '../features/events/subscriptions.ts';
import { WebhookSender } from '../features/events/webhooks/webhook-sender.ts';

interface EventParts extends Pick<NodeContext, 'config' | 'consensus' | 'keeper' | 'log' | 'pendingWrites'> {
  readonly state: StateDb;
  readonly opened: AsyncDisposableStack;
}

/** Starts webhook delivery, and returns the node's subscriptions. */
export function openEvents(host: Host, parts: EventParts): Subscriptions {
  const { state, consensus, keeper, log } = parts;
  const source = `vault://${clusterName(parts)}`;
  const isDue = (): boolean => !keeper.isSealed && consensus.status().raft.role === 'leader';
  const sender = new WebhookSender({ host, source, isDue }, (error) => log.error('webhook-fault', faultFields(error)));
  parts.opened.defer(() => sender.close());
  return new Subscriptions({
    host,
    news: parts.pendingWrites.events,
    source,
    requireState: () => requireState({ consensus, keeper, stateDamage: () => state.integrity.damage }),
  });
}
