import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { WritableState } from '@lockstep/contract/state';
import { progressCodec, webhookCodec, type WebhookFact, webhookNamesCodec } from './facts.generated.ts';
import {
  webhookNamesStorageKey,
  webhookProgressStorageKey,
  readWebhookNames,
  readWebhookProgress,
  webhookStorageKey,
} from './records.ts';

export function applyWebhookFact(state: WritableState, fact: WebhookFact, at: FactApplyContext): undefined {
  switch (fact.type) {
    case 'webhookWritten': {
      assert(fact.webhook !== undefined, 'webhookWritten must include the webhook');
      const { name } = fact.webhook;
      const names = readWebhookNames(state);
      const isNew = !names.includes(name);
      // A new webhook receives events from this log entry onward. An updated webhook keeps its delivery position, and
      // its retry backoff is reset.
      const change = isNew ? { index: at.index, restoredMs: fact.restoredMs } : { attempts: 0, retryAtMs: 0 };
      state.put(
        webhookProgressStorageKey(name),
        progressCodec.encode({ ...readWebhookProgress(state, name), ...change }),
      );
      state.put(webhookStorageKey(name), webhookCodec.encode(fact.webhook));
      if (isNew) state.put(webhookNamesStorageKey, webhookNamesCodec.encode({ names: [...names, name] }));
      return undefined;
    }
    case 'webhookDeleted':
      state.delete(webhookStorageKey(fact.name));
      state.delete(webhookProgressStorageKey(fact.name));
      state.put(
        webhookNamesStorageKey,
        webhookNamesCodec.encode({ names: readWebhookNames(state).filter((name) => name !== fact.name) }),
      );
      return undefined;
    case 'webhookAdvanced':
      assert(fact.progress !== undefined, 'webhookAdvanced must include the progress');
      state.put(webhookProgressStorageKey(fact.name), progressCodec.encode(fact.progress));
      return undefined;
    default:
      return fact satisfies never;
  }
}
