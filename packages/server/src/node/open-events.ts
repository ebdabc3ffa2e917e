import { toErrorLogFields } from '../telemetry/log.ts';
import { getClusterName, type NodeContext, requireNodeCanServeReads } from './node-context.ts';
import type { Runtime } from '../request/runtime.ts';
import type { StateDb } from '@lockstep/storage/state-db';
import { Subscriptions } from '../features/events/subscriptions.ts';
import { WebhookSender } from '../features/events/webhooks/webhook-sender.ts';

interface EventDependencies
  extends Pick<NodeContext, 'config' | 'consensus' | 'sealController' | 'log' | 'pendingWrites'> {
  readonly state: StateDb;
  readonly opened: AsyncDisposableStack;
}

/** Starts webhook delivery, and returns the node's subscriptions. */
export function startEventDelivery(runtime: Runtime, parts: EventDependencies): Subscriptions {
  const { state, consensus, sealController, log } = parts;
  const source = `vault://${getClusterName(parts)}`;
  const isDue = (): boolean => !sealController.isSealed && consensus.status().raft.role === 'leader';
  const sender = new WebhookSender({ runtime, source, isDue }, (error) =>
    log.error('webhook-fault', toErrorLogFields(error)),
  );
  parts.opened.defer(() => sender.close());
  return new Subscriptions({
    runtime,
    notifier: parts.pendingWrites.events,
    source,
    requireState: () =>
      requireNodeCanServeReads({ consensus, sealController, stateCorruption: () => state.integrity.corruption }),
  });
}
