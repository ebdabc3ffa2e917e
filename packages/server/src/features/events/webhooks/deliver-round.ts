import { setImmediate } from 'node:timers/promises';
import { mapYielding } from '@lockstep/contract/work-budget';
import { clusterMounts } from '@lockstep/storage/mounts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter, TokenVerifier } from '../../../request/host-interfaces.ts';
import { areRequestedCallsAllowed } from '../../../apply/external-calls.ts';
import { findEventBlockAfter, isEventPositionBefore, getOldestEventPosition } from '../../../apply/event-history.ts';
import { matchesEventFilter } from '../subscriptions.ts';
import { getEventDataPath, toPublishedEvent } from '../published-event.ts';
import { type Progress, type Webhook, webhookFacts } from '../../../apply/webhooks/facts.generated.ts';
import type { EventBlock } from '../../../apply/facts.generated.ts';
import { webhookRetryDelayMsMax, webhookRetryDelayMsMin, webhookProgressSaveIntervalMs } from './limits.ts';
import { postWebhookEvent } from './post-event.ts';
import { webhookProgressStorageKey, readWebhookProgress, readWebhook } from '../../../apply/webhooks/records.ts';
import { recordWebhookUse, resolveWebhookAcl } from './webhook-acl.ts';
import type { PublishedEvent } from '../../../request/subscription.ts';
import type { Host } from '../../../request/host.ts';

export interface WebhookDeliveryDependencies {
  readonly host: LogWriter & TokenVerifier & Pick<Host, 'uses' | 'estimateNowMs'>;
  /** Value of the CloudEvents `source` field, which identifies this cluster. */
  readonly source: string;
  /** Whether this node is the leader, and unsealed. */
  readonly isDue: () => boolean;
  readonly signal: AbortSignal;
}

interface Round extends WebhookDeliveryDependencies {
  readonly webhook: Webhook;
  readonly nowMs: () => number;
  readonly mayContinue: () => boolean;
}

/**
 * Sends a webhook's pending events in order. Progress is saved only after sending, which guarantees at-least-once
 * delivery.
 *
 * @returns True if time ran out and the caller should call again immediately.
 */
export async function deliverPendingWebhookEvents(
  context: WebhookDeliveryDependencies,
  name: string,
): Promise<boolean> {
  const { host, isDue, signal } = context;
  const mount = clusterMounts.event;
  if (!hasWork(host, readWebhookProgress(host.state(mount), name))) return false;
  // Confirm the quorum first, so that a deposed leader does not deliver events.
  const now = await host.confirmRead(performance.now() + requestDeadlineMs);
  const started = performance.now();
  const elapsedMs = (): number => Math.floor(performance.now() - started);
  const webhook = readWebhook(host.state(mount), name);
  const before = readWebhookProgress(host.state(mount), name);
  if (webhook === undefined || before.retryAtMs > now) return false;
  const { restoredIndex } = host;
  const key = webhookProgressStorageKey(name);
  const expects = [{ kind: 'unchanged', mount, key, version: host.state(mount).version(key) }] as const;
  const isCurrent = (): boolean =>
    !signal.aborted && isDue() && host.restoredIndex === restoredIndex && host.areExpectationsMet(expects, now);
  const mayContinue = (): boolean =>
    elapsedMs() < webhookProgressSaveIntervalMs && isCurrent() && areRequestedCallsAllowed(host);
  const progress = await deliver({ ...context, webhook, nowMs: () => now + elapsedMs(), mayContinue }, before);
  if (progress === before || !isCurrent()) return false;
  const isOutOfTime = elapsedMs() >= webhookProgressSaveIntervalMs;
  const fact = webhookFacts.encode({ type: 'webhookAdvanced', name, progress });
  const facts = [{ mount, factVersion: host.factVersion, fact }];
  await host.recordFacts({ facts, expects, decidedMs: now }, performance.now() + requestDeadlineMs);
  return isOutOfTime;
}

function hasWork(host: LogWriter & TokenVerifier, progress: Progress): boolean {
  return skipGap(host, progress) !== progress || findNextBlock(host, progress) !== undefined;
}

/**
 * Advances a webhook's delivery position past events that are no longer stored. Returns `progress` itself if no events
 * are missing.
 */
function skipGap(host: LogWriter & TokenVerifier, progress: Progress): Progress {
  const { restoredMs } = host;
  const oldest = getOldestEventPosition(host.state(clusterMounts.event), host);
  if (progress.restoredMs === restoredMs && !isEventPositionBefore(progress, oldest)) return progress;
  return { ...progress, ...oldest, restoredMs, gaps: progress.gaps + 1 };
}

function findNextBlock(host: LogWriter & TokenVerifier, progress: Progress): EventBlock | undefined {
  return findEventBlockAfter(host.state(clusterMounts.event), progress, host);
}

async function deliver(round: Round, before: Progress): Promise<Progress> {
  const { host, webhook } = round;
  let progress = before;
  while (round.mayContinue() && progress.retryAtMs <= round.nowMs()) {
    const acl = resolveWebhookAcl(host, webhook);
    if (acl === undefined) break;
    progress = skipGap(host, progress);
    const block = findNextBlock(host, progress);
    if (block === undefined) break;
    const { index, events } = block;
    const from = index === progress.index ? progress.count : 0;
    let at = -1;
    // A webhook receives only the events of the root namespace.
    await mapYielding(events.slice(from).entries(), ([offset, one]) => {
      if (
        at < 0 &&
        one.namespace === '' &&
        matchesEventFilter(webhook, one) &&
        acl.allowsEvent(getEventDataPath(one), one.type)
      )
        at = from + offset;
    });
    const next = events[at];
    if (next !== undefined) recordWebhookUse(host, webhook, round.nowMs(), next);
    progress =
      next === undefined
        ? { ...progress, index, count: events.length }
        : await attemptDelivery(
            round,
            toPublishedEvent(next, block, at + 1, { source: round.source, namespace: '', rollback: host.rollback }),
            {
              ...progress,
              index,
              count: at,
            },
          );
    // Yield to the event loop, so that filtering a long backlog does not block other requests.
    await setImmediate();
  }
  return progress;
}

/** Posts one event and returns the updated progress. `progress` is the position just before the event. */
async function attemptDelivery(round: Round, event: PublishedEvent, progress: Progress): Promise<Progress> {
  const { host, webhook, signal } = round;
  const error = await postWebhookEvent(webhook, event, { clusterId: host.clusterId, nowMs: round.nowMs(), signal });
  const nowMs = round.nowMs();
  const done = { ...progress, count: progress.count + 1, attempts: 0 };
  if (error === undefined) return { ...done, delivered: progress.delivered + 1, deliveredMs: nowMs, retryAtMs: 0 };
  const waitMs = Math.min(webhookRetryDelayMsMax, webhookRetryDelayMsMin * 2 ** progress.attempts);
  const failure = { error, failedMs: nowMs, retryAtMs: nowMs + waitMs };
  const attempts = progress.attempts + 1;
  if (attempts < webhook.attemptsMax) return { ...progress, ...failure, attempts };
  return { ...done, ...failure, dropped: progress.dropped + 1 };
}
