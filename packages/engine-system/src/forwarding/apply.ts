import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import { appendToWriteJournal, deleteWriteJournal, startWriteJournal } from './journal.ts';
import {
  forwardedMountsKey,
  resumeMountWritesJobKey,
  isMountForwarded,
  mountStateKey,
  sourceVaultStorageKey,
  readForwardedMounts,
  readSourceVaultUse,
  sourceVaultUseKey,
} from './records.ts';
import {
  type ForwardedMount,
  type ForwardingFact,
  sourceVaultCodec,
  type SourceVaultUse,
  sourceVaultUseCodec,
  storedMountsCodec,
} from './facts.generated.ts';

export function applyForwardingFact(state: WritableState, fact: ForwardingFact): JsonObject | undefined {
  switch (fact.type) {
    case 'sourceVaultConfigured':
      state.put(sourceVaultStorageKey, sourceVaultCodec.encode(fact));
      return undefined;
    case 'sourceVaultRemoved':
      for (const { path } of readForwardedMounts(state)) {
        state.wake(resumeMountWritesJobKey(path), undefined);
        deleteWriteJournal(state, path);
      }
      state.delete(sourceVaultStorageKey);
      state.delete(forwardedMountsKey);
      return undefined;
    case 'mountForwarded':
      state.wake(resumeMountWritesJobKey(fact.path), fact.heldUntilMs === 0 ? undefined : fact.heldUntilMs);
      return putMounts(state, [...listOtherMounts(state, fact.path), toForwardedMount(fact)]);
    case 'mountMoved':
      state.wake(resumeMountWritesJobKey(fact.path), undefined);
      deleteWriteJournal(state, fact.path);
      return putMounts(state, listOtherMounts(state, fact.path));
    case 'journalStarted':
      return startWriteJournal(state, fact.mount, fact.id);
    case 'writeJournaled':
      appendToWriteJournal(state, fact.mount, fact.path);
      return { forwarded: isMountForwarded(state, fact.mount) };
    case 'journalEnded':
      return deleteWriteJournal(state, fact.mount);
    case 'sourceVaultUsed':
      return putLatestUse(state, fact);
    case 'mountStateSet':
      for (const key of fact.paths.map(mountStateKey))
        if (fact.state === '') state.delete(key);
        else state.put(key, new TextEncoder().encode(fact.state));
      return undefined;
    default:
      return fact satisfies never;
  }
}

/** Keeps the later use, because the records of several nodes can arrive in any order. */
function putLatestUse(state: WritableState, use: SourceVaultUse): undefined {
  const key = sourceVaultUseKey(use);
  if (use.timeMs >= (readSourceVaultUse(state, key)?.timeMs ?? 0)) state.put(key, sourceVaultUseCodec.encode(use));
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
