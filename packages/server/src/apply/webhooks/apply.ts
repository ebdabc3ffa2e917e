import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { WritableState } from '@lockstep/contract/state';
import { progressCodec, webhookCodec, type WebhookFact, webhookNamesCodec } from './facts.generated.ts';
import { webhookNamesKey, webhookProgressKey, readWebhookNames, readWebhookProgress, webhookKey } from './records.ts';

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
      state.put(webhookProgressKey(name), progressCodec.encode({ ...readWebhookProgress(state, name), ...change }));
      state.put(webhookKey(name), webhookCodec.encode(fact.webhook));
      if (isNew) state.put(webhookNamesKey, webhookNamesCodec.encode({ names: [...names, name] }));
      return undefined;
    }
    case 'webhookDeleted':
      state.delete(webhookKey(fact.name));
      state.delete(webhookProgressKey(fact.name));
      state.put(
        webhookNamesKey,
        webhookNamesCodec.encode({ names: readWebhookNames(state).filter((name) => name !== fact.name) }),
      );
      return undefined;
    case 'webhookAdvanced':
      assert(fact.progress !== undefined, 'webhookAdvanced must include the progress');
      state.put(webhookProgressKey(fact.name), progressCodec.encode(fact.progress));
      return undefined;
    default:
      return fact satisfies never;
  }
}
