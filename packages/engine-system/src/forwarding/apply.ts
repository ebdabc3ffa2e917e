import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import { appendToJournal, endJournal, startJournal } from './journal.ts';
import { forwardedMountsKey, writeHoldExpiryKey, isForwarded, oldVaultKey, readForwardedMounts } from './records.ts';
import { type ForwardedMount, type ForwardingFact, oldVaultCodec, storedMountsCodec } from './facts.generated.ts';

export function apply(state: WritableState, fact: ForwardingFact): JsonObject | undefined {
  switch (fact.type) {
    case 'oldVaultConfigured':
      state.put(oldVaultKey, oldVaultCodec.encode(fact));
      return undefined;
    case 'oldVaultRemoved':
      for (const { path } of readForwardedMounts(state)) {
        state.wake(writeHoldExpiryKey(path), undefined);
        endJournal(state, path);
      }
      state.delete(oldVaultKey);
      state.delete(forwardedMountsKey);
      return undefined;
    case 'mountForwarded':
      state.wake(writeHoldExpiryKey(fact.path), fact.heldUntilMs === 0 ? undefined : fact.heldUntilMs);
      return putMounts(state, [...listOtherMounts(state, fact.path), toForwardedMount(fact)]);
    case 'mountMoved':
      state.wake(writeHoldExpiryKey(fact.path), undefined);
      endJournal(state, fact.path);
      return putMounts(state, listOtherMounts(state, fact.path));
    case 'journalStarted':
      return startJournal(state, fact.mount, fact.id);
    case 'writeJournaled':
      appendToJournal(state, fact.mount, fact.path);
      return { forwarded: isForwarded(state, fact.mount) };
    case 'journalEnded':
      return endJournal(state, fact.mount);
    default:
      return fact satisfies never;
  }
}

function toForwardedMount({ path, isHeld, heldUntilMs }: ForwardedMount): ForwardedMount {
  return { path, isHeld, heldUntilMs };
}

function listOtherMounts(state: WritableState, path: string): readonly ForwardedMount[] {
  return readForwardedMounts(state).filter((mount) => mount.path !== path);
}

function putMounts(state: WritableState, mounts: readonly ForwardedMount[]): undefined {
  state.put(forwardedMountsKey, storedMountsCodec.encode({ mounts }));
}
