import { readTimedRecord } from '@lockstep/contract/cluster-time';
import { emptyValue, type ReadableState } from '@lockstep/contract/state';
import { type Progress, progressCodec, type Webhook, webhookCodec, webhookNamesCodec } from './facts.generated.ts';

type PointState = Pick<ReadableState, 'get' | 'rewoundMs'>;

// These storage keys must not collide with those in event-history.ts, which uses the same mount.
export const webhookNamesStorageKey = 'webhooks';
export const webhookStorageKey = (name: string): string => `webhook/${name}`;
/**
 * Returns the storage key of a webhook's delivery progress. Editing the webhook also rewrites this record, so a
 * compare-and-set on the record detects concurrent edits.
 */
export const webhookProgressStorageKey = (name: string): string => `progress/${name}`;

export function readWebhookNames(state: PointState): readonly string[] {
  return webhookNamesCodec.decode(state.get(webhookNamesStorageKey) ?? emptyValue).names;
}

export function readWebhook(state: PointState, name: string): Webhook | undefined {
  const stored = state.get(webhookStorageKey(name));
  return stored === undefined ? undefined : webhookCodec.decode(stored);
}

/** Reads a webhook's delivery progress. All fields are zero if the webhook does not exist. */
export function readWebhookProgress(state: PointState, name: string): Progress {
  return (
    readTimedRecord(state, webhookProgressStorageKey(name), progressCodec.decode, ['retryAtMs']) ??
    progressCodec.initial
  );
}
